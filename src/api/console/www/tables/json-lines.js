// JSON Lines, with NaN and Infinity as Python writes them.
import { commonType, Literal } from './values.js';

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?(?:(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?|Infinity)|NaN/g;

// JSON.parse() would round numbers, and sort keys that are numbers. It therefore gets both as strings with a tag.
function parse(line) {
  const tagged = line.replace(TOKEN, token => (token[0] === '"' ? `"s${token.slice(1)}` : `"n${token}"`));
  return JSON.parse(tagged, (_, value) => {
    if (typeof value === 'string') return value[0] === 's' ? value.slice(1) : new Literal(value.slice(1));
    if (value === null || typeof value !== 'object' || Array.isArray(value)) return value;
    if (Object.keys(value).some(key => key[0] !== 's')) throw new SyntaxError('A key has no quotes.');
    return new Map(Object.entries(value).map(([key, each]) => [key.slice(1), each]));
  });
}

function typeOf(value) {
  if (value === null || value === undefined) return undefined;
  if (value instanceof Literal) return /^-?\d+$/.test(value.text) ? 'integer' : 'float';
  return Array.isArray(value) ? 'list' : typeof value;
}

// Like csvTable(). The columns of a slice are the keys of its own lines.
export function jsonLinesTable(text) {
  const lines = text.split('\n').map(line => line.trim()).filter(Boolean);
  function slice(start, end) {
    const notes = [];
    const parsed = lines.slice(start, end).map((line, i) => {
      try {
        const value = parse(line);
        return value instanceof Map ? value : new Map([['(value)', value]]);
      } catch {
        notes[0] ??= `Row ${start + i + 1} is not valid JSON.`;
        return new Map([['(invalid)', line]]);
      }
    });
    const columns = [...new Set(parsed.flatMap(row => [...row.keys()]))];
    const types = columns.map(column => commonType(parsed.map(row => typeOf(row.get(column))), 'mixed'));
    return { columns, types, rows: parsed.map(row => columns.map(column => row.get(column))), notes };
  }
  return { length: lines.length, slice };
}
