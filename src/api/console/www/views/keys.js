// S3 access keys.
import { html } from '../vendor/preact.js';
import { command, fromNanoseconds, time } from '../lib/format.js';
import { encode } from '../lib/http.js';
import { act, call, get } from '../lib/native.js';
import { href } from '../lib/route.js';
import { isAdmin, session } from '../lib/session.js';
import { useLoad } from '../lib/state.js';
import { Badge, Button, Card, Copyable, Name, Notice, Page, Table } from '../parts/basics.js';
import { Action, Dialog, DoneButton, open } from '../parts/dialog.js';
import { Check, Field, parsePolicy } from '../parts/form.js';
import { Icon } from '../parts/icon.js';
import { Empty, Loaded } from '../parts/states.js';

const LIFETIMES = [['', 'As late as allowed'], ['24', 'In 1 day'], ['720', 'In 30 days'], ['8760', 'In 1 year']];

const NewKey = ({ access_key: access, secret_key: secret, warning, expires }) => html`
  <${Dialog} title="Access key created">
    <${Notice} tone="warn">Copy the secret key now. It is not shown again.<//>
    <div class="field"><strong>Access key</strong><${Copyable} label="access key" text=${access} /></div>
    <div class="field"><strong>Secret key</strong><${Copyable} label="secret key" text=${secret} /></div>
    ${expires && html`<${Notice}>The key expires ${time(fromNanoseconds(expires))}.<//>`}
    ${warning && html`<${Notice} tone="warn">Note: ${warning}.<//>`}
    <${DoneButton} />
  <//>`;

async function create({ user, hours, policy, unlimited }) {
  const value = { expires_in: hours ? hours * 3600e9 : undefined, policy: parsePolicy(policy) };
  const body = { action: 'add-s3-key', value, name: user };
  return JSON.parse((await call('POST', 'orlop', { query: unlimited ? { unrestricted: true } : {}, body })).responseText);
}

const loadUsers = async () => (isAdmin() ? get('authn/users') : {});

function AddKey({ first }) {
  const users = Object.keys(useLoad(loadUsers, [], { once: true }).data ?? {});
  function run(values) {
    const unknown = users.length && !users.includes(values.user) && ![session.value.me.user, session.value.me.login].includes(values.user);
    if (unknown && !values.unlimited) {
      throw new Error(`There is no user ${values.user}. Correct the name, or allow a key without a user.`);
    }
    return create(values);
  }
  return html`
    <${Action} title="Create an access key" submit="Create" run=${run} then=${key => open(NewKey, key)}
      command=${({ user, hours, policy, unlimited }) => command('orlop s3 key add', isAdmin() && (user || 'USER'), hours && ['--expires', `${hours}h`], policy?.trim() && ['--policy', 'policy.json'], unlimited && '--yes')}>
      ${first && !session.value.me.asked && html`<${Notice} tone="warn">Once the cluster has a key, S3 refuses clients without one.<//>`}
      <div class="fields">
        ${isAdmin() && html`<${Field} label="User" name="user" list="users" required />`}
        <${Field} label="Expires" name="hours" options=${LIFETIMES} />
      </div>
      <datalist id="users">${users.map(user => html`<option value=${user} />`)}</datalist>
      <${Field} label="Policy (optional)" name="policy" rows="4" hint="The key may do what its user may do. A policy narrows that." />
      ${users.length > 0 && html`
        <${Check} name="unlimited">Allow a key without a user<small>Without a policy, it has full control of every bucket that has no owner.</small><//>`}
    <//>`;
}

const GRACES = [['24', 'In 1 day'], ['1', 'In 1 hour'], ['0', 'At once']];

const rotate = async (access, hours) => JSON.parse((await act('POST', 'orlop', 'rotate-s3-key', { grace: hours * 3600e9 }, access)).responseText);

const RotateKey = ({ access_key: access }) => html`
  <${Action} title="Rotate the access key" submit="Rotate" run=${({ hours }) => rotate(access, hours)} then=${key => open(NewKey, key)}
    command=${({ hours = '24' }) => command('orlop s3 key rotate', access, ['--grace', `${hours}h`])}>
    <${Notice}>A new key with the same user, policy and lifetime replaces <strong>${access}</strong>.<//>
    <${Field} label="The old key stops working" name="hours" options=${GRACES} />
  <//>`;

