// CSV and TSV. The dialect is detected by the rules of python/orlop/_tables/_csv.py, so that both find the same rows.
import { commonType } from './values.js';

const PROBED = 200;
const NUMBER = /^(\s*[-+]?\d*[.,]?\d+([eE][-+]?\d+)?\s*|\d{4}-\d\d-\d\d.*)$/;
const LONGEST_NAME = 100;
const NULL = /^(|#?N\/A|n\/a|#?NA|NULL|null|-?NaN|-?nan)$/;
const TYPES = Object.entries({
  integer: /^\s*-?(0|[1-9]\d{0,18})\s*$/,
  float: /^\s*-?((0|[1-9]\d*)?\.\d+([eE][-+]?\d+)?|\d[eE][-+]\d+|inf)\s*$/,
  boolean: /^(true|false)$/i,
  date: /^\d{4}-\d\d-\d\d$/,
});

const typeOf = (text = '') => (NULL.test(text) ? undefined : (TYPES.find(([, form]) => form.test(text))?.[0] ?? 'string'));
const trimmed = (text = '') => text.replace(/^[ \t]+|(?<![ \t])[ \t]+$/g, '');
const occurrences = (line, delimiter) => line.split(delimiter).length - 1;

// The rows that have a value, or undefined if the quotes are invalid. quoting: double, backslash or none.
// Unless the text is `complete`, a last row whose quote is still open is left out. `withBlanks` keeps rows without a value.
export function parseCsv(text, delimiter, quoting, complete, withBlanks) {
  const rows = [];
  const ends = c => c === delimiter || c === '\n' || c === '\r' || c === undefined;
  let row = [];
  for (let i = 0; i < text.length || row.length; i++) {
    if (!row.length && '\r\n\ufeff'.includes(text[i])) continue;
    const start = i;
    if (quoting !== 'none' && text[i] === '"') {
      for (i++; text[i] !== '"' || text[i + 1] === '"'; i++) {
        if (i >= text.length) return complete ? undefined : rows;
        if (text[i] === '"' || (quoting === 'backslash' && text[i] === '\\')) i++;
      }
      row.push(text.slice(start + 1, i).replace(quoting === 'backslash' ? /""|\\["\\]/g : /""/g, pair => pair[1]));
      if (!ends(text[++i])) return undefined;
    } else {
      while (!ends(text[i])) i++;
      row.push(text.slice(start, i));
    }
    if (text[i] !== delimiter) {
      const isOneQuotedValue = row.length === 1 && text[start] === '"';
      if (withBlanks || isOneQuotedValue || row.some(trimmed)) rows.push(row);
      row = [];
    }
  }
  return rows;
}

function findDelimiter(lines, quoting) {
  const first = lines.slice(0, PROBED).map(line => (quoting === 'backslash' ? line.replace(/\\[\\"]/g, '_') : line));
  const bare = first.join('\n').replace(/"[^"]*("|$)/g, '').split('\n');
  function fitness(delimiter, probed) {
    const counts = probed.slice(0, PROBED / 10).map(line => occurrences(line, delimiter));
    if (!counts[0]) return { delimiter, share: 0, count: Number(delimiter === ',') };
    return { delimiter, share: counts.filter(n => n === counts[0]).length / counts.length, count: counts[0] };
  }
  const [best] = [...'\t;,'].map(each => fitness(each, bare)).sort((a, b) => b.share - a.share || b.count - a.count);
  const pipes = Math.max(fitness('|', bare).share, fitness('|', first).share);
  const isInSentences = !new RegExp(`${best.delimiter}[^ |]`).test(bare.join('|'));
  return pipes > best.share || (pipes > 0 && pipes === best.share && isInSentences) ? '|' : best.delimiter;
}

function findRows(text, known, complete, notes) {
  const lines = text.split(/[\r\n]+/).filter(trimmed);
  let delimiter;
  for (const quoting of ['double', 'backslash']) {
    delimiter = known ?? findDelimiter(lines, quoting);
    const rows = parseCsv(text, delimiter, quoting, complete);
    if (!rows) continue;
    // A quotation can open in one sentence and close in a later one. It must not swallow the rows between them.
    const width = occurrences(lines[0] ?? '', delimiter);
    const filled = lines.filter(line => line.split(delimiter).some(value => trimmed(value) && value !== '""'));
    const swallows = rows.length < filled.length && width > 0 && lines.every(line => occurrences(line, delimiter) === width);
    if (swallows && '\t|'.includes(delimiter)) break;
    return rows;
  }
  if (!'\t|'.includes(delimiter)) notes.push('The quotes of this file do not match, so they are shown as text.');
  return parseCsv(text, delimiter, 'none', complete);
}

// `text` has whole lines. Returns { length, slice(start, end) }; a slice is { columns, types, rows, notes }.
export function csvTable(text, complete, isTsv) {
  const [declaration = '', declared] = text.match(/^"?sep=([\t !#-~])"?(?:[\r\n]|$)/) ?? [];
  const notes = [];
  const all = findRows(text.slice(declaration.length), declared ?? (isTsv ? '\t' : undefined), complete, notes);
  const [first = [], ...probed] = all.slice(0, PROBED);
  const isData = first.some((name, i) => trimmed(name) && (name.length > LONGEST_NAME || NUMBER.test(name) || probed.some(row => row[i] === name)));
  if (isData) notes.push('The first row looks like data, so the columns are numbered.');
  const body = isData ? all : all.slice(1);
  const names = isData ? [] : first.map(trimmed);
  const areDistinct = new Set(names.filter(Boolean)).size === names.filter(Boolean).length;
  let width = first.length; // without the columns that trailing delimiters add
  while (width > 1 && !all.some(row => trimmed(row[width - 1]))) width--;
  function slice(start, end) {
    const rows = body.slice(start, end);
    const length = Math.max(width, ...rows.map(row => (row.length > first.length ? row.length : 0)));
    const odd = rows.findIndex(row => row.length !== first.length);
    return {
      columns: Array.from({ length }, (_, i) => (areDistinct ? names : first)[i] || `f${i}`),
      types: Array.from({ length }, (_, i) => commonType(rows.map(row => typeOf(row[i])), 'string')),
      rows,
      notes: odd < 0 ? notes : [...notes, `Row ${start + odd + 1} does not have the same number of values as the first line.`],
    };
  }
  return { length: body.length, slice };
}

const STORED_TYPES = { int64: 'integer', long: 'integer', double: 'float', bool: 'boolean', 'date32[day]': 'date' };

// Like csvTable(), but nothing is detected: `file` is the table's entry in a frozen data set (docs/format/frozen-set.md).
export function frozenCsvTable(text, complete, { delimiter, quotes, escapes, skip, skips_blanks: skipsBlanks, columns, aliases = {}, types }) {
  const body = parseCsv(text, delimiter, !quotes ? 'none' : escapes ? 'backslash' : 'double', complete, !skipsBlanks)?.slice(skip);
  if (!body) throw new Error('The quotes of this file do not match.');
  const names = columns.map(name => (Object.hasOwn(aliases, name) ? aliases[name] : name)).filter(name => name !== null);
  const slice = (start, end) => ({ columns: names, types: names.map((_, i) => STORED_TYPES[types[i]] ?? 'string'), rows: body.slice(start, end), notes: [] });
  return { length: body.length, slice };
}
