// Users and their roles.
import { html } from '../vendor/preact.js';
import { command, fromNanoseconds, time } from '../lib/format.js';
import { encode } from '../lib/http.js';
import { call, get } from '../lib/native.js';
import { href } from '../lib/route.js';
import { session } from '../lib/session.js';
import { useLoad } from '../lib/state.js';
import { Badge, Button, Card, Name, Notice, Page, Table } from '../parts/basics.js';
import { Action, open } from '../parts/dialog.js';
import { openEditor } from '../parts/editor.js';
import { Check, Field, ifEdited } from '../parts/form.js';
import { Icon } from '../parts/icon.js';
import { Empty, Loaded } from '../parts/states.js';

async function loadUser(id) {
  const { roles } = await get(`authn/users/${encode(id)}`);
  return { id, roles: roles.map(role => role.name) };
}

function save(user, { name, password, roles = [] }, edited) {
  if (!user) return call('POST', 'authn/users', { body: { id: name, pass: password, roles } });
  return call('PUT', `authn/users/${encode(user.id)}`, { body: { pass: password, ...(edited.has('roles') && { roles, replace: true }) } });
}

function commandOf(user, { name, password, roles = [] }) {
  const options = [roles.map(role => (role === 'Admin' ? '--admin' : ['--role', role])), user && !roles.length && '--no-roles', password && ['--password-file', '-']];
  return command(user ? 'orlop user set' : 'orlop user add', user?.id ?? (name || 'NAME'), options);
}

function EditUser({ data: user, check }) {
  const roles = useLoad(() => get('authn/roles'), [], { once: true });
  function run(values, edited) {
    if (!roles.data) throw new Error('The roles have not been loaded.');
    return save(user, values, edited);
  }
  const checks = all => all.map(role => html`
    <${Check} name="roles[]" value=${role.name} checked=${user?.roles.includes(role.name)}>
      <${Name} text=${role.name} /><small><${Name} text=${role.desc} /></small>
    <//>`);
  return html`
    <${Action} title=${user ? `Edit ${user.id}` : 'Add a user'} submit="Save" done="User saved" check=${check} run=${ifEdited(run)}
      command=${values => commandOf(user, values)}>
      ${!user && html`<${Field} label="User name" name="name" required />`}
      <${Field} label=${user ? 'New password' : 'Password'} name="password" type="password" autocomplete="new-password" required=${!user}
        hint=${user && 'Leave it empty to keep the password. A new password ends the user’s tokens and temporary keys.'} />
      <fieldset><legend>Roles</legend><${Loaded} result=${roles}>${checks}<//></fieldset>
      ${user && isMe(user) && html`<${Notice} tone="warn">You are signed in as this user. Without an administrator’s role you cannot undo this change.<//>`}
    <//>`;
}

const nameOf = user => user.login ?? user.id;
const isMe = user => user?.id === session.value.me.user;

const DeleteUser = ({ user }) => html`
  <${Action} title="Delete ${nameOf(user)}" submit="Delete" danger confirm=${isMe(user) ? user.id : undefined} done="User deleted"
    run=${() => call('DELETE', `authn/users/${encode(user.id)}`)} command=${() => command('orlop user rm', user.id)}>
    <${Notice} tone="warn">The user’s access keys are deleted, and their tokens and shared links stop working at once. Their objects remain.<//>
    ${user.login && html`<${Notice}>The person stays in this list as disabled, so that they cannot sign in again.<//>`}
    ${isMe(user) && html`<${Notice} tone="warn">You are signed in as this user, and you will not be able to sign in again.<//>`}
  <//>`;

const verb = user => (user.disabled ? 'Enable' : 'Disable');

const SwitchUser = ({ user }) => html`
  <${Action} title="${verb(user)} ${nameOf(user)}" submit=${verb(user)} done="User ${verb(user).toLowerCase()}d" confirm=${isMe(user) ? user.id : undefined}
    run=${() => call('PUT', `authn/users/${encode(user.id)}`, { body: { disabled: !user.disabled } })}
    command=${() => command(`orlop user ${verb(user).toLowerCase()}`, user.id)}>
    <${Notice}>A disabled user cannot sign in, and their tokens, keys and shared links are refused. Nothing is deleted.<//>
  <//>`;

const rolesOf = user => html`
  <div class="badges">
    ${user.roles.map(role => html`<${Badge} tone=${role.admin ? 'info' : ''}><${Name} text=${role.name} /><//>`)}
    ${user.policy && html`<${Badge}>Own policy<//>`}
    ${user.disabled && html`<${Badge} tone="warn">Disabled<//>`}
  </div>`;

const who = user => html`
  <span class="entry" title=${user.id}><${Icon} name="user" /><${Name} text=${nameOf(user)} /></span>
  ${user.email && html`<div class="muted"><${Name} text=${user.email} /></div>`}`;

const COLUMNS = [
  { title: 'User', cell: who },
  { title: 'Roles', cell: rolesOf },
  { title: 'Last used', class: 'optional muted', cell: user => user.last_used && time(fromNanoseconds(user.last_used)) },
  {
    title: 'Actions',
    class: 'bare actions',
    cell: user => html`
      <a class="button quiet optional" href=${href('can', { user: user.id })}>Permissions</a>
      ${!user.login && html`<${Button} kind="quiet" label="Edit ${nameOf(user)}" onClick=${() => openEditor(() => loadUser(user.id), EditUser)}>Edit<//>`}
      <${Button} kind="quiet" label="${verb(user)} ${nameOf(user)}" onClick=${() => open(SwitchUser, { user })}>${verb(user)}<//>
      <${Button} kind="quiet" icon="trash" label="Delete ${nameOf(user)}" onClick=${() => open(DeleteUser, { user })} />`,
  },
];

export function Users() {
  const users = useLoad(async () => Object.values(await get('authn/users', { people: true })).sort((a, b) => nameOf(a).localeCompare(nameOf(b))), []);
  const add = users.data && html`<${Button} kind="primary" icon="plus" onClick=${() => open(EditUser)}>Add a user<//>`;
  const show = rows => (rows.length
    ? html`<${Table} label="Users" columns=${COLUMNS} rows=${rows} rowKey=${user => user.id} />`
    : html`<${Empty} icon="user" title="No users yet">A user signs in with a password and has the permissions of their roles.<//>`);
  return html`
    <${Page} title="Users" actions=${add}>
      ${!session.value.me.asked && html`<${Notice}>This cluster does not require a sign-in. The first user must be an administrator, and makes it require one, except on nodes with --insecure.<//>`}
      <${Card} flush><${Loaded} result=${users}>${show}<//><//>
    <//>`;
}
