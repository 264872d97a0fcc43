// The beginning of a source as text, JSON, or bytes in hexadecimal.
import { html } from '../vendor/preact.js';
import { bytes } from '../lib/format.js';
import { hex } from '../lib/sha256.js';
import { sniff } from '../lib/source.js';
import { useLoad } from '../lib/state.js';
import { Loaded } from '../parts/states.js';
import { Media } from './media.js';

const TEXT_MAX = 128 * 1024;
const HEX_MAX = 512;

const Code = ({ children }) => html`<pre class="code" role="group" aria-label="Preview" tabindex="0">${children}</pre>`;

// Undefined unless it is UTF-8 text. A character that the limit has cut off is no error.
function decode(data) {
  try {
    return data.includes(0) ? undefined : new TextDecoder('utf-8', { fatal: true }).decode(data, { stream: true });
  } catch {
    return undefined;
  }
}

function hexDump(data) {
  return Array.from({ length: Math.ceil(data.length / 16) }, (_, row) => {
    const line = data.subarray(16 * row, 16 * row + 16);
    const text = String.fromCharCode(...line.map(byte => (byte >= 32 && byte < 127 ? byte : 46)));
    return `${(16 * row).toString(16).padStart(4, '0')}  ${hex(line).replace(/../g, '$& ').padEnd(48)} ${text}`;
  }).join('\n');
}

function isJson(text) {
  try {
    return typeof JSON.parse(text) === 'object';
  } catch {
    return false;
  }
}

// Indents and colors the tokens as they are written. Parsing and printing would round large numbers.
function indented(text) {
  let depth = 0;
  const newLine = level => `\n${'  '.repeat(Math.min(level, 40))}`;
  return text.match(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g).map((token, i, tokens) => {
    if (token === '{' || token === '[') return token + newLine(++depth);
    if (token === '}' || token === ']') return newLine(--depth) + token;
    if (token === ',') return token + newLine(depth);
    if (token === ':') return ': ';
    return html`<span class=${tokens[i + 1] === ':' ? 'key' : token[0] === '"' ? 'string' : 'literal'}>${token}</span>`;
  });
}

export function Text({ source, kind }) {
  const start = useLoad(signal => source.read(0, TEXT_MAX, signal), [source.id], { once: true });
  function show(data) {
    const text = decode(data);
    const complete = data.length === source.size;
    const cut = length => length < source.size && html`<p class="pager muted">Showing the first ${bytes(length)} of ${bytes(source.size)}</p>`;
    if (text === undefined && sniff(data)) return html`<${Media} source=${source} kind=${sniff(data)} />`;
    if (text === undefined) return html`<${Code}>${hexDump(data.subarray(0, HEX_MAX))}<//>${cut(HEX_MAX)}`;
    return html`<${Code}>${kind !== 'text' && complete && isJson(text) ? indented(text) : text}<//>${cut(data.length)}`;
  }
  return html`<${Loaded} result=${start}>${show}<//>`;
}
