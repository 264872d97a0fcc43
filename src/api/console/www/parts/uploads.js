// The panel that shows the progress of uploads. Each upload has its own buttons, which affect no other upload.
import { html } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { bytes, count, plural, sum, visible } from '../lib/format.js';
import { cancel, dismiss, isPending, resend, skip, uploads } from '../lib/upload.js';
import { Button, Command, Meter, Name } from './basics.js';

const SHOWN = 5;
const SHOWN_IN_QUESTION = 1000;
const STATES = { waiting: 'Waiting', done: 'Done', exists: 'Already exists', skipped: 'Skipped', cancelled: 'Cancelled' };
const ORDER = ['exists', 'failed', 'sending', 'waiting', 'cancelled', 'skipped', 'done'];

const stateText = item => STATES[item.state] ?? (item.state === 'failed' ? item.error : `${bytes(item.sent)} of ${bytes(item.file.size)}`);

function Upload({ upload }) {
  const { bucket, prefix, items } = upload;
  const by = Object.fromEntries(ORDER.map(state => [state, items.filter(item => item.state === state)]));
  const busy = items.some(isPending);
  const asks = !busy && by.exists.length > 0;
  const unsent = [...by.failed, ...by.cancelled];
  const total = sum(items, item => item.file.size);
  const sent = sum(items, item => (isPending(item) ? item.sent : item.file.size));
  const shown = ORDER.flatMap(state => by[state]).slice(0, asks ? Math.min(by.exists.length + SHOWN, SHOWN_IN_QUESTION) : SHOWN);
  const place = `${bucket.uri}/${prefix}`;
  const pathOf = item => item.key.slice(prefix.length);
  // The command would replace the objects that were skipped.
  const command = !busy && !by.skipped.length && commands.upload(bucket, prefix, items.map(pathOf));
  return html`
    <div class="upload" role="group" aria-label="Upload to ${visible(place)}">
      <div class="uploads-head">
        <div>
          <strong role="status">${busy ? `Uploading ${plural(items.length, 'file')}` : `Uploaded ${count(by.done.length)} of ${plural(items.length, 'file')}`}</strong>
          <small>to <${Name} text=${place} /></small>
        </div>
        ${busy
          ? html`<${Button} onClick=${() => cancel(upload)}>Cancel<//>`
          : html`<${Button} kind="quiet" icon="close" label="Close the upload" onClick=${() => dismiss(upload)} />`}
      </div>
      ${busy && html`<${Meter} value=${sent} total=${total} label="Upload progress" /><small>${count(by.done.length)} done · ${bytes(sent)} of ${bytes(total)}</small>`}
      <ul tabindex="0" aria-label="Files">
        ${shown.map(item => html`
          <li class=${item.state}>
            <${Name} text=${pathOf(item)} /><small>${stateText(item)}</small>
            ${asks && by.exists.length > 1 && item.state === 'exists' && html`
              <${Button} kind="quiet" label="Skip ${visible(pathOf(item))}" onClick=${() => skip([item])}>Skip<//>`}
          </li>`)}
        ${shown.length < items.length && html`<li class="muted">and ${count(items.length - shown.length)} more</li>`}
      </ul>
      ${asks && html`
        <p class="muted">Replacing an object in <${Name} text=${place} /> loses its present data, unless the bucket keeps versions.</p>
        <div class="buttons">
          <${Button} onClick=${() => skip(by.exists)}>Skip ${plural(by.exists.length, 'file')}<//>
          <${Button} kind="danger" onClick=${() => resend(by.exists)}>Replace ${plural(by.exists.length, 'object')}<//>
        </div>`}
      ${!busy && unsent.length > 0 && html`<${Button} onClick=${() => resend(unsent)}>Retry ${plural(unsent.length, 'file')}<//>`}
      ${command && html`<${Command} text=${command} />`}
    </div>`;
}

export function Uploads() {
  const all = uploads.use();
  return all.length > 0 && html`<section class="uploads" aria-label="Uploads">${all.map(upload => html`<${Upload} key=${upload.id} upload=${upload} />`)}</section>`;
}
