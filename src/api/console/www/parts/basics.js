// The building blocks of all views.
import { html, useEffect, useLayoutEffect, useRef, useState } from '../vendor/preact.js';
import { visible } from '../lib/format.js';
import { Icon } from './icon.js';

// Text that somebody else chose. It cannot hide characters or reorder the text around it.
export const Name = ({ text }) => html`<bdi class="name">${visible(text)}</bdi>`;

// crumbs: [[label, href]] of the pages above this one.
export function Page({ title, crumbs = [], about, actions, children }) {
  useEffect(() => void (document.title = `${visible(title)} · Orlop`), [title]);
  return html`
    <div class="page-head">
      <div>
        ${crumbs.length > 0 && html`
          <nav class="crumbs" aria-label="Breadcrumb">${crumbs.map(([label, to]) => html`<a href=${to}><${Name} text=${label} /></a>`)}</nav>`}
        <h1><${Name} text=${title} /></h1>
        ${about && html`<p class="about">${about}</p>`}
      </div>
      <div class="buttons">${actions}</div>
    </div>
    ${children}`;
}

// flush: the content, usually a table, reaches the edges.
export const Card = ({ title, about, actions, flush, children }) => html`
  <section class="card">
    ${title && html`
      <div class="card-head">
        <div><h2>${title}</h2>${about && html`<p class="muted">${about}</p>`}</div>
        <div class="buttons">${actions}</div>
      </div>`}
    <div class=${flush ? '' : 'card-body'}>${children}</div>
  </section>`;

// kind: primary, danger or quiet. With `label`, which names it for screen readers, it can do without text.
export const Button = ({ icon, kind = '', label, children, ...rest }) => html`
  <button type="button" class="button ${kind} ${children ? '' : 'square'}" aria-label=${label} title=${label} ...${rest}>
    ${icon && html`<${Icon} name=${icon} />`}${children}
  </button>`;

// tone: good, warn, bad or info.
export const Badge = ({ tone = '', children }) => html`<span class="badge ${tone}">${children}</span>`;

export const Notice = ({ tone = 'info', children }) => html`
  <div class="notice ${tone}" role=${tone === 'bad' ? 'alert' : undefined}>
    <${Icon} name=${tone === 'good' ? 'check' : 'warning'} /><div>${children}</div>
  </div>`;

// Without a total it shows only that work goes on. With `fills`, it warns when it is nearly full.
export function Meter({ value, total, label, fills }) {
  const percent = total ? Math.min(Math.round((100 * value) / total), 100) : undefined;
  const tone = !total ? 'busy' : fills && percent >= 90 ? 'bad' : fills && percent >= 75 ? 'warn' : '';
  return html`
    <div class="meter ${tone}" role="progressbar" aria-label=${label} aria-valuenow=${percent}><div style=${{ width: `${percent ?? 100}%` }} /></div>`;
}

// A field that reports its text after a pause in typing.
export function Search({ label, value, onSearch }) {
  const [input, timer] = [useRef(), useRef()];
  useLayoutEffect(() => void (input.current.value = value), [value]);
  useLayoutEffect(() => () => clearTimeout(timer.current), []);
  function onInput() {
    clearTimeout(timer.current);
    timer.current = setTimeout(() => onSearch(input.current.value), 250);
  }
  return html`
    <label class="search"><${Icon} name="search" /><input ref=${input} type="search" aria-label=${label} placeholder=${label} onInput=${onInput} /></label>`;
}

export const BY_NAME = { by: 'key', down: false };

// order: { by, down }. Rows without a value keep their order.
export function sorted(rows, { by, down }) {
  const compare = (a = -1, b = -1) => (a > b) - (a < b);
  return rows.toSorted((a, b) => compare(a[by], b[by]) * (down ? -1 : 1));
}

// The first click puts the largest or newest first.
function Heading({ column: { title, sort, class: kind }, order, onOrder }) {
  if (!sort) return html`<th scope="col" class=${kind}><span>${title}</span></th>`;
  const current = order.by === sort;
  return html`
    <th scope="col" class=${kind} aria-sort=${current ? (order.down ? 'descending' : 'ascending') : undefined}>
      <button type="button" class="sort" onClick=${() => onOrder({ by: sort, down: current ? !order.down : sort !== BY_NAME.by })}>${title}</button>
    </th>`;
}

// columns: [{ title, cell(row), class }]. The class "optional" hides a column on narrow screens, and "bare" hides its title.
// A column with `sort`, the name of a member of the rows, calls onOrder() when its title is pressed.
export const Table = ({ label, columns, rows, rowKey, order, onOrder }) => html`
  <div class="scroll" role="group" aria-label=${label} tabindex="0">
    <table>
      <thead><tr>${columns.map(column => html`<${Heading} ...${{ column, order, onOrder }} />`)}</tr></thead>
      <tbody>
        ${rows.map(row => html`
          <tr key=${rowKey?.(row)}>${columns.map(column => html`<td class=${column.class}>${column.cell(row)}</td>`)}</tr>`)}
      </tbody>
    </table>
  </div>`;

// facts: [[name, value]]. Those without a value are left out.
export const Facts = ({ facts }) => html`
  <dl class="facts">
    ${facts.filter(([, value]) => value).map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}
  </dl>`;

// tabs: [[label, href, isCurrent]]
export const Tabs = ({ label, tabs }) => html`
  <nav class="tabs" aria-label=${label}>
    ${tabs.map(([text, to, current]) => html`<a href=${to} aria-current=${current ? 'page' : undefined}>${text}</a>`)}
  </nav>`;

// Its buttons are never `disabled`, because they would lose the keyboard focus.
export const Pager = ({ page, more, onPage, children }) => html`
  <div class="pager">
    <span class="muted" aria-live="polite">${children}</span>
    ${(page > 0 || more) && html`
      <div class="buttons">
        <${Button} aria-disabled=${page === 0} onClick=${() => page > 0 && onPage(page - 1)}>Previous<//>
        <${Button} aria-disabled=${!more} onClick=${() => more && onPage(page + 1)}>Next<//>
      </div>`}
  </div>`;

const SHORT_COMMAND = 100; // A longer one may scroll, which the keyboard must be able to do.

// Text with a button that copies it. Short words, such as options, are not broken across lines.
// Pages that come over plain HTTP have no navigator.clipboard.
export function Copyable({ text, label, class: extra = '' }) {
  const [copied, setCopied] = useState();
  function copy(event) {
    getSelection().selectAllChildren(event.currentTarget.previousSibling);
    if (document.execCommand('copy')) setCopied(text);
  }
  return html`
    <div class="copyable ${extra}">
      <code tabindex=${text.length > SHORT_COMMAND ? 0 : undefined}>${text.split(/( )/).map(word => (/^\S{2,24}$/.test(word) ? html`<span>${word}</span>` : word))}</code>
      <${Button} kind="quiet" icon=${copied === text ? 'check' : 'copy'} label="Copy the ${label}" onClick=${copy} />
    </div>`;
}

export const Command = ({ text }) => html`<${Copyable} class="command" label="command" text=${text} />`;
