// The summary of a frozen data set, from its header and its first names (docs/format/frozen-set.md).
import { html } from '../vendor/preact.js';
import { bytes, command, count, sum } from '../lib/format.js';
import { findFrozen } from '../lib/frozen-file.js';
import { bucketOfUri } from '../lib/native.js';
import { bucketHref, route } from '../lib/route.js';
import { kindOf, WHOLE_MAX } from '../lib/source.js';
import { useLoad } from '../lib/state.js';
import { Command, Facts, Name, Notice, Table } from '../parts/basics.js';
import { Loaded } from '../parts/states.js';
import { isTemplate } from '../tables/templates.js';
import { Cell } from './cell.js';
import { Rows } from './rows.js';
import { Text } from './text.js';

const START = 24;
const LAST_FORMAT = 8;
const LISTED = 20;
const RANGE = /\0\0(\d+)\0(\d+)$/;
const DAMAGED = 'This frozen data set is damaged or truncated.';

const decode = data => new TextDecoder().decode(data);
const columnsOf = ({ columns = [], aliases = {} }) => columns.flatMap(name => (Object.hasOwn(aliases, name) ? (aliases[name] ?? []) : name));

async function parse(source, signal) {
  async function read(at, length) {
    if (!(length >= 0 && at + length <= source.size)) throw new Error(DAMAGED);
    if (length > WHOLE_MAX) throw new Error('This is too large for a preview. Use: python -m orlop show');
    return (await source.read(at, length, signal)).slice();
  }
  // The first of `n` names, whose offsets are stored at `offsets` and count from `at`.
  async function names(offsets, n, at) {
    const starts = Array.from(new BigUint64Array((await read(offsets, 8 * (Math.min(n, LISTED) + 1))).buffer), Number);
    const data = await read(at + starts[0], starts.at(-1) - starts[0]);
    return starts.slice(1).map((end, i) => decode(data.subarray(starts[i] - starts[0], end - starts[0])));
  }
  const start = await read(0, Math.min(START, source.size));
  if (start.length < START || decode(start.subarray(0, 8)) !== 'ORLOPSET') throw new Error('This is not a frozen data set.');
  const fields = new DataView(start.buffer);
  const [format, length] = [fields.getUint32(8, true), fields.getUint32(12, true)];
  if (format > LAST_FORMAT) throw new Error(`This frozen data set has format ${format}, which requires a newer version of Orlop.`);
  const header = JSON.parse(decode(await read(START, length)));
  const { unit, samples, pins, prefix, shards, root } = header;
  const tables = START + length + 8 * (header.signatures ?? 0) + (header.history ?? 0);
  const files = shards ? [] : header.files.map((file, i) => ({ s3_etag: header.s3_etag?.[i], ...file, name: (root ?? '') + file.name }));
  const stored = shards ?? header.files.map(file => file.name);
  const lists = [{ title: shards ? 'Shards as they are now' : 'Files', total: stored.length, names: stored.slice(0, LISTED).map(String), links: shards ? 'current' : 'frozen' }];
  if (unit === 'objects') {
    const first = await names(tables, samples, tables + 8 * (2 * samples + 1));
    lists.push({ title: 'Objects as they are now', total: samples, names: first.map(name => prefix + name), media: true });
  } else if (pins) {
    const at = tables + 8 * (4 * pins.present + 3 * pins.missing + 1);
    lists.push({ title: 'Missing when frozen', total: pins.missing, names: await names(tables + 8 * pins.present, pins.missing, at) });
    lists.push({ title: 'Pinned objects as they are now', total: pins.present, names: await names(tables, pins.present, at), media: true });
  }
  const facts = [
    ['Unit', unit],
    [unit === 'tokens' ? 'Tokens' : 'Samples', count(samples)],
    [root === undefined ? 'Frozen in' : 'Copied to', header.bucket + (root ? `/${root}` : '')],
    ['Size of the files', files.length && bytes(sum(files, file => file.size))],
    ['Columns', [...new Set(files.flatMap(columnsOf))].join(', ')],
    ['Objects named by', pins && (pins.objects ? Object.entries(pins.objects).map(pair => pair.join(': ')).join(', ') : 'a function')],
    ['Rows without a name', pins?.unnamed_rows && count(pins.unnamed_rows)],
    ['Digest', fields.getBigUint64(16, true).toString(16).padStart(16, '0')],
  ];
  // A copy has its objects below its root, where the templates of its table would not find them.
  const templates = root === undefined ? Object.entries(pins?.objects ?? {}).filter(([, form]) => isTemplate(form)) : [];
  const copied = list => ({ ...list, names: list.names.map(name => root + (pins ? name.replace('://', '/') : name)) });
  return { bucket: bucketOfUri(header.bucket), facts, files, templates, lists: lists.filter(list => list.total).map(list => (root === undefined ? list : copied(list))) };
}

