// A cell of a table: its text, and the pictures and sounds that it contains or names.
import { html } from '../vendor/preact.js';
import { visible } from '../lib/format.js';
import { bucketOfUri } from '../lib/native.js';
import { bucketHref } from '../lib/route.js';
import { head } from '../lib/s3.js';
import { kindOf, memorySource, objectSource, sniff } from '../lib/source.js';
import { useLoad } from '../lib/state.js';
import { Button, Name } from '../parts/basics.js';
import { close, Dialog, open } from '../parts/dialog.js';
import { entriesOf, textOf } from '../tables/values.js';
import { InlineMedia, Media, useSeen } from './media.js';

const SHORT_TEXT = 200;
const LONG_TEXT = 128 * 1024;
const MEDIA_MAX = 4;
const NAME_MAX = 1100;

const mediaKind = name => ['image', 'audio'].find(kind => typeof name === 'string' && name.length <= NAME_MAX && kindOf(name) === kind);

function ofDataUrl(text) {
  try {
    return mediaIn(Uint8Array.from(atob(text.slice(text.indexOf(',') + 1)), c => c.charCodeAt(0)));
  } catch {
    return []; // It is not Base64, and stays text.
  }
}

// [{ kind, data }] or [{ kind, name }]. Hugging Face stores { bytes, path }, where the path is only a label if there are bytes.
function mediaIn(value) {
  if (value instanceof Uint8Array) return sniff(value) ? [{ kind: sniff(value), data: value }] : [];
  if (value?.bytes instanceof Uint8Array) return mediaKind(value.path) ? [{ kind: mediaKind(value.path), data: value.bytes }] : mediaIn(value.bytes);
  if (typeof value !== 'string') return (entriesOf(Array.isArray(value) ? value.slice(0, MEDIA_MAX) : value) ?? []).flatMap(([, each]) => mediaIn(each));
  if (/^data:(image|audio)\/[\w.+-]+;base64,/.test(value)) return ofDataUrl(value);
  return mediaKind(value) ? [{ kind: mediaKind(value), name: value }] : [];
}

// [[bucket, key]]: where the Python package looks for a name, and then beside the table. A web address has no place.
function placesOf(name, { bucket, key }) {
  const [, uri, rest] = name.replace(/(?<![^/])\.\//g, '').match(/^(\w+:\/\/[^/]*\/?)?(.*)$/s);
  if (uri) return bucketOfUri(uri) ? [[bucketOfUri(uri), rest]] : [];
  return bucket ? [...new Set([rest, key.slice(0, key.lastIndexOf('/') + 1) + rest])].map(each => [bucket, each]) : [];
}

async function find([[bucket, key], ...others], signal) {
  try {
    const { size, headers } = await head(bucket, key, signal);
    return objectSource(bucket, key, size, headers.etag);
  } catch (error) {
    if (others.length && (error.status === 404 || error.forbidden)) return find(others, signal);
    throw error;
  }
}

function Named({ places, kind }) {
  const [element, seen] = useSeen();
  const { data: source, error } = useLoad(async signal => (seen ? find(places, signal) : null), [places, seen], { once: true });
  const onOpen = () => location.assign(bucketHref('object', source.bucket, { key: source.key }));
  const problem = error && (error.status === 404 ? 'Not found' : error.forbidden ? 'No permission' : 'Not readable');
  return html`
    <div ref=${element}>
      ${source ? html`<${InlineMedia} ...${{ source, kind, onOpen }} />` : html`<small class="inline ${kind}" title=${error?.message}>${problem}</small>`}
    </div>`;
}

const Enlarged = ({ column, content }) => html`
  <${Dialog} title=${html`<${Name} text=${column} />`}>
    <div class="card">${content}</div>
    <div class="buttons end"><${Button} kind="primary" onClick=${close}>Done<//></div>
  <//>`;

const shortened = (text, most) => text.slice(0, most).replaceAll('\r\n', '\n').replace(/[^\n\t]+/g, visible) + (text.length > most ? '…' : '');

// `table` is the source that the cell is from, and `row` is its number there. A `plain` cell has only its text.
export function Cell({ value, table, row, column, plain }) {
  const text = textOf(value);
  function medium({ kind, data, name }, i) {
    if (!data) return placesOf(name, table).length > 0 && html`<${Named} places=${placesOf(name, table)} kind=${kind} />`;
    const source = memorySource([table.id, row, column, i], '', data);
    const onOpen = () => open(Enlarged, { column, content: html`<${Media} source=${source} kind=${kind} />` });
    return html`<${InlineMedia} ...${{ source, kind, onOpen }} />`;
  }
  const expand = () => open(Enlarged, { column, content: html`<pre class="code" role="group" aria-label="Value" tabindex="0">${shortened(text, LONG_TEXT)}</pre>` });
  return html`
    <div class="cell">
      ${!plain && mediaIn(value).slice(0, MEDIA_MAX).map(medium)}
      <bdi class=${value === null ? 'null' : ''}>${shortened(text, SHORT_TEXT)}</bdi>
      ${text.length > SHORT_TEXT && html`<button type="button" class="badge" onClick=${expand}>More</button>`}
    </div>`;
}
