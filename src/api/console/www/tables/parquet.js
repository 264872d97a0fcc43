// The pages of a Parquet file. A page never spans row groups, so it costs the footer and at most one row group.
import { compressors, parquetHeader, parquetMetadata, parquetRead, parquetSchema } from '../vendor/hyparquet.js';
import { bytes, sum, visible } from '../lib/format.js';
import { WHOLE_MAX } from '../lib/source.js';
import { annotations } from './arrow.js';
import { Label, Literal, Pairs } from './values.js';

const GROUP_MAX = 256 * 1024 * 1024;
const VALUE_BYTES = 16; // of a value in a list or struct. The library decodes all of those in a row group.
const DIGITS = { MILLIS: 3, MICROS: 6, NANOS: 9 };
const TYPE_NAMES = { UTF8: 'string', BYTE_ARRAY: 'binary', FIXED_LEN_BYTE_ARRAY: 'binary', FLOAT: 'float32', DOUBLE: 'float64', INT96: 'timestamp' };

const bufferOf = data => (data.length === data.buffer.byteLength ? data : data.slice()).buffer;

// A Date has only milliseconds.
function timestamp(ticks, digits) {
  const unit = 10n ** BigInt(digits);
  const fraction = ((BigInt(ticks) % unit) + unit) % unit;
  const seconds = new Date(Number((BigInt(ticks) - fraction) / unit) * 1000).toJSON()?.slice(0, -5).replace('T', ' ');
  return seconds ? seconds + (fraction ? `.${String(fraction).padStart(digits, '0')}` : '') : String(ticks);
}

// Such as "1 h 2 min 3.5 s".
function duration(ticks, digits) {
  const [size, minute] = [ticks < 0 ? -ticks : ticks, 60n * 10n ** BigInt(digits)];
  const minutes = size / minute;
  const seconds = decimal(size % minute, digits).text.replace(/(\.\d*[1-9])0*$|\.0*$/, '$1');
  const parts = [[minutes / 1440n, 'd'], [(minutes / 60n) % 24n, 'h'], [minutes % 60n, 'min'], [seconds, 's']];
  return (ticks < 0 ? '-' : '') + (parts.filter(([n]) => Number(n)).flat().join(' ') || '0 s');
}

// Hugging Face stores -1 for a sample without a label.
function labelled(value, labels) {
  if (Array.isArray(value)) return value.map(each => labelled(each, labels));
  return typeof labels[value] === 'string' ? new Label(`${labels[value]} (${value})`, value) : value;
}

function decimal(stored, scale) {
  const n = stored instanceof Uint8Array ? BigInt.asIntN(8 * stored.length, stored.reduce((all, byte) => all * 256n + BigInt(byte), 0n)) : BigInt(stored);
  const digits = String(n < 0 ? -n : n).padStart(scale + 1, '0');
  return new Literal((n < 0 ? '-' : '') + (scale ? `${digits.slice(0, -scale)}.${digits.slice(-scale)}` : digits));
}

const parsers = {
  timestampFromMilliseconds: ticks => timestamp(ticks, 3),
  timestampFromMicroseconds: ticks => timestamp(ticks, 6),
  timestampFromNanoseconds: ticks => timestamp(ticks, 9),
  dateFromDays: days => timestamp(days * 86400, 0).split(' ')[0],
  jsonFromBytes: data => data && new TextDecoder().decode(data),
};

function typeOf({ type, converted_type: converted, logical_type: logical, repetition_type: repetition }) {
  if (repetition === 'REPEATED') return 'list';
  if (logical?.type === 'INTEGER') return `${logical.isSigned ? '' : 'u'}int${logical.bitWidth}`;
  const name = logical?.type ?? converted ?? type ?? 'struct';
  return TYPE_NAMES[name] ?? name.toLowerCase();
}

const unlessNull = convert => convert && (value => (value === null || value === undefined ? value : convert(value)));
const forEach = convert => convert && (list => list.map(unlessNull(convert)));
const isRepeated = node => node?.element.repetition_type === 'REPEATED';

