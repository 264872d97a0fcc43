// Roles: named sets of permissions.
import { html, useState } from '../vendor/preact.js';
import { accessOptions, describeAccess, VIEW_CLUSTER } from '../lib/access.js';
import { command } from '../lib/format.js';
import { encode } from '../lib/http.js';
import { bucketOf, call, get, listBuckets } from '../lib/native.js';
import { useLoad } from '../lib/state.js';
import { Badge, Button, Card, Name, Notice, Page, Table } from '../parts/basics.js';
import { Action, open } from '../parts/dialog.js';
import { openEditor } from '../parts/editor.js';
import { Field, ifEdited, parsePolicy } from '../parts/form.js';
import { Loaded } from '../parts/states.js';

const FIELDS = { desc: ['desc'], clusters: ['all'], buckets: ['buckets', 'perms'], groups: ['groups'], policy: ['policy'] };
const uriOf = ({ name, provider }) => bucketOf(name, provider).uri;
const groupsOf = text => (text ?? '').split('\n').map(group => group.trim()).filter(Boolean);
const rulesOf = ({ buckets = [], perms }) => buckets.map((uri, i) => ({ uri, perm: perms[i] })).filter(rule => rule.uri);

async function load() {
  const [roles, { uuid }, buckets] = await Promise.all([get('authn/roles'), get('orlop/cluster'), listBuckets()]);
  return { roles, uuid, buckets: buckets.filter(bucket => bucket.global) };
}

// The form edits the rules for this cluster. Those for other clusters and for namespaces are kept.
function EditRole({ data: role, check, uuid, buckets }) {
  const isHere = ({ bck }) => bck.namespace.uuid === uuid && !bck.namespace.name;
  const present = role?.buckets?.filter(isHere) ?? [];
  const known = new Map([...buckets, ...present.map(rule => rule.bck)].map(({ name, provider }) => [uriOf({ name, provider }), { name, provider }]));
  const general = role?.clusters?.find(rule => rule.id === uuid)?.perm ?? '0';
  const storedPolicy = role?.policy && JSON.stringify(role.policy, null, 2);
  const [rows, setRows] = useState([...present, {}]);

  // The request replaces the role. The parts that were not edited are sent as they are stored.
  function save(values, edited) {
    const body = {
      name: role?.name ?? values.name,
      own_buckets: null, // the cluster's default
      desc: values.desc,
      clusters: [{ id: uuid, perm: String(BigInt(values.all) | VIEW_CLUSTER) }, ...role?.clusters?.filter(rule => rule.id !== uuid) ?? []],
      buckets: [
        ...rulesOf(values).map(({ uri, perm }) => ({ bck: { ...known.get(uri), namespace: { uuid, name: '' } }, perm })),
        ...role?.buckets?.filter(rule => !isHere(rule)) ?? [],
      ],
      groups: groupsOf(values.groups),
      policy: parsePolicy(values.policy) ?? null, // an edit without this member keeps the policy
      replace: role && true,
    };
    for (const [member, fields] of Object.entries(FIELDS)) {
      if (role && !fields.some(name => edited.has(name))) body[member] = role[member];
    }
    return role ? call('PUT', `authn/roles/${encode(role.name)}`, { body }) : call('POST', 'authn/roles', { body });
  }

  function commandOf(values) {
    const all = describeAccess(values.all ?? 0).word;
    const policy = values.policy?.trim() ? values.policy !== storedPolicy && ['--policy', 'policy.json'] : role?.policy && '--no-policy';
    return command(role ? 'orlop role set' : 'orlop role add', role?.name ?? (values.name || 'NAME'),
      rulesOf(values).map(({ uri, perm }) => ['--bucket', `${uri.replace('ais://', '')}=${describeAccess(perm).word}`]),
      all && ['--all', all], groupsOf(values.groups).map(group => ['--group', group]),
      role?.etl && '--etl', values.desc && ['--desc', values.desc], policy);
  }

  const levels = [['0', 'No access'], ...accessOptions()];
  const level = levels.find(([perm]) => (BigInt(perm) | VIEW_CLUSTER) === (BigInt(general) | VIEW_CLUSTER));
  return html`
    <${Action} title=${role ? `Edit ${role.name}` : 'Add a role'} submit="Save" done="Role saved" check=${check} run=${ifEdited(save)} command=${commandOf}>
      <div class="fields">
        ${!role && html`<${Field} label="Name" name="name" required />`}
        <${Field} label="Description" name="desc" value=${role?.desc} />
      </div>
      ${rows.map((rule, i) => html`
        <div class="fields">
          <${Field} label="Bucket ${i + 1}" name="buckets[]" options=${[['', 'None'], ...[...known.keys()].map(uri => [uri, uri])]} value=${rule.bck && uriOf(rule.bck)} />
          <${Field} label="Access to bucket ${i + 1}" name="perms[]" options=${accessOptions(rule.perm)} value=${rule.perm} />
        </div>`)}
      <div><${Button} icon="plus" onClick=${() => setRows([...rows, {}])}>Add a bucket<//></div>
      <div class="fields">
        <${Field} label="All other buckets" name="all" options=${level ? levels : [[general, describeAccess(general).label], ...levels]} value=${level?.[0]} />
        <${Field} label="OpenID Connect groups" name="groups" rows="2" hint="One group per line." value=${role?.groups?.join('\n')} />
      </div>
      <${Field} label="Policy (optional)" name="policy" rows=${role?.policy ? 8 : 2} value=${storedPolicy} />
    <//>`;
}

