// One folder of a bucket. Unless it is sorted or searched, it reads one page of the listing, however large the bucket is.
import { html, useEffect, useLayoutEffect, useRef, useState } from '../vendor/preact.js';
import { bytes, count, plural, time, visible } from '../lib/format.js';
import { download } from '../lib/links.js';
import { loadPage, scan, SCAN_MAX } from '../lib/listing.js';
import { ANY_NAME, get } from '../lib/native.js';
import { setPlace, usePlace } from '../lib/place.js';
import { bucketHref } from '../lib/route.js';
import { session } from '../lib/session.js';
import { kindOf, objectSource } from '../lib/source.js';
import { useLoad } from '../lib/state.js';
import { droppedFiles, upload, uploading } from '../lib/upload.js';
import { Badge, Button, BY_NAME, Card, Name, Notice, Page, Pager, Search, sorted, Table } from '../parts/basics.js';
import { open, toast, toastError } from '../parts/dialog.js';
import { DownloadZip, NewFolder } from '../parts/folders.js';
import { Icon } from '../parts/icon.js';
import { crumbsOf, Delete, folderOf, Share, useCloud } from '../parts/objects.js';
import { OwnFolders, ownFolders } from '../parts/own-folders.js';
import { Empty, Loaded } from '../parts/states.js';
import { Thumbnail } from '../previews/media.js';

const PAGE = 100;
const iconOf = entry => (entry.folder ? 'folder' : kindOf(entry.key));

// Another search or order starts on the first page.
const restart = changes => setPlace({ ...changes, page: 0, tokens: [] });

// A switch applies to all folders of a bucket. A history entry with page tokens keeps its own value, which those tokens require.
const isOn = (bucket, name) => sessionStorage.getItem(`${name} in ${bucket.uri}`) === 'true';

function setSwitch(bucket, name, on) {
  sessionStorage.setItem(`${name} in ${bucket.uri}`, on);
  restart({ [name]: on });
}

// A search for "team-a/x" goes on inside team-a/, which may be all that the user can list.
function searchAnywhere(bucket, prefix, search) {
  const folder = folderOf(search);
  if (folder) location.hash = bucketHref('browse', bucket, { prefix: prefix + folder });
  restart({ anywhere: true, search: search.slice(folder.length) });
}

// Only a hint: conditions in policies can decide otherwise for the real request.
async function isReadOnly(bucket, prefix) {
  const { admin, user } = session.value.me;
  return !admin && !(await get('orlop/can', { user, access: 'PUT', bucket: bucket.name, provider: bucket.provider, object: prefix + ANY_NAME })).s3.allowed;
}

function UploadButton({ folders, onFiles, ...button }) {
  const input = useRef();
  function onChange() {
    onFiles([...input.current.files].map(file => ({ path: file.webkitRelativePath || file.name, file })));
    input.current.value = '';
  }
  return html`
    <input ref=${input} type="file" hidden multiple webkitdirectory=${folders} onChange=${onChange} />
    <${Button} ...${button} onClick=${() => input.current.click()} />`;
}

// Whether files are being dragged over the window.
function useDrop(onFiles, folder) {
  const [over, setOver] = useState(false);
  useEffect(() => {
    const control = new AbortController();
    const on = (type, handle) => addEventListener(type, event => {
      if (!event.dataTransfer.types.includes('Files')) return;
      event.preventDefault();
      handle(event);
    }, { signal: control.signal });
    on('dragover', () => setOver(true));
    on('dragleave', event => event.relatedTarget || setOver(false));
    on('drop', event => {
      setOver(false);
      droppedFiles(event.dataTransfer).then(onFiles, toastError);
    });
    return () => control.abort();
  }, [folder]);
  return over;
}

const cacheMark = ({ cached }) => (cached ? html`<${Badge} tone="good">Cached<//>` : cached === false && html`<span class="muted">Not cached</span>`);

