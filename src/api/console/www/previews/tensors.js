// The tensors of a safetensors file. Only its header is read: a length of 8 bytes, then that many bytes of JSON.
import { html } from '../vendor/preact.js';
import { bytes, count, plural, sum } from '../lib/format.js';
import { WHOLE_MAX } from '../lib/source.js';
import { setPlace, usePlace } from '../lib/place.js';
import { useLoad } from '../lib/state.js';
import { Badge, Facts, Name, Pager, Table } from '../parts/basics.js';
import { Loaded } from '../parts/states.js';

const PAGE = 100;

function tensorOf([name, { dtype, shape, data_offsets: [start, end] }]) {
  if (![...shape, start, end].every(Number.isInteger)) throw new Error(`tensor ${name} has an invalid shape or offset`);
  return { name, type: String(dtype), shape, parameters: shape.reduce((a, b) => a * b, 1), size: end - start };
}

async function readHeader(source, signal) {
  const start = await source.read(0, 8, signal);
  const length = start.length === 8 ? Number(new DataView(start.slice().buffer).getBigUint64(0, true)) : Infinity;
  if (length > source.size - 8) throw new Error('This is not a safetensors file: its header is longer than the file.');
  if (length > WHOLE_MAX) throw new Error('The header is too large for a preview.');
  const text = new TextDecoder().decode(await source.read(8, length, signal));
  try {
    const { __metadata__: metadata, ...tensors } = JSON.parse(text);
    return { metadata: Object.entries(metadata ?? {}).slice(0, 20), tensors: Object.entries(tensors).map(tensorOf) };
  } catch (error) {
    throw new Error(`This is not a safetensors file: ${error.message}`);
  }
}

const COLUMNS = [
  { title: 'Tensor', class: 'mono', cell: tensor => html`<${Name} text=${tensor.name} />` },
  { title: 'Type', cell: tensor => html`<${Badge}>${tensor.type}<//>` },
  { title: 'Shape', class: 'nowrap', cell: tensor => tensor.shape.join(' × ') || 'scalar' },
  { title: 'Size', class: 'number', cell: tensor => bytes(tensor.size) },
];

export function Tensors({ source }) {
  const page = usePlace()[`page of ${source.id}`] ?? 0;
  const setPage = number => setPlace({ [`page of ${source.id}`]: number });
  const header = useLoad(signal => readHeader(source, signal), [source.id], { once: true });
  const show = ({ metadata, tensors }) => html`
    <div class="card-body summary">
      <${Facts} facts=${[
        ['Parameters', count(sum(tensors, tensor => tensor.parameters))],
        ['Types', [...new Set(tensors.map(tensor => tensor.type))].join(', ')],
        ...metadata.map(pair => pair.map(text => html`<${Name} text=${String(text).slice(0, 200)} />`)),
      ]} />
    </div>
    <${Table} label="Tensors" columns=${COLUMNS} rows=${tensors.slice(page * PAGE, (page + 1) * PAGE)} />
    <${Pager} page=${page} more=${tensors.length > (page + 1) * PAGE} onPage=${setPage}>${plural(tensors.length, 'tensor')}<//>`;
  return html`<${Loaded} result=${header}>${show}<//>`;
}