function DeleteRole({ role }) {
  const users = useLoad(() => get('authn/users'), [], { once: true }).data;
  const holders = users && Object.values(users).filter(user => user.roles.some(held => held.name === role.name)).map(user => user.id);
  return html`
    <${Action} title="Delete ${role.name}" submit="Delete" danger done="Role deleted"
      run=${() => call('DELETE', `authn/roles/${encode(role.name)}`)} command=${() => command('orlop role rm', role.name)}>
      <${Notice} tone="warn">Everybody who has this role loses its permissions at once. ${holders && `Its users: ${holders.join(', ') || 'none'}.`}<//>
    <//>`;
}

function grantsOf(role) {
  const grants = role.admin ? ['Everything'] : [
    ...(role.buckets ?? []).map(rule => `${uriOf(rule.bck)}: ${describeAccess(rule.perm).label}`),
    ...(role.clusters ?? []).filter(rule => describeAccess(rule.perm).word).map(rule => `All other buckets: ${describeAccess(rule.perm).label}`),
    ...(role.policy ? ['Policy'] : []),
    ...(role.etl ? ['Defines ETLs'] : []),
  ];
  return html`<div class="badges">${grants.map(text => html`<${Badge} tone=${role.admin ? 'info' : ''}>${text}<//>`)}</div>`;
}

export function Roles() {
  const result = useLoad(load, []);
  const columns = [
    { title: 'Role', class: 'fifth', cell: role => html`<strong><${Name} text=${role.name} /></strong><small><${Name} text=${role.desc} /></small>` },
    { title: 'Permissions', cell: grantsOf },
    { title: 'Groups', class: 'optional', cell: role => role.groups?.map(group => html`<div><${Name} text=${group} /></div>`) },
    {
      title: 'Actions',
      class: 'bare actions',
      cell: role => !role.admin && html`
        <${Button} kind="quiet" label="Edit ${role.name}" onClick=${() => openEditor(() => get(`authn/roles/${encode(role.name)}`), EditRole, result.data)}>Edit<//>
        <${Button} kind="quiet" icon="trash" label="Delete ${role.name}" onClick=${() => open(DeleteRole, { role })} />`,
    },
  ];
  const add = result.data && html`<${Button} kind="primary" icon="plus" onClick=${() => open(EditRole, result.data)}>Add a role<//>`;
  return html`
    <${Page} title="Roles" about="A change applies at once to all tokens and keys of the role’s users." actions=${add}>
      <${Card} flush><${Loaded} result=${result}>${({ roles }) => html`<${Table} label="Roles" columns=${columns} rows=${roles} />`}<//><//>
    <//>`;
}