function Rows({ bucket, prefix, cache, order, entries, linkOf, nameOf, selected, setSelected }) {
  const deletable = entries.filter(entry => !entry.deleted).map(entry => entry.key);
  const toggle = key => setSelected(selected.includes(key) ? selected.filter(other => other !== key) : [...selected, key]);
  const isAll = selected.length > 0 && deletable.every(key => selected.includes(key));
  const actions = entry => html`
    ${entry.folder && html`
      <${Button} kind="quiet" icon="download" label="Download ${visible(nameOf(entry))}" onClick=${() => open(DownloadZip, { bucket, prefix, selection: [entry] })} />`}
    ${!entry.folder && html`
      <${Button} kind="quiet" icon="download" label="Download ${visible(nameOf(entry))}" onClick=${() => download(bucket, entry.key).catch(toastError)} />
      <${Button} kind="quiet" icon="link" label="Share ${visible(nameOf(entry))}" onClick=${() => open(Share, { bucket, name: entry.key })} />`}
    <${Button} kind="quiet" icon="trash" label="Delete ${visible(nameOf(entry))}" onClick=${() => open(Delete, { bucket, selection: [entry] })} />`;
  const columns = [
    {
      title: html`<input type="checkbox" aria-label="Select all" checked=${isAll} onChange=${() => setSelected(isAll ? [] : deletable)} /><span class="hidden">Selected</span>`,
      class: 'select',
      cell: entry => !entry.deleted && html`
        <input type="checkbox" aria-label="Select ${visible(nameOf(entry))}" checked=${selected.includes(entry.key)} onChange=${() => toggle(entry.key)} />`,
    },
    { title: 'Name', sort: 'key', cell: entry => html`<a class="entry" href=${linkOf(entry)}><${Icon} name=${iconOf(entry)} /><${Name} text=${nameOf(entry)} /></a>` },
    ...(cache ? [{ title: 'Cache', class: 'nowrap', cell: cacheMark }] : []),
    { title: 'Size', sort: 'size', class: 'number', cell: entry => (entry.deleted ? html`<${Badge} tone="warn">Deleted<//>` : !entry.folder && bytes(entry.size)) },
    { title: 'Modified', sort: 'modified', class: 'optional nowrap muted', cell: entry => entry.modified && time(entry.modified) },
    { title: 'Actions', class: 'optional bare actions', cell: entry => !entry.deleted && actions(entry) },
  ];
  return html`<${Table} label="Objects" columns=${columns} rows=${entries} rowKey=${entry => `${entry.folder}${entry.key}`}
    order=${order} onOrder=${next => restart({ order: next })} />`;
}

const Grid = ({ bucket, entries, linkOf, nameOf }) => html`
  <ul class="grid">
    ${entries.map(entry => html`
      <li key=${entry.key}>
        <a href=${linkOf(entry)}>
          <${Thumbnail} icon=${iconOf(entry)} source=${!entry.folder && !entry.deleted && objectSource(bucket, entry.key, entry.size, entry.modified)} />
          <${Name} text=${nameOf(entry)} />
          <small>${entry.deleted ? 'Deleted' : entry.folder ? 'Folder' : bytes(entry.size)}${entry.cached && ' · Cached'}</small>
        </a>
      </li>`)}
  </ul>`;

// A result of useLoad() for the page on screen. The previous page stays while the next one loads, so the focus stays too.
function useEntries({ bucket, prefix, search, deep, withDeleted, cache }, report) {
  const { order = BY_NAME, page = 0, tokens = [] } = usePlace();
  const whole = deep || order.by !== BY_NAME.by || order.down;
  const options = { withDeleted, cache, ...deep ? { prefix } : { prefix: prefix + search, delimiter: '/' } };
  const load = async signal => (whole
    ? { ...await scan(bucket, { ...options, signal }, report).finally(() => report(0)), whole }
    : { ...await loadPage(bucket, { ...options, token: tokens[page - 1], count: PAGE, signal }), page });
  const result = useLoad(load, [options], { every: uploading.use() && !whole ? 3 : undefined, when: whole || page });
  if (!result.data) return result;
  const isShown = ({ key, size, deleted }) => (key !== folderOf(options.prefix) || size > 0 || deleted) && (!deep || key.slice(prefix.length).toLowerCase().includes(search.toLowerCase()));
  const { next, partial } = result.data;
  const entries = result.data.entries.filter(isShown);
  if (!result.data.whole) {
    const turn = number => setPlace({ withDeleted, onlyCached: cache === 'only', page: number, tokens: [...tokens.slice(0, result.data.page), next] });
    return { ...result, data: { entries, order: BY_NAME, page: result.data.page, more: Boolean(next), turn } };
  }
  const all = sorted(sorted(entries, order), { by: 'folder', down: true });
  const turn = number => setPlace({ page: number });
  return { ...result, data: { entries: all.slice(page * PAGE, (page + 1) * PAGE), order, page, more: all.length > (page + 1) * PAGE, turn, partial } };
}

