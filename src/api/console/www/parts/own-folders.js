// The folders of a user who may not list the rest of a bucket.
import { html } from '../vendor/preact.js';
import { bucketHref } from '../lib/route.js';
import { session } from '../lib/session.js';
import { Name, Table } from './basics.js';
import { Icon } from './icon.js';

const ACCESS = { ro: 'Read', rw: 'Read and write' };

// The folders below this prefix that the user may list.
export const ownFolders = (bucket, prefix) => (session.value.me?.folders ?? []).filter(folder => (
  folder.bucket === bucket.uri && folder.prefix !== prefix && folder.prefix.startsWith(prefix) && /^r[ow]$|LIST-OBJECTS/.test(folder.access)));

export function OwnFolders({ bucket, folders }) {
  const link = ({ prefix }) => html`<a class="entry" href=${bucketHref('browse', bucket, { prefix })}><${Icon} name="folder" /><${Name} text=${prefix} /></a>`;
  const columns = [{ title: 'Name', cell: link }, { title: 'Access', cell: ({ access }) => ACCESS[access] ?? access }];
  return html`
    <p class="card-body muted">You may not list this folder, but you have access to these.</p>
    <${Table} label="Your folders" columns=${columns} rows=${folders} rowKey=${folder => folder.prefix} />`;
}
