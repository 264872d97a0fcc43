// One object: its preview, details, tags and versions.
import { html } from '../vendor/preact.js';
import { bytes, command, count, time } from '../lib/format.js';
import { download } from '../lib/links.js';
import { isCached } from '../lib/native.js';
import { bucketHref } from '../lib/route.js';
import { head } from '../lib/s3.js';
import { kindOf, objectSource } from '../lib/source.js';
import { useLoad } from '../lib/state.js';
import { Button, Card, Command, Facts, Name, Page, Tabs } from '../parts/basics.js';
import { open, toastError } from '../parts/dialog.js';
import { crumbsOf, Delete, folderOf, Share, useCloud } from '../parts/objects.js';
import { Loaded } from '../parts/states.js';
import { Transform } from '../previews/etl.js';
import { Preview } from '../previews/preview.js';
import { Tags } from './tags.js';
import { Versions } from './versions.js';

const META = 'x-amz-meta-';

function Details({ bucket, name, object: { headers, size, modified } }) {
  const text = value => value && html`<${Name} text=${value} />`;
  const until = headers['x-amz-object-lock-retain-until-date'];
  const facts = [
    ['Size', size < 1024 ? bytes(size) : `${bytes(size)} (${count(size)} bytes)`],
    ['Modified', time(modified)],
    ['Content type', text(headers['content-type'])],
    ['Content encoding', text(headers['content-encoding'])],
    ['ETag', html`<span class="mono">${headers.etag?.replaceAll('"', '')}</span>`],
    ['Encryption', headers['x-amz-server-side-encryption']],
    ['Locked until', until && `${time(new Date(until))} (${headers['x-amz-object-lock-mode'].toLowerCase()})`],
    ['Legal hold', headers['x-amz-object-lock-legal-hold'] === 'ON' && 'On'],
  ];
  const metadata = Object.entries(headers).filter(([key]) => key.startsWith(META)).map(([key, value]) => [key.slice(META.length), text(value || ' ')]);
  return html`
    <${Card} title="Details"><${Facts} facts=${facts} /><${Command} text=${command('orlop get', `${bucket.uri}/${name}`)} /><//>
    <${Card} title="Metadata">${metadata.length ? html`<${Facts} facts=${metadata} />` : html`<p class="muted">No custom metadata.</p>`}<//>
    ${bucket.provider === 'ais' && html`<${Tags} bucket=${bucket} name=${name} />`}`;
}

export function ObjectView({ bucket, params: { key: name, tab = '' } }) {
  const object = useLoad(signal => head(bucket, name, signal), []);
  const folder = folderOf(name);
  const cloud = useCloud(bucket);
  const cached = useLoad(async signal => (cloud ? isCached(bucket, name, signal) : null), [cloud]).data;
  const tabs = [['', 'Preview'], ...(cloud ? [] : [['versions', 'Versions']]), ['etl', 'Transform']]
    .map(([id, label]) => [label, bucketHref('object', bucket, { key: name, tab: id }), id === tab]);
  const leave = () => location.assign(bucketHref('browse', bucket, { prefix: folder }));
  const actions = object.data && html`
    <${Button} icon="trash" onClick=${() => open(Delete, { bucket, selection: [{ key: name, size: object.data.size }], then: leave })}>Delete<//>
    <${Button} icon="link" onClick=${() => open(Share, { bucket, name })}>Share<//>
    <${Button} kind="primary" icon="download" onClick=${() => download(bucket, name).catch(toastError)}>Download<//>`;
  function content() {
    if (tab === 'versions') return html`<${Versions} bucket=${bucket} name=${name} />`;
    if (!object.data) return html`<${Card}><${Loaded} result=${object} /><//>`;
    const source = objectSource(bucket, name, object.data.size, object.data.headers.etag, object.data.headers['content-encoding']);
    if (tab === 'etl') return html`<${Transform} source=${source} />`;
    const isTable = kindOf(name) === 'table';
    return html`
      <div class=${isTable ? 'stack full-width' : 'with-aside'}>
        <${Card} flush><${Preview} source=${source} /><//>
        <div class=${isTable ? 'card-row' : 'stack'}><${Details} bucket=${bucket} name=${name} object=${object.data} /></div>
      </div>`;
  }
  return html`
    <${Page} title=${name.slice(folder.length) || '(folder marker)'} crumbs=${crumbsOf(bucket, folder)} actions=${actions}
      about=${cloud && `Stored in the cloud bucket ${cloud}${cached ? ', and cached' : cached === false ? ', and not cached when this page was loaded' : ''}`}>
      <${Tabs} label="Object" tabs=${tabs} />
      ${content()}
    <//>`;
}
