// Versioning and Object Lock.
import { html } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { plural } from '../lib/format.js';
import { bucketProps } from '../lib/native.js';
import { call, callXml, tag, text, unlessMissing } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Badge, Notice } from '../parts/basics.js';
import { Action } from '../parts/dialog.js';
import { Field } from '../parts/form.js';
import { OFF, on, Setting } from './setting.js';

const loadVersioning = async bucket => (await bucketProps(bucket)).versions ?? '';

function EditVersioning({ bucket, data, check }) {
  const status = data === 'enabled' ? 'Suspended' : 'Enabled';
  const verb = data === 'enabled' ? 'Suspend' : 'Enable';
  const xml = tag('VersioningConfiguration', [tag('Status', status)]);
  return html`
    <${Action} title="${verb} versioning" submit=${verb} danger=${data === 'enabled'} done="Versioning ${status.toLowerCase()}" check=${check}
      run=${() => call('PUT', bucket, undefined, { query: { versioning: '' }, xml })} command=${() => commands.versioning(bucket, status)}>
      ${data === 'enabled'
        ? html`<${Notice} tone="warn">Data that is written from now on is lost when it is overwritten or deleted. Existing versions remain.<//>`
        : html`<p>Overwritten and deleted objects are kept as older versions, which take space. Versioning can later be suspended, but not disabled.</p>`}
    <//>`;
}

export function Versioning({ bucket, props }) {
  const show = state => (state === 'enabled' ? on('Enabled') : state ? html`<${Badge} tone="warn">Suspended<//>` : OFF);
  return html`
    <${Setting} title="Versioning" about="Keeps overwritten and deleted objects." bucket=${bucket} result=${{ data: props.versions ?? '' }}
      show=${show} load=${loadVersioning} edit=${EditVersioning} />`;
}

const MODES = [['', 'None'], ['GOVERNANCE', 'Governance'], ['COMPLIANCE', 'Compliance']];
const QUERY = { 'object-lock': '' };

async function loadLock(bucket) {
  const root = await callXml('GET', bucket, undefined, { query: QUERY }).catch(unlessMissing);
  return root && { mode: text(root, 'Mode') ?? '', years: text(root, 'Years'), days: Number(text(root, 'Days') ?? 365 * (text(root, 'Years') ?? 0)) };
}

function saveLock(bucket, { mode, days }, years) {
  const rule = mode ? tag('Rule', [tag('DefaultRetention', [tag('Mode', mode), years ? tag('Years', years) : tag('Days', days)])]) : '';
  return call('PUT', bucket, undefined, { query: QUERY, xml: tag('ObjectLockConfiguration', [tag('ObjectLockEnabled', 'Enabled'), rule]) });
}

const EditLock = ({ bucket, data, check }) => html`
  <${Action} title=${data ? 'Change the default retention' : 'Enable Object Lock'} submit="Save" done="Object Lock saved" check=${check}
    run=${(values, _, edited) => (!data || edited.size > 0) && saveLock(bucket, values, !edited.has('days') && data?.years)}
    command=${({ mode, days }) => commands.lock(bucket, mode, days)}>
    ${({ mode }) => html`
      ${!data && html`<${Notice} tone="warn">Object Lock requires versioning. Neither can be switched off afterwards.<//>`}
      <div class="fields">
        <${Field} label="Default retention" name="mode" options=${MODES} value=${data?.mode} />
        ${mode && html`<${Field} label="Days" name="days" type="number" min="1" required value=${data?.days || 30} />`}
      </div>
      ${mode === 'GOVERNANCE' && html`<p>Only users with a special permission can delete a new version before its retention ends.</p>`}
      ${mode === 'COMPLIANCE' && html`<${Notice} tone="warn">Nobody can delete a new version before its retention ends, not even an administrator.<//>`}`}
  <//>`;

export function ObjectLock({ bucket }) {
  const show = lock => (lock ? on('Enabled', lock.mode ? `${plural(lock.days, 'day')} in ${lock.mode.toLowerCase()} mode` : 'No default retention') : OFF);
  return html`
    <${Setting} title="Object Lock" about="Protects versions from deletion for a time." bucket=${bucket} result=${useLoad(() => loadLock(bucket), [])}
      show=${show} load=${loadLock} edit=${EditLock} />`;
}
