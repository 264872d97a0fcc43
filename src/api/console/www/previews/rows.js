// Parquet, JSON Lines, CSV and TSV as a table with pages. The reader of a format is loaded when it is first needed.
import { html, useMemo } from '../vendor/preact.js';
import { count, plural, visible } from '../lib/format.js';
import { setPlace, usePlace } from '../lib/place.js';
import { useLoad } from '../lib/state.js';
import { Notice, Pager, Table } from '../parts/basics.js';
import { Loaded } from '../parts/states.js';
import { columnsOf, fill } from '../tables/templates.js';
import { Cell } from './cell.js';

const PAGE = 50;
const COLUMNS_MAX = 100;

function describe({ columns, rows, first, more, total, width = columns.length }) {
  const shown = Math.min(columns.length, COLUMNS_MAX);
  const size = `${total === undefined ? '' : `${plural(total, 'row')} and `}${plural(width, 'column')}${shown < width ? `, ${shown} shown` : ''}`;
  return rows.length && (first || more) ? `${size} · rows ${count(first + 1)} to ${count(first + rows.length)}` : size;
}

// frozen: { bucket, key, file, templates } for a file of a frozen data set. `file` is its entry there. Each template adds a column.
export function Rows({ source, frozen }) {
  const place = `page of ${source.id}`;
  const number = usePlace()[place] ?? 0;
  const { file, templates = [], ...home } = frozen ?? {};
  const table = { ...source, ...home };
  const reader = useMemo(() => ({}), [place]);
  const result = useLoad(async signal => {
    const { open } = await import(/\.parquet$/i.test(source.name) ? '../tables/parquet.js' : '../tables/text.js');
    reader.page ??= open(source, PAGE, COLUMNS_MAX, file);
    return reader.page(number, signal);
  }, [source.id, number], { once: true });
  function show({ columns, types, rows, first, notes }) {
    const numbers = { title: 'Row', class: 'number row-number', cell: row => count(first + row + 1) };
    const named = templates.map(([key, template]) => ({
      title: visible(`${key} (object as it is now)`),
      cell: row => html`<${Cell} value=${fill(template, columns, rows[row])} table=${{ bucket: table.bucket, key: '' }} column=${key} />`,
    }));
    const parts = templates.flatMap(([, template]) => columnsOf(template, columns));
    const cells = columns.slice(0, COLUMNS_MAX).map((column, i) => ({
      title: html`<bdi>${visible(column) || '(no name)'}</bdi><small>${types[i]}</small>`,
      cell: row => html`<${Cell} value=${rows[row][i]} table=${table} row=${first + row} column=${column} plain=${parts.includes(column)} />`,
    }));
    return html`
      <div class="sheet rows">
        ${notes.map(note => html`<${Notice} tone="warn">${note}<//>`)}
        ${cells.length > 0 && html`<${Table} label="Preview" columns=${[numbers, ...named, ...cells]} rows=${[...rows.keys()]} />`}
      </div>`;
  }
  return html`
    <${Loaded} result=${result}>${show}<//>
    <${Pager} page=${number} more=${result.data?.more} onPage=${next => setPlace({ [place]: next })}>${result.data && describe(result.data)}<//>`;
}
