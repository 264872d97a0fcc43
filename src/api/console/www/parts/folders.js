// Creating a folder, and downloading folders as a ZIP file.
import { html, useLayoutEffect, useMemo } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { bytes, command, count, plural, sum, visible } from '../lib/format.js';
import { bucketHref } from '../lib/route.js';
import { AS_STORED, call, list } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Zip } from '../lib/zip.js';
import { Command, Name, Notice } from './basics.js';
import { Action, Dialog, DoneButton } from './dialog.js';
import { Field } from './form.js';
import { walk } from './objects.js';
import { Loaded } from './states.js';

// The browser holds the whole archive.
const BYTES_MAX = 2 ** 30;
const OBJECTS_MAX = 10_000;
const PARALLEL = 4;

export function NewFolder({ bucket, prefix }) {
  const keyOf = name => `${prefix}${name.trim().replace(/^\/+|\/+$/g, '')}/`;
  async function run({ name }) {
    const key = keyOf(name);
    if (key === `${prefix}/` || name.includes('//')) throw new Error('A folder requires a name.');
    if ((await list(bucket, { prefix: key, count: 1 })).entries.length) throw new Error('This folder already exists.');
    await call('PUT', bucket, key);
    return key;
  }
  return html`
    <${Action} title="New folder" submit="Create" done="Folder created" run=${run} then=${key => (location.hash = bucketHref('browse', bucket, { prefix: key }))}
      command=${({ name }) => commands.newFolder(bucket, keyOf(name || 'NAME'))}>
      <${Field} label="Name" name="name" required />
    <//>`;
}

const sizeOf = entries => sum(entries, entry => entry.size);

// { entries }, or { refusal }.
async function plan(bucket, prefix, selection, signal) {
  const entries = [];
  const fits = () => entries.length <= OBJECTS_MAX && sizeOf(entries) <= BYTES_MAX;
  await walk(bucket, selection, signal, page => {
    entries.push(...page.filter(entry => entry.key !== prefix || entry.size > 0));
    return fits();
  });
  if (!entries.length) return { refusal: 'This folder has no objects to download.' };
  if (!fits()) return { refusal: `The console downloads up to ${plural(OBJECTS_MAX, 'object')} and ${bytes(BYTES_MAX)} at a time. Use this command instead.` };
  const keys = new Set(entries.map(entry => entry.key));
  const clash = entries.flatMap(({ key }) => [...key.matchAll(/\//g)].map(slash => key.slice(0, slash.index))).find(folder => keys.has(folder) && !folder.endsWith('/'));
  if (clash) return { refusal: `“${visible(clash)}” is both an object and a folder, so they cannot be extracted to one place. Download them separately.` };
  const odd = entries.find(({ key, size }) => /^\/|\/\/|\\/.test(key.slice(prefix.length)) || (key.endsWith('/') && size > 0));
  return odd ? { refusal: `“${visible(odd.key)}” is not a safe file name in a ZIP file. Use this command instead.` } : { entries };
}

async function read(bucket, key, signal) {
  try {
    return new Uint8Array((await call('GET', bucket, key, { query: AS_STORED, limit: BYTES_MAX, slow: true, signal })).response);
  } catch (error) {
    throw new Error(`Nothing was saved, because ${visible(key)} could not be read: ${error.message}`);
  }
}

async function pack(bucket, prefix, entries, signal, report) {
  const zip = new Zip();
  for (let at = 0, size = 0; at < entries.length; at += PARALLEL) {
    report(`${count(at)} of ${count(entries.length)}, ${bytes(size)}…`);
    const some = entries.slice(at, at + PARALLEL);
    const data = await Promise.all(some.map(entry => read(bucket, entry.key, signal)));
    size += sum(data, one => one.length);
    if (size > BYTES_MAX) throw new Error(`The objects are larger than ${bytes(BYTES_MAX)}. Use the command instead.`);
    some.forEach((entry, i) => zip.add(entry.key.slice(prefix.length), data[i], entry.modified));
  }
  return zip.finish();
}

// selection: entries of a listing of `prefix`. Closing the dialog stops the download.
export function DownloadZip({ bucket, prefix, selection }) {
  const found = useLoad(signal => plan(bucket, prefix, selection, signal), [], { once: true });
  const control = useMemo(() => new AbortController(), []);
  useLayoutEffect(() => () => control.abort(), []);
  const name = (selection.length === 1 ? selection[0].key : prefix).split('/').findLast(Boolean) ?? bucket.name;
  const text = selection.map(({ key, folder }) => command('orlop get', folder && '-r', `${bucket.uri}/${key}`, `./${key.slice(prefix.length) || name}`)).join(' && ');
  const entries = found.data?.entries;
  if (!entries) {
    return html`
      <${Dialog} title="Download as a ZIP file">
        <${Loaded} result=${found}>${({ refusal }) => html`<${Notice} tone="warn">${refusal}<//>`}<//><${Command} text=${text} /><${DoneButton} />
      <//>`;
  }
  async function run(_, report) {
    const href = URL.createObjectURL(await pack(bucket, prefix, entries, control.signal, report));
    Object.assign(document.createElement('a'), { href, download: `${name}.zip` }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  }
  return html`
    <${Action} title="Download as a ZIP file" submit="Download" run=${run} command=${() => text}>
      <p>${plural(entries.length, 'object')} (${bytes(sizeOf(entries))}) will be saved as <strong><${Name} text="${name}.zip" /></strong>.</p>
    <//>`;
}
