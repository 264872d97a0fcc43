// The versions of an object.
import { html } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { bytes, exactTime, plural } from '../lib/format.js';
import { download } from '../lib/links.js';
import { restoreVersion } from '../lib/native.js';
import { setPlace, usePlace } from '../lib/place.js';
import { call, listVersions } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Badge, Button, Card, Notice, Pager, Table } from '../parts/basics.js';
import { Action, open, toastError } from '../parts/dialog.js';
import { Empty, Loaded } from '../parts/states.js';

const PAGE = 100;

const Restore = ({ bucket, version: { key, id, modified } }) => html`
  <${Action} title="Restore this version" submit="Restore" done="Version restored" then=${() => setPlace({ trail: undefined })}
    run=${() => restoreVersion(bucket, key, id)} command=${() => commands.restoreVersion(bucket, key, id)}>
    <p>The version of ${exactTime(modified)} is copied and becomes the current version. All other versions remain.</p>
  <//>`;

const DeleteVersion = ({ bucket, version: { key, id, modified, size, deleted, latest } }) => html`
  <${Action} title=${deleted ? 'Remove this delete marker' : 'Delete this version'} submit="Delete" danger done="Version deleted"
    run=${() => call('DELETE', bucket, key, { query: { versionId: id } })} command=${() => commands.deleteVersion(bucket, key, id)}>
    <${Notice} tone="warn">
      ${deleted ? 'No data is lost.' : `The version of ${exactTime(modified)} (${bytes(size)}) will be deleted permanently.`}
      ${latest && ' The next older version, if there is one, becomes current.'}
    <//>
  <//>`;

export function Versions({ bucket, name }) {
  const { trail = [undefined] } = usePlace();
  async function load(signal) {
    const read = (markers, count) => listVersions(bucket, { prefix: name, markers, count, signal });
    const { entries, next } = await read(trail.at(-1), PAGE);
    // The listing also continues if only other names with this beginning follow.
    return { entries, next, markers: trail, more: next?.['key-marker'] === name && (await read(next, 1)).entries[0]?.key === name };
  }
  const page = useLoad(load, [], { when: trail.length });
  const actions = version => html`
    ${!version.latest && !version.deleted && html`<${Button} icon="history" onClick=${() => open(Restore, { bucket, version })}>Restore<//>`}
    ${!version.deleted && html`
      <${Button} kind="quiet" icon="download" label="Download this version" onClick=${() => download(bucket, name, { versionId: version.id }).catch(toastError)} />`}
    <${Button} kind="quiet" icon="trash" label="Delete this version" onClick=${() => open(DeleteVersion, { bucket, version })} />`;
  const state = ({ latest, deleted }) => html`
    <div class="badges">${latest && html`<${Badge} tone="info">Current<//>`}${deleted && html`<${Badge} tone="warn">Delete marker<//>`}</div>`;
  const columns = [
    { title: 'Written', cell: version => exactTime(version.modified) },
    { title: 'Version ID', class: 'optional mono', cell: version => version.id },
    { title: 'State', cell: state },
    { title: 'Size', class: 'number', cell: version => !version.deleted && bytes(version.size) },
    { title: 'Actions', class: 'bare actions', cell: actions },
  ];
  function show({ entries, next, markers, more }) {
    const rows = entries.filter(version => version.key === name);
    if (!rows.length && markers.length === 1) return html`<${Empty} icon="history" title="This object has no versions" />`;
    const unversioned = rows.length === 1 && rows[0].id === 'null';
    return html`
      <${Table} label="Versions" columns=${columns} rows=${rows} />
      <${Pager} page=${markers.length - 1} more=${more} onPage=${number => setPlace({ trail: [...markers, next].slice(0, number + 1) })}>
        ${unversioned ? 'Older versions are kept only while versioning is enabled in the bucket’s settings.' : plural(rows.length, 'version')}
        ${(more || markers.length > 1) && ` on page ${markers.length}`}
      <//>`;
  }
  return html`<${Card} flush><${Loaded} result=${page}>${show}<//><//>`;
}
