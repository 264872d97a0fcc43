// What the views of a folder and of an object have in common: breadcrumbs, sharing and deleting.
import { html, useEffect, useMemo } from '../vendor/preact.js';
import { bytes, command, count, plural, sum, time } from '../lib/format.js';
import { canSign, downloadLink } from '../lib/links.js';
import { bucketProps, cloudOf } from '../lib/native.js';
import { bucketHref, href } from '../lib/route.js';
import { deleteMany, list } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Copyable, Name, Notice } from './basics.js';
import { Action, Dialog, DoneButton, open, toast } from './dialog.js';
import { Field } from './form.js';

const BATCH = 1000;

export const folderOf = key => key.slice(0, key.lastIndexOf('/') + 1);

// [[label, href]] from the list of buckets down to this folder.
export function crumbsOf(bucket, prefix) {
  const parts = prefix.split('/').slice(0, -1);
  const folders = parts.map((part, i) => [part || '(empty)', bucketHref('browse', bucket, { prefix: `${parts.slice(0, i + 1).join('/')}/` })]);
  return [['Buckets', href('buckets')], [bucket.name, bucketHref('browse', bucket)], ...folders];
}

// The URI of the cloud bucket that has this bucket's objects, once that is known.
export function useCloud(bucket) {
  const props = useLoad(async () => (cloudOf(bucket) ? null : bucketProps(bucket).catch(() => null)), [], { once: true });
  return cloudOf(bucket, props.data);
}

const LIFETIMES = [['900', '15 minutes'], ['3600', '1 hour'], ['43200', '12 hours']];

const SharedLink = ({ url, expires }) => html`
  <${Dialog} title="Link created">
    <p>
      ${expires ? `Anyone who has this link can download the object until ${time(expires)}.` : 'This link carries no credentials and does not expire.'}
    </p>
    <${Copyable} class="long" label="link" text=${url} />
    <${DoneButton} />
  <//>`;

export const Share = ({ bucket, name }) => html`
  <${Action} title="Share by link" submit="Create link" then=${result => open(SharedLink, result)}
    run=${({ seconds }) => downloadLink(bucket, name, Number(seconds))}
    command=${({ seconds }) => command('orlop share', `${bucket.uri}/${name}`, seconds && ['--expires', `${seconds / 60}m`])}>
    <p>The link lets anyone download <strong><${Name} text=${name} /></strong> with your permissions.</p>
    ${canSign()
      ? html`<${Field} label="Valid for" name="seconds" options=${LIFETIMES} value="3600" />`
      : html`<${Notice}>You use no credentials, so the link cannot expire.<//>`}
  <//>`;

// Calls visit(entries) for batches of the selected objects and of those in the selected folders, until it returns false.
export async function walk(bucket, selection, signal, visit) {
  const objects = selection.filter(entry => !entry.folder);
  if (objects.length && await visit(objects) === false) return;
  for (const { key: prefix } of selection.filter(entry => entry.folder)) {
    let page;
    do {
      page = await list(bucket, { prefix, token: page?.next, count: BATCH, signal });
      if (page.entries.length && await visit(page.entries, page.next) === false) return;
    } while (page.next);
  }
}

async function measure(bucket, selection, signal) {
  const found = { objects: 0, bytes: 0, more: false };
  await walk(bucket, selection, signal, (entries, next) => {
    found.objects += entries.length;
    found.bytes += sum(entries, entry => entry.size);
    found.more = Boolean(next);
    return !next;
  });
  const props = await bucketProps(bucket).catch(() => ({ hidden: true }));
  return { ...found, unsure: props.hidden, versioned: props.versions === 'enabled', inCloud: Boolean(cloudOf(bucket, props)) };
}

function Loss({ result: { data, error } }) {
  if (!data) return html`<${Notice} tone="warn">${error ? `The objects could not be counted: ${error.message}` : 'Counting the objects…'}<//>`;
  const what = `${data.more ? 'More than ' : ''}${plural(data.objects, 'object')} (${bytes(data.bytes)})`;
  const unless = data.unsure && !data.inCloud ? ', unless the bucket keeps versions' : '';
  const where = data.inCloud ? ', also in the cloud' : '';
  return html`
    <${Notice} tone="warn">
      ${data.versioned ? `${what} will be marked as deleted. The bucket keeps versions, so you can restore them.` : `${what} will be deleted permanently${where}${unless}.`}
    <//>`;
}

// selection: entries of a listing. Closing the dialog stops the deletion.
export function Delete({ bucket, selection, then }) {
  const found = useLoad(signal => measure(bucket, selection, signal), [], { once: true });
  const control = useMemo(() => new AbortController(), []);
  useEffect(() => () => control.abort(), []);
  const commands = [[false, 'orlop rm'], [true, 'orlop rm -r']].flatMap(([folders, start]) => {
    const uris = selection.filter(entry => Boolean(entry.folder) === folders).map(entry => `${bucket.uri}/${entry.key}`);
    return folders ? uris.map(uri => command(start, uri)) : uris.length ? [command(start, uris)] : [];
  });
  async function run(_, report) {
    let deleted = 0;
    await walk(bucket, selection, control.signal, async entries => {
      await deleteMany(bucket, entries.map(entry => entry.key), control.signal);
      report(`${count(deleted += entries.length)} deleted…`);
    }).catch(error => {
      if (control.signal.aborted) toast(`The deletion was stopped. ${deleted ? `At least ${plural(deleted, 'object')} had` : 'Some objects may have'} been deleted.`, 'warn');
      throw error;
    });
    return deleted > 0;
  }
  return html`
    <${Action} title=${selection.length > 1 ? `Delete ${selection.length} items` : selection[0].folder ? 'Delete folder' : 'Delete object'}
      submit="Delete" danger done="Deleted" then=${then} run=${run} command=${() => commands.join(' && ')}
      confirm=${selection.some(entry => entry.folder) ? 'delete' : undefined}>
      <ul class="names">
        ${selection.slice(0, 5).map(entry => html`<li><${Name} text=${entry.key} /></li>`)}
        ${selection.length > 5 && html`<li class="muted">and ${selection.length - 5} more</li>`}
      </ul>
      <${Loss} result=${found} />
    <//>`;
}
