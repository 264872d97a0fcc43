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

const TLS = [['', 'Not known'], ['true', 'Yes'], ['false', 'No']];
const FIELDS = { 'aws:SourceIp': 'the client’s address', 'aws:SecureTransport': 'TLS' };

// `unknown` has the condition keys that a policy reads and the question does not give.
function decision(answer, { unknown, denied_effects: effects }) {
  if (!answer) return html`<span class="muted">Only S3 has this action</span>`;
  const { allowed, reason, rule, policy, statement } = answer;
  const why = html`<small><${Name} text=${capital(rule ?? (policy ? `${reason} (${policy}, statement ${statement})` : reason))} /></small>`;
  const except = allowed && effects?.length > 0 && html`<small>A request is still refused if it includes ${effects.join(', ')}.</small>`;
  if (!unknown.length) return html`<${Badge} tone=${allowed ? 'good' : 'bad'}>${allowed ? 'Allowed' : 'Denied'}<//>${why}${except}`;
  return html`
    <${Badge} tone="warn">Depends<//>
    <small>A policy depends on ${unknown.map(key => FIELDS[key] ?? key).join(' and ')}. Without a value, the request would be ${allowed ? 'allowed' : 'denied'}:</small>
    ${why}${except}`;
}

const COLUMNS = [
  { title: 'Action', cell: row => html`<strong>${row.label}</strong><small>${row.access}</small>` },
  { title: 'Native API', cell: row => decision(row.native, row) },
  { title: 'S3', cell: row => decision(row.s3, row) },
];

function commandOf({ user, uri, object, action, from, tls }) {
  return command('orlop can', user || 'USER', action?.trim() || 'GET', object ? `${uri}/${object}` : uri, from?.trim() && ['--from', from.trim()], tls && ['--tls', tls]);
}

export function Can({ params }) {
  const [rows, setRows] = useState();
  const buckets = useLoad(async () => (await listBuckets()).filter(bucket => bucket.global), []);
  const users = useLoad(async () => (isAdmin() ? Object.keys(await get('authn/users')) : []), []).data;
  async function check({ user, uri, object, action, from, tls }) {
    const { name: bucket, provider } = buckets.data.find(one => one.uri === uri);
    const answer = async ([label, access]) => ({ label, ...await get('orlop/can', { user, access, bucket, provider, object, from: from.trim(), tls }) });
    setRows(undefined);
    setRows(await Promise.all((action.trim() ? [['Your action', action.trim()]] : QUESTIONS).map(answer)));
  }
  const form = all => (all.every(bucket => bucket.system) ? html`<${Empty} icon="bucket" title="There are no buckets to check" />` : html`
    <${Form} submit="Check" run=${check} command=${commandOf}>
      <div class="fields">
        <${Field} label="User or access key" name="user" list="users" required readonly=${!isAdmin()} value=${params.user ?? session.value.me.login ?? session.value.me.user} />
        <${Field} label="Bucket" name="uri" options=${all.map(bucket => [bucket.uri, bucket.uri])} />
        <${Field} label="Object or prefix" name="object" placeholder="All objects" />
      </div>
      <div class="fields">
        <${Field} label="Action" name="action" placeholder="The usual ones" hint="Such as GET or s3:PutObjectTagging" />
        <${Field} label="Client’s address" name="from" placeholder="Not known" hint="For conditions on aws:SourceIp" />
        <${Field} label="Client uses TLS" name="tls" options=${TLS} hint="For conditions on aws:SecureTransport" />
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
