// The queue of uploads. It keeps running while the user looks at other views.
import { sleep } from './http.js';
import { call, callXml, tag, text } from './s3.js';
import { refresh, shared } from './state.js';

const AT_ONCE = 3;
const PART_SIZE = 32 * 1024 * 1024;
const PARTS_MAX = 10_000;
const TRIES = 5;

// An upload is one drop or one choice of files: { id, bucket, prefix, items, control }. The newest comes first.
// Items are { bucket, key, file, sent, state, error }; the states are waiting, sending, done, exists, skipped, failed and cancelled.
export const uploads = shared([]);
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

// 503 means that a node is failing over or busy.
async function retrying(send) {
  for (let tries = 1; ; tries++) {
    try {
      return await send();
    } catch (error) {
      if (tries > 1 && error.status === 412) throw new Error('It exists now. An attempt whose response was lost may have stored it.');
      if (tries === TRIES || (error.status !== 503 && error.status !== 0)) throw error;
      await sleep(500 * 2 ** tries);
    }
  }
}

async function sendInParts({ bucket, key, file }, type, condition, progress, signal) {
  const uploadId = text(await retrying(() => callXml('POST', bucket, key, { query: { uploads: '' }, headers: type, signal })), 'UploadId');
  const size = Math.max(PART_SIZE, Math.ceil(file.size / PARTS_MAX));
  const parts = [];
  try {
    for (let offset = 0; offset < file.size; offset += size) {
      const partNumber = parts.length + 1;
      const options = { query: { uploadId, partNumber }, body: file.slice(offset, offset + size), progress: n => progress(offset + n), signal };
      const response = await retrying(() => call('PUT', bucket, key, options));
      parts.push(tag('Part', [tag('PartNumber', partNumber), tag('ETag', response.getResponseHeader('ETag'))]));
    }
    const body = tag('CompleteMultipartUpload', parts);
    await retrying(() => callXml('POST', bucket, key, { query: { uploadId }, headers: condition, body, slow: true, signal }));
  } catch (error) {
    await call('DELETE', bucket, key, { query: { uploadId } }).catch(() => {}); // The first error is the one to report.
    throw error;
  }
}

// An object is replaced only after the user has agreed. The HEAD saves sending data that the condition would refuse.
async function send(item, signal) {
  const { bucket, key, file, replace } = item;
  if (!replace && await call('HEAD', bucket, key, { signal }).catch(() => false)) return 'exists';
  const type = { 'Content-Type': file.type || 'application/octet-stream' };
  const condition = { 'If-None-Match': replace || bucket.provider !== 'ais' ? undefined : '*' };
  const progress = sent => {
    item.sent = sent;
    changed();
  };
  if (file.size > PART_SIZE) await sendInParts(item, type, condition, progress, signal);
  else await retrying(() => call('PUT', bucket, key, { headers: { ...type, ...condition }, body: file, progress, signal }));
  return 'done';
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
    item.state = await send(item, signal).catch(error => {
      item.error = error.message;
      return signal.aborted ? 'cancelled' : error.status === 412 ? 'exists' : 'failed';
    });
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
  const kept = uploads.value.filter(({ items }) => items.some(item => item.state !== 'done' && item.state !== 'skipped'));
  const items = files.map(({ path, file }) => ({ bucket, key: prefix + path, file, sent: 0, state: 'waiting' }));
  uploads.set([{ id: ++count, bucket, prefix, items, control: new AbortController() }, ...kept]);
  start();
}

// Sends these items again. Those that exist are replaced.
export function resend(items) {
  for (const item of items) Object.assign(item, { state: 'waiting', sent: 0, replace: item.replace || item.state === 'exists' });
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
