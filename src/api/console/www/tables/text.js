// The pages of a table that is text. A row has no known offset, so this reads and parses a growing beginning of the file.
import { bytes } from '../lib/format.js';
import { WHOLE_MAX } from '../lib/source.js';
import { csvTable, frozenCsvTable } from './csv.js';
import { jsonLinesTable } from './json-lines.js';

const FIRST_READ = 1024 * 1024;
const PIECE = 4096; // of compressed data, which bounds the output of one step

const joined = async pieces => new Uint8Array(await new Blob(pieces).arrayBuffer());

async function* gunzip(data, complete) {
  let at = 0;
  function pull(controller) {
    if (at < data.length) controller.enqueue(data.subarray(at, at + PIECE));
    else controller.close();
    at += PIECE;
  }
  const reader = new ReadableStream({ pull }).pipeThrough(new DecompressionStream('gzip')).getReader();
  try {
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) yield piece.value;
  } catch {
    if (complete || at < data.length) throw new Error('The gzip data is damaged, or has several members, which browsers cannot read.');
  }
}

async function* unzstd(data, complete) {
  const { ZstdStream } = await import('../vendor/hyparquet.js');
  const pieces = [];
  const stream = new ZstdStream(piece => pieces.push(piece));
  for (let at = 0; at < data.length; at += PIECE) {
    try {
      stream.push(data.subarray(at, at + PIECE), complete && at + PIECE >= data.length);
    } catch (error) {
      throw new Error(`The zstd data cannot be read: ${error.message}.`);
    }
    yield* pieces.splice(0);
  }
}

// [data, complete], with about `most` bytes.
async function decompress(data, complete, most) {
  const start = String.fromCharCode(...data.subarray(0, 4));
  const codec = start.startsWith('\x1f\x8b') ? gunzip : start === '\x28\xb5\x2f\xfd' || start.endsWith('\x2a\x4d\x18') ? unzstd : undefined;
  if (!codec) return [data, complete];
  const pieces = [];
  let size = 0;
  for await (const piece of codec(data, complete)) {
    pieces.push(piece);
    size += piece.length;
    if (size > most) break;
  }
  return [await joined(pieces), complete && size <= most];
}

// The browser's name for the encoding of a frozen file, or undefined for UTF-8. Its codec has Python's names, such as "gzip+euc_kr".
function encodingOf({ codec, encoding }) {
  const name = codec?.split('+').find(step => step !== 'gzip' && step !== 'zstd') ?? encoding ?? 'utf-8';
  try {
    return name.startsWith('utf-8') ? undefined : new TextDecoder(name.replace('_', '-').replace(/-([lb]e)$/, '$1')).encoding;
  } catch {
    throw new Error(`This file has the encoding ${name}, which browsers cannot decode.`);
  }
}

// [text, notes]
function decode(data, complete, file) {
  const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[data.subarray(0, 2).join()] ?? (file && encodingOf(file));
  if (!encoding && data.subarray(0, 64).includes(0)) throw new Error('The name of this file is that of a table, but its data is not text.');
  try {
    return [new TextDecoder(encoding, { fatal: !encoding }).decode(data, { stream: !complete }), []];
  } catch {
    return [new TextDecoder().decode(data), ['This file is not valid UTF-8. The invalid bytes are shown as \ufffd.']];
  }
}

// Returns page(number, signal), which resolves with { columns, types, rows, notes, first, more }, and `total` if that is known.
// `file` is the table's entry in a frozen data set, which says how to read it.
export function open(source, pageRows, _, file) {
  const [, letter] = source.name.toLowerCase().match(/\.([ct])sv(\.\w+)?$/) ?? [];
  let known = { stored: new Uint8Array(), limit: 0 };
  async function grown({ stored: before, limit: last }, signal) {
    const limit = last ? 2 * last : FIRST_READ;
    const stored = await joined([before, await source.read(before.length, limit - before.length, signal)]);
    const [data, complete] = await decompress(stored, stored.length >= source.size, limit);
    const [text, notes] = decode(data, complete, file);
    const lines = complete ? text : text.slice(0, Math.max(text.lastIndexOf('\n'), text.lastIndexOf('\r')) + 1);
    const table = file?.delimiter ? frozenCsvTable(lines, complete, file) : letter ? csvTable(lines, complete, letter === 't') : jsonLinesTable(lines);
    return { stored, limit, complete, notes, table };
  }
  return async (number, signal) => {
    const [first, end] = [number * pageRows, (number + 1) * pageRows];
    while (!known.complete && !(known.table?.length > end) && known.limit < WHOLE_MAX) known = await grown(known, signal);
    const { table, complete, notes } = known;
    const page = table.slice(first, end);
    const more = table.length > end;
    const cut = complete || more ? [] : [`The file continues, but the preview ends after ${bytes(WHOLE_MAX)}.`];
    return { ...page, notes: [...notes, ...page.notes, ...cut], first, more, total: complete ? table.length : undefined };
  };
}
