// The panel that shows the progress of uploads. Each upload has its own buttons, which affect no other upload.
import { html } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { bytes, count, plural, sum, visible } from '../lib/format.js';
import { session } from '../lib/session.js';
import { cancel, dismiss, isPending, isUnfinished, resend, skip, uploads } from '../lib/upload.js';
import { Button, Command, Meter, Name } from './basics.js';

const SHOWN = 5;
const SHOWN_UNFINISHED = 1000;
const STATES = { waiting: 'Waiting', done: 'Done', exists: 'Already exists', skipped: 'Skipped', cancelled: 'Cancelled' };
const ORDER = ['exists', 'unchecked', 'lost', 'failed', 'sending', 'waiting', 'cancelled', 'skipped', 'done'];

const stateText = item => (isUnfinished(item) && item.error) || (STATES[item.state] ?? `${bytes(item.sent)} of ${bytes(item.size)}`);

function Upload({ upload, signedIn }) {
  const { bucket, prefix, items } = upload;
  const by = Object.fromEntries(ORDER.map(state => [state, items.filter(item => item.state === state)]));
  const busy = items.some(isPending);
  const asked = [...by.exists, ...by.unchecked];
  const asks = signedIn && !busy && asked.length > 0;
  const unsent = [...by.unchecked, ...by.failed, ...by.cancelled];
  const total = sum(items, item => item.size);
  const sent = sum(items, item => (isPending(item) ? item.sent : item.size));
  const shown = ORDER.flatMap(state => by[state]).slice(0, busy ? SHOWN : Math.min(items.filter(isUnfinished).length + SHOWN, SHOWN_UNFINISHED));
  const place = `${bucket.uri}/${prefix}`;
  const pathOf = item => item.key.slice(prefix.length);
  // The command would replace the objects that were skipped.
  const command = signedIn && !busy && !by.skipped.length && commands.upload(bucket, prefix, items.map(pathOf));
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
            ${asks && asked.length > 1 && asked.includes(item) && html`
              <${Button} kind="quiet" label="Skip ${visible(pathOf(item))}" onClick=${() => skip([item])}>Skip<//>`}
          </li>`)}
        ${shown.length < items.length && html`<li class="muted">and ${count(items.length - shown.length)} more</li>`}
      </ul>
      ${asks && html`
        <p class="muted">Replacing an object in <${Name} text=${place} /> loses its present data, unless the bucket keeps versions.</p>
        <div class="buttons">
          <${Button} onClick=${() => skip(asked)}>Skip ${plural(asked.length, 'file')}<//>
          <${Button} kind="danger" onClick=${() => resend(asked, true)}>Replace ${plural(asked.length, 'object')}<//>
        </div>`}
      ${!busy && unsent.length > 0 && (signedIn
        ? html`<${Button} onClick=${() => resend(unsent)}>Retry ${plural(unsent.length, 'file')}<//>`
        : html`<p class="muted">Sign in again to retry ${plural(unsent.length, 'file')}.</p>`)}
      ${command && html`<${Command} text=${command} />`}
    </div>`;
}

export function Uploads() {
  const { me } = session.use();
  const all = uploads.use().filter(upload => (me ? upload.user === me.user : upload.items.some(isUnfinished)));
  return all.length > 0 && html`<section class="uploads" aria-label="Uploads">${all.map(upload => html`<${Upload} key=${upload.id} upload=${upload} signedIn=${Boolean(me)} />`)}</section>`;
}
