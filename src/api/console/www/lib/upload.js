// The queue of uploads. It keeps running while the user looks at other views.
import { capital } from './format.js';
import { sleep } from './http.js';
import { call, callXml, tag, text } from './s3.js';
import { session } from './session.js';
import { refresh, shared } from './state.js';

const AT_ONCE = 3;
const PART_SIZE = 32 * 1024 * 1024;
const PARTS_MAX = 10_000;
const TRIES = 5;

// An upload is one drop or one choice of files: { id, user, bucket, prefix, items, control }. The newest comes first.
// Items are { bucket, key, file, size, sent, state, error }. The states are waiting, sending, done, skipped, failed, cancelled,
// exists, unchecked (the store cannot tell whether it exists), and lost (the browser can no longer read the file).
export const uploads = shared([]);
export const isUnfinished = item => item.state !== 'done' && item.state !== 'skipped';
export const isPending = item => item.state === 'waiting' || item.state === 'sending';
export const uploading = shared(false);
let active = 0;
let count = 0;
let redraw;

function changed() {
  redraw ??= setTimeout(() => {
    redraw = undefined;
    uploads.set(uploads.value);
  }, 100);
}

// The browser reports a file that has changed since it was chosen as a network error.
const isReadable = file => file.slice(0, 1).arrayBuffer().then(() => true, () => false);

// 503 means that a node is failing over or busy.
async function retrying(file, send) {
  for (let tries = 1; ; tries++) {
    try {
      return await send();
    } catch (error) {
      if (error.status === 0 && !await isReadable(file)) throw Object.assign(new Error('The file has changed or was removed. Choose it again.'), { lost: true });
      error.repeated = tries > 1;
      if (tries === TRIES || (error.status !== 503 && error.status !== 0)) throw error;
      await sleep(500 * 2 ** tries);
    }
  }
}

async function sendInParts({ bucket, key, file }, type, condition, progress, signal) {
  const uploadId = text(await retrying(file, () => callXml('POST', bucket, key, { query: { uploads: '' }, headers: type, signal })), 'UploadId');
  const size = Math.max(PART_SIZE, Math.ceil(file.size / PARTS_MAX));
  const parts = [];
  try {
    for (let offset = 0; offset < file.size; offset += size) {
      const partNumber = parts.length + 1;
      const options = { query: { uploadId, partNumber }, body: file.slice(offset, offset + size), progress: n => progress(offset + n), signal };
      const response = await retrying(file, () => call('PUT', bucket, key, options));
      parts.push(tag('Part', [tag('PartNumber', partNumber), tag('ETag', response.getResponseHeader('ETag'))]));
    }
    const body = tag('CompleteMultipartUpload', parts);
    await retrying(file, () => callXml('POST', bucket, key, { query: { uploadId }, headers: condition, body, slow: true, signal }));
  } catch (error) {
    await call('DELETE', bucket, key, { query: { uploadId } }).catch(() => {}); // The first error is the one to report.
    throw error;
  }
}

// An object is replaced only after the user has agreed. The condition ensures that. The HEAD only saves sending data in vain.
async function send(item, signal) {
  const { bucket, key, file, replace } = item;
  if (!replace && await call('HEAD', bucket, key, { signal }).catch(() => false)) return 'exists';
  const type = { 'Content-Type': file.type || 'application/octet-stream' };
  const condition = { 'If-None-Match': replace ? undefined : '*' };
  const progress = sent => {
    item.sent = sent;
    changed();
  };
  if (file.size > PART_SIZE) await sendInParts(item, type, condition, progress, signal);
  else await retrying(file, () => call('PUT', bucket, key, { headers: { ...type, ...condition }, body: file, progress, signal }));
  return 'done';
}

const SIGNED_OUT = { state: 'failed', error: 'Not stored: the sign-in has ended.' };

