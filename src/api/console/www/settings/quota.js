// The limits on a bucket's size and object count.
import { html } from '../vendor/preact.js';
import { bytes, command, count, plural } from '../lib/format.js';
import { act, get } from '../lib/native.js';
import { useLoad } from '../lib/state.js';
import { Badge } from '../parts/basics.js';
import { Action } from '../parts/dialog.js';
import { Field, ifEdited } from '../parts/form.js';
import { Usage } from '../parts/status.js';
import { Setting } from './setting.js';

const GIB = 2 ** 30;
const limitsOf = ({ size, objects }) => ({ bytes: Math.ceil((size || 0) * GIB), objects: Number(objects || 0) });

async function load({ name, provider }) {
  return (await get('orlop/quotas')).find(({ bucket }) => bucket?.name === name && bucket.provider === provider && !bucket.namespace.name) ?? {};
}

const loadLimits = async bucket => ({ ...await load(bucket), used: undefined });

function commandOf(bucket, values) {
  const limits = limitsOf(values);
  const size = limits.bytes && limits.bytes % GIB === 0 ? `${limits.bytes / GIB}GiB` : String(limits.bytes);
  return command('orlop quota set', bucket.uri, '--size', size, '--objects', String(limits.objects));
}

const save = ({ name, provider }, limits, edited) => act('POST', 'orlop', 'set-quota', {
  bucket: { name, provider },
  bytes: edited.has('size') ? limits.bytes : undefined,
  objects: edited.has('objects') ? limits.objects : undefined,
});

const Edit = ({ bucket, data, check }) => html`
  <${Action} title="Change the quota" submit="Save" done="Quota saved" check=${check} command=${values => commandOf(bucket, values)}
    run=${ifEdited((values, edited) => save(bucket, limitsOf(values), edited))}>
    <p class="muted">Writes beyond a limit are refused. An empty field means no limit.</p>
    <div class="fields">
      <${Field} label="Size in GiB" name="size" type="number" min="0" step="any" value=${data.bytes / GIB || ''} />
      <${Field} label="Objects" name="objects" type="number" min="0" value=${data.objects || ''} />
    </div>
  <//>`;

function show({ bytes: size, objects, used }) {
  if (!size && !objects) return html`<${Badge}>None<//>`;
  return html`
    ${size > 0 && (used ? html`<${Usage} used=${used.bytes} size=${size} label="Quota used" />` : bytes(size))}
    ${objects > 0 && html`<small>${used && `${count(used.objects)} of `}${plural(objects, 'object')}</small>`}`;
}

export const Quota = ({ bucket }) => html`
  <${Setting} title="Quota" about="Limits the size and the number of objects." bucket=${bucket} result=${useLoad(() => load(bucket), [])}
    show=${show} load=${loadLimits} edit=${Edit} />`;
