// CSV and TSV. The dialect is detected by the rules of python/orlop/_csv.py, so that both find the same rows.
const PROBED = 200;
const NUMBER = /^(\s*[-+]?\d*[.,]?\d+([eE][-+]?\d+)?\s*|\d{4}-\d\d-\d\d.*)$/;
const LONGEST_NAME = 100;

const occurrences = (line, delimiter) => line.split(delimiter).length - 1;

// The rows that are not empty, or undefined if the quotes are invalid. quoting: double, backslash or none.
// Unless the text is `complete`, a last row whose quote is still open is left out.
export function parseCsv(text, delimiter, quoting, complete) {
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
      rows.push(row);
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
  const lines = text.split(/[\r\n]+/).filter(Boolean);
  let delimiter;
  for (const quoting of ['double', 'backslash']) {
    delimiter = known ?? findDelimiter(lines, quoting);
    const rows = parseCsv(text, delimiter, quoting, complete);
    if (!rows) continue;
    // A quotation can open in one sentence and close in a later one. It must not swallow the rows between them.
    const width = occurrences(lines[0] ?? '', delimiter);
    const swallows = rows.length < lines.length && width > 0 && lines.every(line => occurrences(line, delimiter) === width);
    if (swallows && '\t|'.includes(delimiter)) break;
    return rows;
  }
  if (!'\t|'.includes(delimiter)) notes.push('The quotes of this file do not match, so they are shown as text.');
  return parseCsv(text, delimiter, 'none', complete);
}

// `text` has whole lines. Returns { length, slice(start, end) }; a slice is { columns, rows, notes }.
export function csvTable(text, complete, isTsv) {
  const [declaration = '', declared] = text.match(/^"?sep=([\t !#-~])"?(?:[\r\n]|$)/) ?? [];
  const notes = [];
  const all = findRows(text.slice(declaration.length), declared ?? (isTsv ? '\t' : undefined), complete, notes);
  const [first = [], ...probed] = all.slice(0, PROBED);
  const isData = first.some((name, i) => name && (name.length > LONGEST_NAME || NUMBER.test(name) || probed.some(row => row[i] === name)));
  if (isData) notes.push('The first row looks like data, so the columns are numbered.');
  const body = isData ? all : all.slice(1);
  function slice(start, end) {
    const rows = body.slice(start, end);
    const length = Math.max(first.length, ...rows.map(row => row.length));
    const odd = rows.findIndex(row => row.length !== first.length);
    return {
      columns: Array.from({ length }, (_, i) => (!isData && first[i]) || `f${i}`),
      rows,
      notes: odd < 0 ? notes : [...notes, `Row ${start + odd + 1} does not have the same number of values as the first line.`],
    };
  }
  return { length: body.length, slice };
}
