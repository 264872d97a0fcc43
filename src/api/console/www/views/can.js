// Who can do what: the decisions of both APIs for one user and one bucket or object, with their reasons.
import { html, useState } from '../vendor/preact.js';
import { capital, command } from '../lib/format.js';
import { ANY_NAME, get, listBuckets } from '../lib/native.js';
import { call } from '../lib/s3.js';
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
  const { allowed, reason, rule, policy, statement, partly, places } = answer;
  const [tone, verdict] = allowed ? ['good', 'Allowed'] : partly ? ['warn', 'Partly allowed'] : ['bad', 'Denied'];
  const partial = partly && html`<small>Except <${Name} text=${places?.join(', ') || 'some objects'} />:</small>`;
  const why = html`<small><${Name} text=${capital(rule ?? (policy ? `${reason} (${policy}, statement ${statement})` : reason))} /></small>`;
  const except = allowed && effects?.length > 0 && html`<small>A request is still refused if it includes ${effects.join(', ')}.</small>`;
  if (!unknown.length) return html`<${Badge} tone=${tone}>${verdict}<//>${partial}${why}${except}`;
  return html`
    <${Badge} tone="warn">Depends<//>
    <small>A policy depends on ${unknown.map(key => FIELDS[key] ?? key).join(' and ')}. Without a value, the request would be ${verdict.toLowerCase()}:</small>
    ${partial}${why}${except}`;
}

// The objects that a statement of the bucket's policy names, if the user may read that policy.
async function placesOf(bucket, { policy, statement }) {
  const response = policy === 'the bucket' && await call('GET', bucket, undefined, { query: { policy: '' } }).catch(() => undefined);
  const resources = response ? [JSON.parse(response.responseText).Statement].flat()[statement - 1]?.Resource : undefined;
  return [resources ?? []].flat().filter(arn => arn.includes('/')).map(arn => arn.slice(arn.indexOf('/') + 1).replace(/\/\*$/, '/'));
}

const isAboutObjects = access => /object|^(get|put|append|promote)$/i.test(access) && !/list/i.test(access);

// The node denies a question about a folder if it denies any object there. A name that no rule mentions shows what holds for the rest.
async function ask(bucket, { object, ...question }) {
  const about = name => get('orlop/can', { ...question, bucket: bucket.name, provider: bucket.provider, object: name });
  const all = await about(object);
  const denied = ['native', 's3'].filter(api => all[api]?.allowed === false);
  if (!denied.length || !isAboutObjects(question.access) || (object && !object.endsWith('/'))) return all;
  const rest = await about(object + ANY_NAME);
  for (const api of denied.filter(each => rest[each].allowed)) Object.assign(all[api], { partly: true, places: await placesOf(bucket, all[api]) });
  return all;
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
    const bucket = buckets.data.find(one => one.uri === uri);
    const client = [from.trim() && `from ${from.trim()}`, tls && (tls === 'true' ? 'with TLS' : 'without TLS')].filter(Boolean).map(text => `, ${text}`).join('');
    const answer = async ([label, access]) => ({ label, client, ...await ask(bucket, { user, access, object, from: from.trim(), tls }) });
    setRows(undefined);
    setRows(await Promise.all((action.trim() ? [['Your action', action.trim()]] : QUESTIONS).map(answer)));
  }
  const form = all => (all.every(bucket => bucket.system) ? html`<${Empty} icon="bucket" title="There are no buckets to check" />` : html`
    <${Form} submit="Check" run=${check} command=${commandOf}>
      <div class="fields">
        <${Field} label="User or access key" name="user" list="users" required readonly=${!isAdmin()} value=${params.user ?? session.value.me.login ?? session.value.me.user} />
        <${Field} label="Bucket" name="uri" options=${all.map(bucket => [bucket.uri, bucket.uri])} />
        <${Field} label="Object or prefix" name="object" placeholder="All objects, or folder/" />
      </div>
      <div class="fields">
        <${Field} label="Action" name="action" placeholder="The usual ones" hint="Such as GET or s3:PutObjectTagging" />
        <${Field} label="Client’s address" name="from" placeholder="Not known" hint="For conditions on aws:SourceIp" />
        <${Field} label="Client uses TLS" name="tls" options=${TLS} hint="For conditions on aws:SecureTransport" />
      </div>
      <datalist id="users">${users?.map(user => html`<option value=${user} />`)}</datalist>
    <//>`);
  const subject = rows && html`<${Name} text="${rows[0].user} in ${rows[0].bucket}${rows[0].object ? `/${rows[0].object}` : ''}${rows[0].client}" />`;
  const about = rows && /(^|\/)$/.test(rows[0].object ?? '') && 'Where nothing permits an action here, a policy can still permit it in a folder within.';
  return html`
    <${Page} title="Permissions" about="Check what a user may do, and why.">
      <${Card}><${Loaded} result=${buckets}>${form}<//><//>
      ${rows && html`<${Card} title=${subject} about=${about} flush><${Table} label="Decisions" columns=${COLUMNS} rows=${rows} /><//>`}
    <//>`;
}
