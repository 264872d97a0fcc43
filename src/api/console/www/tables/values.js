// The values of cells: null, strings, numbers, booleans, bytes, Literals, arrays, and Maps or objects.
import { bytes } from '../lib/format.js';

// A number that keeps the digits of its file, which a double would round.
export class Literal {
  constructor(text) {
    this.text = text;
  }
}

// [[key, value]] of a list or a struct, and undefined for other values.
export function entriesOf(value) {
  if (value === null || typeof value !== 'object' || value instanceof Literal || value instanceof Uint8Array) return undefined;
  return value instanceof Map ? [...value] : Object.entries(value);
}

function nested(value) {
  if (typeof value === 'string') return JSON.stringify(value);
  if (value instanceof Literal) return value.text;
  if (value instanceof Uint8Array) return `(${bytes(value.length)})`;
  if (Array.isArray(value)) return `[${value.map(nested).join(', ')}]`;
  const entries = entriesOf(value);
  return entries ? `{${entries.map(([key, each]) => `${nested(key)}: ${nested(each)}`).join(', ')}}` : String(value ?? null);
}

export const textOf = value => (typeof value === 'string' ? value : value === null || value === undefined ? '' : nested(value));
