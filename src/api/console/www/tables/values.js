// The values of cells: null, strings, numbers, booleans, bytes, Literals, arrays, and Pairs, Maps or objects.
import { bytes } from '../lib/format.js';

// A number that keeps the digits of its file, which a double would round.
export class Literal {
  constructor(text) {
    this.text = text;
  }
}

// A class label, which is shown by its name. Templates use the number that is stored.
export class Label extends Literal {
  constructor(text, stored) {
    super(text);
    this.stored = stored;
  }
}

// A map of Parquet, whose keys have any type and can repeat.
export class Pairs {
  constructor(entries) {
    this.entries = entries;
  }
}

// [[key, value]] of a list or a struct, and undefined for other values.
export function entriesOf(value) {
  if (value === null || typeof value !== 'object' || value instanceof Literal || value instanceof Uint8Array) return undefined;
  if (value instanceof Pairs) return value.entries;
  return value instanceof Map ? [...value] : Object.entries(value);
}

function nested(value) {
  if (typeof value === 'string') return JSON.stringify(value);
  if (Object.is(value, -0)) return '-0';
  if (value instanceof Literal) return value.text;
  if (value instanceof Uint8Array) return `(${bytes(value.length)})`;
  if (Array.isArray(value)) return `[${value.map(nested).join(', ')}]`;
  const entries = entriesOf(value);
  return entries ? `{${entries.map(([key, each]) => `${nested(key)}: ${nested(each)}`).join(', ')}}` : String(value ?? null);
}

export const textOf = value => (typeof value === 'string' ? value : value === null || value === undefined ? '' : nested(value));

// The type of a column whose file declares none. `kinds` has the type of each value, or undefined for a null.
export function commonType(kinds, otherwise) {
  const found = new Set(kinds.filter(Boolean));
  if (found.has('float')) found.delete('integer');
  return found.size > 1 ? otherwise : ([...found][0] ?? 'empty');
}
