// Who can do what: the decisions of both APIs for one user and one bucket or object, with their reasons.
import { html, useState } from '../vendor/preact.js';
import { capital, command } from '../lib/format.js';
import { get, listBuckets } from '../lib/native.js';
import { isAdmin, session } from '../lib/session.js';
import { useLoad } from '../lib/state.js';
import { Badge, Card, Name, Page, Table } from '../parts/basics.js';
import { Field, Form } from '../parts/form.js';
import { Empty, Loaded } from '../parts/states.js';

const QUESTIONS = [
  ['List objects', 'LIST-OBJECTS'], ['Read objects', 'GET'], ['Write objects', 'PUT'], ['Delete objects', 'DELETE-OBJECT'],
  ['Change settings', 'PATCH'], ['Change the policy', 'SET-BUCKET-ACL'], ['Delete the bucket', 'DESTROY-BUCKET'],
];

function decision({ allowed, reason, policy, statement }) {
  const why = policy ? `${reason} (${policy}, statement ${statement})` : reason;
  return html`<${Badge} tone=${allowed ? 'good' : 'bad'}>${allowed ? 'Allowed' : 'Denied'}<//><small><${Name} text=${capital(why)} /></small>`;
}

const COLUMNS = [
  { title: 'Action', cell: row => html`<strong>${row.label}</strong><small>${row.access}</small>` },
  { title: 'Native API', cell: row => decision(row.native) },
  { title: 'S3', cell: row => decision(row.s3) },
];

export function Can({ params }) {
  const [rows, setRows] = useState();
  const buckets = useLoad(async () => (await listBuckets()).filter(bucket => bucket.global), []);
  const users = useLoad(async () => (isAdmin() ? Object.keys(await get('authn/users')) : []), []).data;
  async function check({ user, uri, object }) {
    const { name: bucket, provider } = buckets.data.find(one => one.uri === uri);
    const answer = async ([label, access]) => ({ label, ...await get('orlop/can', { user, access, bucket, provider, object }) });
    setRows(undefined);
    setRows(await Promise.all(QUESTIONS.map(answer)));
  }
  const form = all => (all.every(bucket => bucket.system) ? html`<${Empty} icon="bucket" title="There are no buckets to check" />` : html`
    <${Form} submit="Check" run=${check} command=${({ user, uri, object }) => command('orlop can', user || 'USER', 'GET', object ? `${uri}/${object}` : uri)}>
      <div class="fields">
        <${Field} label="User or access key" name="user" list="users" required readonly=${!isAdmin()} value=${params.user ?? session.value.me.login ?? session.value.me.user} />
        <${Field} label="Bucket" name="uri" options=${all.map(bucket => [bucket.uri, bucket.uri])} />
        <${Field} label="Object or prefix" name="object" placeholder="All objects" />
      </div>
      <datalist id="users">${users?.map(user => html`<option value=${user} />`)}</datalist>
    <//>`);
  const subject = rows && html`<${Name} text="${rows[0].user} in ${rows[0].bucket}${rows[0].object ? `/${rows[0].object}` : ''}" />`;
  return html`
    <${Page} title="Permissions" about="Check what a user may do, and why.">
      <${Card}><${Loaded} result=${buckets}>${form}<//><//>
      ${rows && html`<${Card} title=${subject} flush><${Table} label="Decisions" columns=${COLUMNS} rows=${rows} /><//>`}
    <//>`;
}
