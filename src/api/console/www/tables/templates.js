// The templates of a frozen manifest, such as "images/{id:05}.jpg", as python/orlop/_sets/_templates.py fills them.
import { entriesOf, Label, textOf } from './values.js';

const FIELD = /\{([^{}:!]+)(?::0(\d{1,2})d?)?\}/g;

// Zero padding is the only supported format.
export const isTemplate = form => typeof form === 'string' && form.includes('{') && !/[{}]/.test(form.replace(FIELD, ''));

const pathOf = (field, columns) => (columns.includes(field) ? [field] : field.trim().replaceAll(']', '').split(/[.[]/));

export const columnsOf = (template, columns) => [...template.matchAll(FIELD)].map(([, field]) => pathOf(field, columns)[0]);

// The name, or null if the row lacks a value.
export function fill(template, columns, row) {
  let isComplete = true;
  const name = template.replace(FIELD, (_, field, width) => {
    const [column, ...keys] = pathOf(field, columns);
    const found = keys.reduce((value, key) => entriesOf(value)?.findLast(([name]) => textOf(name) === key)?.[1], row[columns.indexOf(column)]);
    const text = textOf(found instanceof Label ? found.stored : found);
    isComplete &&= text !== '';
    return text.padStart(width, '0');
  });
  return isComplete ? name : null;
}
