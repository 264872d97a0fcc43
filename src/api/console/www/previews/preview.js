// Chooses the preview for a source (lib/source.js). Data is only ever shown as text or as inert media.
import { html } from '../vendor/preact.js';
import { decodedSource, kindOf } from '../lib/source.js';
import { useLoad } from '../lib/state.js';
import { Empty, Loaded } from '../parts/states.js';
import { Frozen } from './frozen.js';
import { Media } from './media.js';
import { Rows } from './rows.js';
import { Shard } from './shard.js';
import { Tensors } from './tensors.js';
import { Text } from './text.js';

function Decoded({ source }) {
  const decoded = useLoad(signal => decodedSource(source, signal), [source.id], { once: true });
  return html`<${Loaded} result=${decoded}>${data => html`<${Preview} source=${data} />`}<//>`;
}

export function Preview({ source, kind = kindOf(source.name) }) {
  if (source.size === 0) return html`<${Empty} icon="file" title="This is empty" />`;
  if (source.encoded && kind !== 'shard') return html`<${Decoded} source=${source} />`;
  if (kind === 'image' || kind === 'audio' || kind === 'video') return html`<${Media} source=${source} kind=${kind} />`;
  if (kind === 'shard' && source.bucket) return html`<${Shard} source=${source} />`;
  if (kind === 'table') return html`<${Rows} source=${source} />`;
  if (kind === 'list') return html`<${Frozen} source=${source} />`;
  if (kind === 'tensors') return html`<${Tensors} source=${source} />`;
  return html`<${Text} source=${source} kind=${kind} />`;
}