// Returns a function that corrects one value of this node of the schema, or undefined if the library's values are exact.
// The library would round decimals and merge the keys of maps, so those types are removed from the schema.
function valueConverter({ element, children }) {
  const { converted_type: converted, logical_type: logical, scale = 0 } = element;
  const inner = children.length === 1 && isRepeated(children[0]) ? children[0] : undefined;
  if (logical?.type === 'TIME') return ticks => timestamp(ticks, DIGITS[logical.unit]).slice(11);
  if (converted === 'DECIMAL') {
    element.converted_type = element.logical_type = undefined;
    return stored => decimal(stored, scale);
  }
  if (converted === 'LIST' && inner?.children.length <= 1) return forEach(inner.children.length ? fieldConverter(inner.children[0]) : valueConverter(inner));
  if (logical?.type === 'VARIANT') return undefined;
  const fields = children.map(child => [child.element.name, unlessNull(fieldConverter(child))]).filter(([, convert]) => convert);
  const struct = value => ({ ...value, ...Object.fromEntries(fields.map(([name, convert]) => [name, convert(value[name])])) });
  if (converted !== 'MAP' || inner?.children.length !== 2) return fields.length ? struct : undefined;
  element.converted_type = element.logical_type = undefined;
  return value => new Pairs(struct(value)[inner.element.name].map(pair => inner.children.map(child => pair[child.element.name])));
}

const fieldConverter = node => (isRepeated(node) ? forEach(valueConverter(node)) : valueConverter(node));

function columnOf(node, title, { labels, digits }) {
  const column = { name: node.element.name, title, type: typeOf(node.element) };
  if (labels) return { ...column, type: column.type === 'list' ? 'class labels' : 'class label', convert: value => labelled(value, labels) };
  if (column.type === 'int64' && digits !== undefined) return { ...column, type: 'duration', convert: ticks => duration(ticks, digits) };
  return { ...column, convert: fieldConverter(node) };
}

const leafCount = node => (node.children.length ? sum(node.children, leafCount) : 1);

// The library finds columns by their names, so a repeated name gets a suffix. Chunks are in the order of the schema's leaves.
function renameRepeated(nodes, groups) {
  const taken = new Set();
  let leaf = 0;
  for (const node of nodes) {
    const [{ element }, leaves] = [node, leafCount(node)];
    while (taken.has(element.name)) {
      element.name += '′';
      for (const chunk of groups.flatMap(group => group.columns.slice(leaf, leaf + leaves))) chunk.meta_data.path_in_schema[0] = element.name;
    }
    taken.add(element.name);
    leaf += leaves;
  }
}

async function readFooter(source, signal) {
  const end = await source.read(Math.max(source.size - 8, 0), 8, signal);
  const length = new TextDecoder().decode(end.subarray(4)) === 'PAR1' ? new DataView(bufferOf(end)).getUint32(0, true) : Infinity;
  if (length + 12 > source.size) throw new Error('it is truncated, encrypted, or in another format');
  if (length > WHOLE_MAX) throw new Error(`its footer has ${bytes(length)}, and a preview reads up to ${bytes(WHOLE_MAX)}`);
  const footer = await source.read(source.size - 8 - length, length, signal);
  const metadata = parquetMetadata(await new Blob([footer, end]).arrayBuffer());
  const annotated = annotations(metadata.key_value_metadata);
  const nodes = parquetSchema(metadata).children;
  const titles = nodes.map(node => node.element.name);
  renameRepeated(nodes, metadata.row_groups);
  return { metadata, columns: nodes.map((node, i) => columnOf(node, titles[i], annotated(titles[i], i))) };
}

// The row group of a page, and the numbers of the page's rows in the file.
function locate(groups, number, pageRows) {
  let [start, left] = [0, number];
  for (const group of groups) {
    const rows = Number(group.num_rows);
    if (left * pageRows < rows) return { group, rowStart: start + left * pageRows, rowEnd: start + Math.min((left + 1) * pageRows, rows) };
    left -= Math.ceil(rows / pageRows);
    start += rows;
  }
  return { rowStart: start, rowEnd: start };
}