const verb = key => (key.disabled ? 'Enable' : 'Disable');

function SwitchKey(key) {
  const word = verb(key).toLowerCase();
  return html`
    <${Action} title="${verb(key)} the access key" submit=${verb(key)} done="Key ${word}d"
      run=${() => act('POST', 'orlop', `${word}-s3-key`, undefined, key.access_key)} command=${() => command(`orlop s3 key ${word}`, key.access_key)}>
      <${Notice}>While <strong>${key.access_key}</strong> is disabled, its programs, links and temporary keys are refused.<//>
    <//>`;
}

const DeleteKey = ({ access_key: access, user, login }) => html`
  <${Action} title="Delete the access key" submit="Delete" danger done="Key deleted"
    run=${() => call('DELETE', `orlop/s3-keys/${encode(access)}`)} command=${() => command('orlop s3 key rm', access)}>
    <${Notice} tone="warn">Programs and links that use the key <strong>${access}</strong> of ${login ?? user} stop working at once.<//>
  <//>`;

function expiry({ expires }) {
  if (!expires) return 'Never';
  return fromNanoseconds(expires) < Date.now() ? html`<${Badge} tone="warn">Expired<//>` : time(fromNanoseconds(expires));
}

const KeyPolicy = ({ access_key: access, policy }) => html`
  <${Dialog} title="Policy of ${access}">
    <${Field} label="Policy" name="policy" rows="12" readonly value=${JSON.stringify(policy, null, 2)} />
    <${DoneButton} />
  <//>`;

const COLUMNS = [
  { title: 'Access key', cell: key => html`<span class="entry mono"><${Icon} name="key" /><${Name} text=${key.access_key} /></span>` },
  {
    title: 'User',
    cell: key => html`
      <div class="badges">
        <${Name} text=${key.login ?? key.user} />
        ${key.policy && html`<${Button} kind="quiet" label="Policy of ${key.access_key}" onClick=${() => open(KeyPolicy, key)}>Policy<//>`}
        ${key.rotated && html`<${Badge}>Rotated<//>`}${key.userDisabled && html`<${Badge} tone="warn">User disabled<//>`}
        ${key.unrestricted && html`<${Badge} tone="warn">No user<//>`}${key.disabled && html`<${Badge} tone="warn">Disabled<//>`}
      </div>`,
  },
  { title: 'Last used', class: 'optional muted', cell: key => (key.last_used ? time(fromNanoseconds(key.last_used)) : '–') },
  { title: 'Created', class: 'extra nowrap muted', cell: key => key.created && time(fromNanoseconds(key.created)) },
  { title: 'Expires', class: 'optional muted', cell: expiry },
  {
    title: 'Actions',
    class: 'bare actions',
    cell: key => html`
      ${isAdmin() && html`<a class="button quiet optional" href=${href('can', { user: key.policy || key.disabled ? key.access_key : key.user })}>Permissions</a>`}
      ${!key.rotated && html`<${Button} kind="quiet" label="Rotate ${key.access_key}" onClick=${() => open(RotateKey, key)}>Rotate<//>`}
      <${Button} kind="quiet" label="${verb(key)} ${key.access_key}" onClick=${() => open(SwitchKey, key)}>${verb(key)}<//>
      <${Button} kind="quiet" icon="trash" label="Delete ${key.access_key}" onClick=${() => open(DeleteKey, key)} />`,
  },
];

async function loadKeys() {
  const [{ keys }, users] = await Promise.all([get('orlop/s3-keys', { details: true }), loadUsers()]);
  return keys.map(key => ({ ...key, userDisabled: users[key.user]?.disabled }));
}

export function Keys() {
  const keys = useLoad(loadKeys, []);
  const add = keys.data && html`<${Button} kind="primary" icon="plus" onClick=${() => open(AddKey, { first: !keys.data.length })}>Create a key<//>`;
  const show = rows => (rows.length
    ? html`<${Table} label="Access keys" columns=${COLUMNS} rows=${rows} rowKey=${key => key.access_key} />`
    : html`<${Empty} icon="key" title="No access keys yet">S3 clients sign their requests with an access key.<//>`);
  return html`
    <${Page} title="Access keys" about="Keys from a node’s environment or key file are not listed." actions=${add}>
      <${Card} flush><${Loaded} result=${keys}>${show}<//><//>
    <//>`;
}
