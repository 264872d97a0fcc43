// What a view shows instead of data: loading, empty, forbidden or failed.
import { html } from '../vendor/preact.js';
import { capital } from '../lib/format.js';
import { href } from '../lib/route.js';
import { credentials, setS3Key } from '../lib/session.js';
import { refresh } from '../lib/state.js';
import { Button, Notice } from './basics.js';
import { Field, Form } from './form.js';
import { Icon } from './icon.js';

export const Loading = () => html`<div class="loading" role="status" aria-label="Loading"><div /><div /><div /></div>`;

export const Empty = ({ icon, title, tone = '', action, children }) => html`
  <div class="empty ${tone}" role=${tone === 'bad' ? 'alert' : undefined}>
    <div class="empty-icon"><${Icon} name=${icon} /></div>
    <strong>${title}</strong>
    ${children && html`<p>${children}</p>`}
    ${action}
  </div>`;

function NeedsKey({ error }) {
  const form = html`
    <${Form} submit="Use this key" run=${({ access, secret }) => setS3Key({ access: access.trim(), secret: secret.trim() })}>
      <${Field} label="Access key" name="access" required />
      <${Field} label="Secret key" name="secret" type="password" required />
    <//>`;
  return html`
    <${Empty} icon="key" title="An access key is required" action=${form}>
      ${credentials().key ? error.message : 'The console reads objects through S3, which requires an access key on this cluster.'}
    <//>`;
}

// S3 does not say why it responds with 503.
const Unavailable = () => html`<br />A node or disk may be down, or the cluster is busy. The <a href=${href('overview')}>overview</a> shows what is down.`;

const CloudFailed = ({ status }) => html`
  <br />${status === 403 ? 'The cloud refuses the cluster, whatever your own permissions are.' : 'The cloud may be down or busy.'}
  <br />In a folder, “Cached only” lists the objects that can be read without the cloud.`;

export function Failure({ error, hint }) {
  if (error.needsKey) return html`<${NeedsKey} error=${error} />`;
  if (error.forbidden) return html`<${Empty} icon="lock" title="You do not have permission">${hint ?? capital(error.message)}<//>`;
  const retry = html`<${Button} onClick=${refresh}>Try again<//>`;
  const title = error.status === 404 ? 'Not found' : error.status === 503 || error.status === 0 ? 'This is unavailable' : 'This could not be loaded';
  const advice = error.cloud ? html`<${CloudFailed} status=${error.status} />` : error.status === 503 && html`<${Unavailable} />`;
  return html`<${Empty} icon="warning" tone="bad" title=${title} action=${retry}>${capital(error.message)}${advice}<//>`;
}

// Renders children(data) for a result of useLoad(). `hint` replaces the message of a refusal.
export function Loaded({ result: { data, error }, hint, children }) {
  if (data === undefined) return error ? html`<${Failure} error=${error} hint=${hint} />` : html`<${Loading} />`;
  return html`${error && html`<${Notice} tone="warn">This is not up to date. ${capital(error.message)}<//>`}${children(data)}`;
}
