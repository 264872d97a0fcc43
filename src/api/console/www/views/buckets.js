// The list of buckets.
import { html, useState } from '../vendor/preact.js';
import { loadHealth } from '../lib/cluster.js';
import { bytes, command, count, fromNanoseconds, plural, time } from '../lib/format.js';
import { act, bucketOf, bucketOfUri, cloudOf, get, listBuckets, summarize } from '../lib/native.js';
import { setPlace, usePlace } from '../lib/place.js';
import { redundancyLabel } from '../lib/redundancy.js';
import { bucketHref } from '../lib/route.js';
import { findByName } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Badge, Button, BY_NAME, Card, Notice, Page, Pager, Search, sorted, Table } from '../parts/basics.js';
import { Action, open } from '../parts/dialog.js';
import { Field, Form } from '../parts/form.js';
import { HealthBadge, objectCount } from '../parts/health.js';
import { Icon } from '../parts/icon.js';
import { Empty, Loaded } from '../parts/states.js';
import { RedundancyField } from '../settings/redundancy.js';

const PAGE = 100;
// Counting reads every metadata record, so larger clusters count only on request.
const COUNTED_UNASKED = 1_000_000;

export function BucketLink({ bucket }) {
  const text = html`<${Icon} name="bucket" /><span class="name">${bucket.provider === 'ais' && bucket.global ? bucket.name : bucket.uri}</span>
    ${bucket.system && html`<${Badge}>System<//>`}`;
  if (bucket.browsable) return html`<a class="entry" href=${bucketHref('browse', bucket)}>${text}</a>`;
  return html`<span class="entry" title="S3 cannot address this bucket. Use the orlop command.">${text}</span>`;
}

// The cluster counts only what it stores, which for a cloud bucket is the cache.
export const total = (bucket, text) => (cloudOf(bucket) ? `${text} cached` : text);

// For users who have a policy but no role, and therefore may not see the cluster.
export function OpenByName() {
  const listed = useLoad(() => get('buckets'), []).data ?? [];
  const own = listed.filter(one => !one.namespace?.name && !one.namespace?.uuid).map(one => ({ ...bucketOf(one.name, one.provider), global: true, browsable: true }));
  const columns = [{ title: 'Bucket', cell: bucket => html`<${BucketLink} bucket=${bucket} />` }];
  async function run({ place }) {
    const [, scheme = 's3://', name, prefix] = place.trim().match(/^(\w+:\/\/)?([^/]*)\/?(.*)$/s);
    if (!name) throw new Error('Begin with the name of a bucket.');
    const bucket = scheme === 's3://' ? await findByName(name) : bucketOfUri(scheme + name);
    if (!bucket) throw new Error(`The console cannot open ${scheme}${name}.`);
    location.hash = bucketHref('browse', bucket, { prefix });
  }
  const form = html`<${Form} submit="Open" run=${run}><${Field} label="Bucket or folder" name="place" placeholder="bucket/folder/" required /><//>`;
  return html`
    ${own.length > 0 && html`
      <${Card} title="Your buckets" flush><${Table} label="Your buckets" columns=${columns} rows=${own} rowKey=${bucket => bucket.uri} /><//>`}
    <${Card}>
      <${Empty} icon="bucket" title="Open a bucket by its name" action=${form}>
        You do not have permission to view the cluster and all of its buckets. Any role gives that permission.
      <//>
    <//>`;
}

function CreateBucket() {
  const config = useLoad(() => get('cluster', { what: 'cluster_config' }), [], { once: true });
  const usual = config.data?.redundancy?.erasure_coding || String(config.data?.redundancy?.copies ?? 1);
  const props = ({ redundancy }) => (redundancy && redundancy !== usual ? { redundancy } : undefined);
  return html`
    <${Action} title="Create a bucket" submit="Create" done="Bucket created"
      run=${values => act('POST', bucketOf(values.name).path, 'create-bck', props(values))}
      command=${values => command('orlop bucket create', `ais://${values.name || 'NAME'}`, props(values) && ['-p', `redundancy=${values.redundancy}`])}>
      ${values => html`
        <${Field} label="Name" name="name" required hint="S3 clients expect 3 to 63 lowercase letters, digits, hyphens and dots." />
        ${config.data && html`<${RedundancyField} value=${usual} chosen=${values.redundancy} />`}`}
    <//>`;
}