function Listing(props) {
  const { bucket, prefix, search, deep, grid, cache } = props;
  const [selected, setSelected] = useState([]);
  const [scanned, setScanned] = useState(0);
  const result = useEntries(props, setScanned);
  useLayoutEffect(() => setSelected([]), [search, deep, cache, result.data?.page]);
  const nameOf = entry => entry.key.slice(prefix.length) || '(folder marker)';
  const linkOf = entry => (entry.folder
    ? bucketHref('browse', bucket, { prefix: entry.key })
    : bucketHref('object', bucket, { key: entry.key, tab: entry.deleted && 'versions' }));
  function show({ entries, order, page, more, turn }) {
    if (!entries.length && !more && page === 0) {
      if (cache === 'only' && !search) return html`<${Empty} icon="search" title="Nothing is cached here" />`;
      const wider = !deep && html`<${Button} onClick=${() => searchAnywhere(bucket, prefix, search)}>Search within names and subfolders<//>`;
      return search
        ? html`<${Empty} icon="search" title="No matches" action=${wider}>No name ${deep ? 'that was searched contains' : 'in this folder begins with'} “${search}”.<//>`
        : html`<${Empty} icon="upload" title="Nothing here yet">Drop files or folders here to upload them.<//>`;
    }
    function turnAndScroll(number) {
      if (selected.length) toast('The selection was cleared, because it covers only one page', 'info');
      turn(number);
      scrollTo(0, 0);
    }
    const selection = entries.filter(entry => selected.includes(entry.key));
    return html`
      ${selection.length > 0 && html`
        <div class="selection">
          ${selection.length} selected
          <${Button} icon="download" onClick=${() => open(DownloadZip, { bucket, prefix, selection })}>Download selected<//>
          <${Button} icon="trash" onClick=${() => open(Delete, { bucket, selection, then: () => setSelected([]) })}>Delete selected<//>
        </div>`}
      <${grid ? Grid : Rows} ...${{ bucket, prefix, cache, order, entries, linkOf, nameOf, selected, setSelected }} />
      <${Pager} page=${page} more=${more} onPage=${turnAndScroll}>
        ${plural(entries.length, 'item')}${(more || page > 0) && ` on page ${page + 1}`}
      <//>`;
  }
  const folders = result.error?.forbidden && !deep ? ownFolders(bucket, prefix + search) : [];
  if (folders.length) return html`<${OwnFolders} ...${{ bucket, folders }} />`;
  const hint = `You may not list this. If you have access to a prefix, ${deep ? 'turn off Search subfolders and ' : ''}type it into the search field, for example team-a/ or ${visible(session.value.me?.user || 'home')}/.`;
  return html`
    ${scanned > 0 && html`<p class="card-body muted" role="status">Reading the folder: ${count(scanned)} names…</p>`}
    ${result.data?.partial && html`
      <${Notice} tone="warn">Only the first ${count(SCAN_MAX)} names were ${deep ? 'searched' : 'sorted'}. Open a smaller folder, or use “orlop find”.<//>`}
    <${Loaded} result=${result} hint=${hint}>${show}<//>`;
}

export function Browse({ bucket, params }) {
  const prefix = folderOf(params.prefix ?? '');
  const { search = (params.prefix ?? '').slice(prefix.length), anywhere = false, ...switches } = usePlace();
  const { withDeleted = isOn(bucket, 'withDeleted'), onlyCached = isOn(bucket, 'onlyCached') } = switches;
  const cloud = useCloud(bucket);
  const cache = cloud && (onlyCached ? 'only' : 'marked');
  const [grid, setGrid] = useState(localStorage.getItem('layout') === 'grid');
  const shown = anywhere ? prefix : folderOf(prefix + search); // a search for "team-a/" shows that folder
  const readOnly = useLoad(() => isReadOnly(bucket, shown), [shown]).data;
  const onFiles = files => upload(bucket, shown, files);
  const dragging = useDrop(onFiles, shown);
  const crumbs = crumbsOf(bucket, prefix);
  const layout = name => () => {
    localStorage.setItem('layout', name);
    setGrid(name === 'grid');
  };
  const actions = html`
    ${readOnly && html`<${Badge}>No write access<//>`}
    <a class="button" href=${bucketHref('settings', bucket)}><${Icon} name="settings" />Settings</a>
    <${Button} icon="download" onClick=${() => open(DownloadZip, { bucket, prefix: shown, selection: [{ key: shown, folder: true }] })}>Download folder<//>
    <${Button} icon="plus" onClick=${() => open(NewFolder, { bucket, prefix: shown })}>New folder<//>
    <${UploadButton} folders icon="folder" onFiles=${onFiles}>Upload folder<//>
    <${UploadButton} kind=${readOnly ? '' : 'primary'} icon="upload" onFiles=${onFiles}>Upload files<//>`;
  return html`
    <${Page} title=${crumbs.at(-1)[0]} crumbs=${crumbs.slice(0, -1)} actions=${actions} about=${cloud && `Stored in the cloud bucket ${cloud}`}>
      ${bucket.system && html`<${Notice} tone="warn">This is a system bucket. Orlop manages its objects itself; do not change them.<//>`}
      <${Card} flush>
        <div class="toolbar">
          <${Search} label=${anywhere ? 'Search for any part of a name' : 'Search by prefix'} value=${search} onSearch=${text => restart({ search: text })} />
          <${Button} icon="folder" aria-pressed=${anywhere}
            onClick=${() => (anywhere ? restart({ anywhere: false }) : searchAnywhere(bucket, prefix, search))}>Search subfolders<//>
          ${cloud
            ? html`<${Button} icon="check" aria-pressed=${onlyCached} onClick=${() => setSwitch(bucket, 'onlyCached', !onlyCached)}>Cached only<//>`
            : html`<${Button} icon="history" aria-pressed=${withDeleted} onClick=${() => setSwitch(bucket, 'withDeleted', !withDeleted)}>Show deleted<//>`}
          <div class="segments">
            <${Button} icon="list" label="Show as a list" aria-pressed=${!grid} onClick=${layout('list')} />
            <${Button} icon="grid" label="Show as a grid" aria-pressed=${grid} onClick=${layout('grid')} />
          </div>
        </div>
        <${Listing} deep=${anywhere && search !== ''} ...${{ bucket, prefix, search, withDeleted, cache, grid }} />
      <//>
      ${dragging && html`<div class="drop"><${Icon} name="upload" /><p>Drop to upload to <${Name} text="${bucket.name}/${shown}" /></p></div>`}
    <//>`;
}