// The state and the text of an item that was not stored.
function outcomeOf(error, { replace }) {
  if (session.value.signedOut) return SIGNED_OUT;
  if (error.code === 'PreconditionFailed') return { state: 'exists', error: error.repeated && 'Already exists, perhaps from an interrupted attempt' };
  // A cloud that lets the cluster write but not read refuses the check of the condition.
  if (!replace && (error.code === 'NotImplemented' || (error.cloud && error.status === 403))) return { state: 'unchecked', error: `May exist. ${capital(error.message)}` };
  return { state: error.lost ? 'lost' : 'failed', error: capital(error.message) };
}

function nextWaiting() {
  for (const { items, control } of uploads.value.toReversed()) {
    const item = items.find(one => one.state === 'waiting');
    if (item) return { item, signal: control.signal };
  }
  return undefined;
}

async function work() {
  active++;
  for (let next; (next = nextWaiting());) {
    const { item, signal } = next;
    item.state = 'sending';
    const failed = error => (signal.aborted ? { state: 'cancelled' } : outcomeOf(error, item));
    Object.assign(item, session.value.signedOut ? SIGNED_OUT : await send(item, signal).then(state => ({ state }), failed));
    changed();
  }
  if (--active > 0) return;
  uploading.set(false);
  refresh();
}

function start() {
  uploading.set(true);
  changed();
  for (let i = active; i < AT_ONCE; i++) work();
}

// files: [{ path, file }], with paths relative to the prefix. Earlier uploads stay on the list until their files are done or skipped.
export function upload(bucket, prefix, files) {
  if (!files.length) return;
  const kept = uploads.value.filter(({ items }) => items.some(isUnfinished));
  const items = files.map(({ path, file }) => ({ bucket, key: prefix + path, file, size: file.size, sent: 0, state: 'waiting' }));
  uploads.set([{ id: ++count, user: session.value.me.user, bucket, prefix, items, control: new AbortController() }, ...kept]);
  start();
}

// Sends these items again. With `replace`, the user has agreed to replace their objects.
export function resend(items, replace) {
  for (const item of items) Object.assign(item, { state: 'waiting', sent: 0, error: undefined, replace: item.replace || replace });
  uploads.set(uploads.value);
  start();
}

export function skip(items) {
  for (const item of items) item.state = 'skipped';
  uploads.set(uploads.value);
}

export function cancel(one) {
  for (const item of one.items) if (item.state === 'waiting') item.state = 'cancelled';
  one.control.abort();
  one.control = new AbortController();
  changed();
}

export const dismiss = one => uploads.set(uploads.value.filter(other => other !== one));

async function filesBelow(entry) {
  if (entry.isFile) return [{ path: entry.fullPath.slice(1), file: await new Promise((ok, fail) => entry.file(ok, fail)) }];
  const reader = entry.createReader();
  const found = [];
  for (let batch; (batch = await new Promise((ok, fail) => reader.readEntries(ok, fail))).length;) {
    found.push(await Promise.all(batch.map(filesBelow)));
  }
  return found.flat(2);
}

// The files of a drop event, including those in folders.
export async function droppedFiles(transfer) {
  const items = [...transfer.items].filter(item => item.kind === 'file').map(item => [item.webkitGetAsEntry(), item.getAsFile()]);
  return (await Promise.all(items.map(([entry, file]) => (entry ? filesBelow(entry) : { path: file.name, file })))).flat();
}

addEventListener('beforeunload', event => uploads.value.some(({ items }) => items.some(isPending)) && event.preventDefault());

// A sign-in with OpenID Connect leaves this page. The next page cannot have the files, but it lists their names.
addEventListener('pagehide', () => {
  const left = uploads.value.map(({ user, bucket, prefix, items }) => ({ user, bucket, prefix, keys: items.filter(isUnfinished).map(item => item.key) }));
  if (session.value.signedOut) sessionStorage.setItem('uploads', JSON.stringify(left.filter(one => one.keys.length)));
});
uploads.set((JSON.parse(sessionStorage.getItem('uploads')) ?? []).map(({ keys, ...one }) => (
  { ...one, id: ++count, items: keys.map(key => ({ key, size: 0, state: 'lost', error: 'Not stored: the sign-in had ended. Choose it again.' })) })));
sessionStorage.removeItem('uploads');