const features = ({ versions, object_lock: lock, lifecycle }) => html`
  <div class="badges">
    ${[versions === 'enabled' && 'Versions', lock && 'Object Lock', lifecycle && 'Lifecycle'].filter(Boolean).map(text => html`<${Badge}>${text}<//>`)}
  </div>`;

function columnsOf(health, sizes) {
  const counts = bucket => health?.buckets?.find(row => row.bucket === bucket.uri);
  const sized = show => bucket => (sizes?.has(bucket.uri) ? total(bucket, show(sizes.get(bucket.uri))) : '–');
  return [
    { title: 'Name', sort: 'key', cell: bucket => html`<${BucketLink} bucket=${bucket} />` },
    { title: 'Objects', sort: 'objects', class: 'number', cell: sized(size => count(size.objects)) },
    { title: 'Size', sort: 'bytes', class: 'number', cell: sized(size => bytes(size.bytes)) },
    { title: 'Redundancy', class: 'optional', cell: bucket => redundancyLabel(bucket.props, health) },
    ...(health?.buckets ? [{ title: 'Health', class: 'optional', cell: bucket => counts(bucket) && html`<${HealthBadge} counts=${counts(bucket)} empty=${cloudOf(bucket) && 'Nothing cached'} />` }] : []),
    { title: 'Features', class: 'optional', cell: bucket => features(bucket.props) },
    { title: 'Created', sort: 'created', class: 'extra nowrap muted', cell: bucket => time(fromNanoseconds(bucket.props.created)) },
    {
      title: 'Settings',
      class: 'bare actions',
      cell: bucket => bucket.browsable && html`
        <a class="button quiet square" href=${bucketHref('settings', bucket)} aria-label="Settings of ${bucket.name}"><${Icon} name="settings" /></a>`,
    },
  ];
}

export function Buckets() {
  const buckets = useLoad(listBuckets, []);
  const health = useLoad(signal => loadHealth({ signal }), []).data;
  const [asked, setAsked] = useState(false);
  const { filter = '', page = 0, order = BY_NAME } = usePlace();
  const counts = asked || Boolean(health?.objects && objectCount(health.objects) <= COUNTED_UNASKED);
  const sizes = useLoad(async signal => (counts ? summarize(null, signal) : null), [counts]);
  const create = html`<${Button} kind="primary" icon="plus" onClick=${() => open(CreateBucket)}>Create bucket<//>`;
  function table(all) {
    if (!all.length) return html`<${Empty} icon="bucket" title="No buckets yet">Create a bucket, then drop files into it.<//>`;
    const found = all.filter(bucket => bucket.uri.includes(filter))
      .map(bucket => ({ ...bucket, ...sizes.data?.get(bucket.uri), key: bucket.uri, created: Number(bucket.props.created) }));
    const rows = sorted(sorted(found, order), { by: 'system' });
    return html`
      <div class="toolbar">
        <${Search} label="Filter buckets" value=${filter} onSearch=${text => setPlace({ filter: text, page: 0 })} />
        ${!sizes.data && !sizes.error && html`<${Button} onClick=${() => setAsked(true)} disabled=${counts}>${counts ? 'Counting…' : 'Count objects'}<//>`}
      </div>
      <${Table} label="Buckets" columns=${columnsOf(health, sizes.data)} rows=${rows.slice(page * PAGE, (page + 1) * PAGE)} rowKey=${bucket => bucket.uri}
        order=${order} onOrder=${next => setPlace({ order: next, page: 0 })} />
      <${Pager} page=${page} more=${rows.length > (page + 1) * PAGE} onPage=${next => setPlace({ page: next })}>
        ${filter && `${rows.length} of `}${plural(all.length, 'bucket')}
        ${sizes.data && rows.some(row => !sizes.data.has(row.uri)) && ' · A bucket with “–” is not counted: you may list only a part of it, or it is in a namespace.'}
      <//>`;
  }
  return html`
    <${Page} title="Buckets" actions=${create}>
      ${health?.serving === false && html`<${Notice} tone="bad">The cluster is unavailable. This is the last known list of buckets.<//>`}
      ${sizes.error && html`<${Notice} tone="warn">The objects could not be counted: ${sizes.error.message}<//>`}
      ${buckets.error?.forbidden ? html`<${OpenByName} />` : html`<${Card} flush><${Loaded} result=${buckets}>${table}<//><//>`}
    <//>`;
}
