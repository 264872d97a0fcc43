// One row of the settings: what it is, its present value, and the button that changes it.
import { html } from '../vendor/preact.js';
import { Badge, Button } from '../parts/basics.js';
import { openEditor } from '../parts/editor.js';

// result: of useLoad(). show(data) describes the value, and the dialog `edit` gets { bucket, data, check } with the data of load(bucket).
export function Setting({ title, about, bucket, result: { data, error }, show, load, edit }) {
  const failure = error && (error.forbidden && !error.needsKey ? 'You may not see this' : error.needsKey ? 'Requires an access key: open the bucket first' : error.message);
  return html`
    <div class="setting">
      <div><h3>${title}</h3><p class="muted">${about}</p></div>
      <div class=${error ? 'muted' : ''}>${data === undefined ? failure ?? html`<span role="status" aria-label="Loading">…</span>` : show(data)}</div>
      <${Button} label="Change ${title.toLowerCase()}" disabled=${data === undefined} onClick=${() => openEditor(() => load(bucket), edit, { bucket })}>Change<//>
    </div>`;
}

export const OFF = html`<${Badge}>Off<//>`;
export const on = (text, detail) => html`<${Badge} tone="good">${text}<//>${detail && html`<small>${detail}</small>`}`;