// The names of the largest columns, without which the others fit the limit.
function tooLarge(group, columns) {
  const costs = new Map(columns.map(({ name }) => [name, 0]));
  for (const { meta_data: chunk } of group.columns) {
    const [name, ...within] = chunk.path_in_schema;
    const sizes = [chunk.total_compressed_size, chunk.total_uncompressed_size, within.length && VALUE_BYTES * Number(chunk.num_values)];
    if (costs.has(name)) costs.set(name, costs.get(name) + Math.max(...sizes.map(Number)));
  }
  const rest = [...costs].sort((a, b) => a[1] - b[1]);
  const names = [];
  while (sum(rest, ([, cost]) => cost) > GROUP_MAX) names.push(rest.pop()[0]);
  return names;
}

// Returns `buffer`, which has the file's bytes from `start` on. The library loops for ever if a page's header lacks a size.
function withCheckedPages(buffer, start, group) {
  for (const { meta_data: chunk } of group.columns) {
    const [at, length] = [Number(chunk.dictionary_page_offset || chunk.data_page_offset) - start, Number(chunk.total_compressed_size)];
    if (at < 0 || at >= buffer.byteLength) continue;
    const reader = { view: new DataView(buffer, at, length), offset: 0 };
    for (let left = Number(chunk.num_values); left !== 0 && reader.offset < length - 1; ) {
      const header = parquetHeader(reader);
      const v2 = header.data_page_header_v2;
      left -= (header.data_page_header ?? v2)?.num_values ?? 0;
      const numbers = [header.compressed_page_size, header.uncompressed_page_size, left];
      if (v2) numbers.push(v2.definition_levels_byte_length, v2.repetition_levels_byte_length, v2.num_values - v2.num_nulls);
      if (!numbers.every(n => Number.isInteger(n) && n >= 0)) throw new Error(`a page of the column ${visible(chunk.path_in_schema[0])} is damaged`);
      reader.offset += header.compressed_page_size;
    }
  }
  return buffer;
}

// Like open() of text.js. A page also has `width`, the number of the file's columns.
export function open(source, pageRows, mostColumns) {
  let footer;
  let cache = {};
  async function page(number, signal) {
    footer ??= await readFooter(source, signal);
    const { metadata } = footer;
    const { group, rowStart, rowEnd } = locate(metadata.row_groups, number, pageRows);
    const wanted = footer.columns.slice(0, mostColumns);
    const omitted = group ? tooLarge(group, wanted) : [];
    const shown = wanted.filter(({ name }) => !omitted.includes(name));
    const columns = shown.map(({ name }) => name);
    if (cache.group !== group) cache = { group, ranges: {} };
    const { ranges } = cache;
    async function slice(start, end) {
      ranges[[start, end]] ??= withCheckedPages(bufferOf(await source.read(start, end - start, signal)), start, group);
      return ranges[[start, end]];
    }
    const rows = [];
    const converted = row => row.map((value, i) => (value === null || value === undefined ? null : shown[i].convert?.(value) ?? value));
    const onComplete = stored => rows.push(...stored.map(converted));
    if (group && columns.length) {
      await parquetRead({ file: { byteLength: source.size, slice }, metadata, columns, rowStart, rowEnd, compressors, parsers, utf8: false, onComplete });
    }
    const note = `A preview reads up to ${bytes(GROUP_MAX)} of a row group, so it leaves out: ${visible(omitted.join(', '))}. Write the file with smaller row groups.`;
    const total = sum(metadata.row_groups, each => Number(each.num_rows));
    const [titles, types] = [shown.map(({ title }) => title), shown.map(({ type }) => type)];
    return { columns: titles, types, rows, notes: omitted.length ? [note] : [], first: rowStart, more: rowEnd < total, total, width: footer.columns.length };
  }
  return (number, signal) => page(number, signal).catch(error => {
    throw error.status === undefined ? new Error(`This Parquet file cannot be shown: ${error.message}.`) : error;
  });
}