export const load = (source, signal) => parse(source, signal).catch(error => {
  throw [SyntaxError, TypeError, RangeError].some(kind => error instanceof kind) ? new Error(DAMAGED) : error;
});

// One file of the data set, as training reads it.
function File({ bucket, file, templates }) {
  const found = useLoad(signal => findFrozen(bucket, file.name, file, signal), [file], { once: true });
  function show({ source, change }) {
    const happened = `This file was ${change} after the data set was frozen.`;
    if (!source) return html`<${Notice} tone="warn">${happened} The console finds no version with the frozen data. The command above tells whether training can read it.<//>`;
    const kind = kindOf(file.name);
    return html`
      ${change && html`<${Notice}>${happened} This is the frozen version, which training reads.<//>`}
      ${kind === 'table'
        ? html`<${Rows} source=${source} frozen=${{ bucket, key: file.name, file, templates }} />`
        : html`<${Text} source=${source} kind=${kind} />`}`;
  }
  return html`<${Loaded} result=${found}>${show}<//>`;
}

function List({ source, bucket, title, total, names, links, media }) {
  function cell(name) {
    const target = links === 'current' ? [bucket, { key: name }] : links && source.bucket && [source.bucket, { key: source.key, file: name }];
    if (bucket && target) return html`<a href=${bucketHref('object', ...target)}><${Name} text=${name} /></a>`;
    if (media && !name.includes('\0')) return html`<${Cell} value=${name} table=${{ bucket, key: '' }} column=${title} />`;
    return html`<${Name} text=${name.replace(RANGE, (_, at, length) => `[${at}:${Number(at) + Number(length)}]`).replace('\0', '/')} />`;
  }
  const heading = `${title}: ${count(total)}${total > names.length ? `, the first ${names.length} shown` : ''}`;
  return html`<div class="sheet rows"><${Table} label=${title} columns=${[{ title: heading, cell }]} rows=${names} /></div>`;
}

export function Frozen({ source }) {
  const result = useLoad(signal => load(source, signal), [source.id], { once: true });
  const { file: chosen } = route.use().params;
  const file = result.data?.bucket && result.data.files.find(one => one.name === chosen);
  const show = ({ bucket, facts, lists, templates }) => html`
    <div class="card-body">
      <${Facts} facts=${facts.map(([name, value]) => [name, value && html`<${Name} text=${String(value)} />`])} />
      ${source.bucket && html`<${Command} text=${command('python -m orlop check', `${source.bucket.uri}/${source.key}`)} />`}
    </div>
    ${file
      ? html`
        <div class="toolbar"><strong><${Name} text="${file.name} as it was frozen" /></strong><a href=${bucketHref('object', source.bucket, { key: source.key })}>All files</a></div>
        <${File} ...${{ bucket, file, templates }} />`
      : lists.map(list => html`<${List} source=${source} bucket=${bucket} ...${list} />`)}`;
  return html`<${Loaded} result=${result}>${show}<//>`;
}
