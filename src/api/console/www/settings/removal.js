// Deleting a bucket.
import { html } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { bytes, command, plural } from '../lib/format.js';
import { act, get, summarize } from '../lib/native.js';
import { go } from '../lib/route.js';
import { call } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Button, Card, Notice } from '../parts/basics.js';
import { Action, open } from '../parts/dialog.js';

function DeleteBucket({ bucket, props }) {
  const size = useLoad(async signal => (await summarize(bucket, signal)).get(bucket.uri), [], { once: true }).data;
  const kept = useLoad(() => get('cluster', { what: 'cluster_config' }), [], { once: true }).data?.space.keep_removed ?? '0s';
  const objects = size ? `${plural(size.objects, 'object')} (${bytes(size.bytes)})` : 'all its objects';
  return html`
    <${Action} title="Delete the bucket" submit="Delete bucket" danger confirm=${bucket.name} done="Bucket deleted" then=${() => go('buckets')}
      run=${() => act('DELETE', bucket.path, 'destroy-bck')} command=${() => command('orlop bucket rm', bucket.uri, '--force')}>
      <${Notice} tone="warn">
        This deletes <strong>${bucket.name}</strong> with ${objects}${props.versions && ' and all older versions'}.
        ${kept === '0s' ? ' It cannot be undone.' : ` “orlop bucket restore” can bring it back for up to ${kept}.`}
      <//>
    <//>`;
}

// Only S3 deletes a bucket with Object Lock.
const DeleteLocked = ({ bucket }) => html`
  <${Action} title="Delete the bucket" submit="Delete bucket" danger confirm=${bucket.name} done="Bucket deleted" then=${() => go('buckets')}
    run=${() => call('DELETE', bucket)} command=${() => commands.deleteLocked(bucket)}>
    <${Notice} tone="warn">This bucket has Object Lock, so it can be deleted only when it has no objects and no versions. Its settings are lost.<//>
  <//>`;

export function Removal({ bucket, props }) {
  const button = html`<${Button} kind="danger" onClick=${() => open(props.object_lock ? DeleteLocked : DeleteBucket, { bucket, props })}>Delete bucket…<//>`;
  return html`<${Card} title="Delete this bucket" about="Deletes all its objects, versions and settings." flush actions=${button} />`;
}
