// Forms and their fields. A form shows the command that does the same, and the error if it fails.
import { html, useId, useLayoutEffect, useRef, useState } from '../vendor/preact.js';
import { capital } from '../lib/format.js';
import { refresh } from '../lib/state.js';
import { Button, Command, Notice } from './basics.js';

// An input; a select with `options` ([[value, label]]); a textarea with `rows`. `value` is only the initial value.
export function Field({ label, hint, options, value, ...rest }) {
  const id = useId();
  const props = { id, autocomplete: 'off', spellcheck: false, 'aria-describedby': hint && `${id}-hint`, ...rest };
  const element = useRef();
  useLayoutEffect(() => void (value === undefined || (element.current.value = value)), []);
  const control = options
    ? html`<select ref=${element} ...${props}>${options.map(([key, text]) => html`<option value=${key}>${text}</option>`)}</select>`
    : html`<${rest.rows ? 'textarea' : 'input'} ref=${element} ...${props} />`;
  return html`<div class="field"><label for=${id}>${label}</label>${control}${hint && html`<small id="${id}-hint">${hint}</small>`}</div>`;
}

export const Check = ({ name, value, checked, children }) => html`
  <label class="check"><input type="checkbox" name=${name} value=${value ?? 'on'} defaultChecked=${checked} /><span>${children}</span></label>`;

// Fields whose names end in [] are collected into lists.
function valuesOf(form) {
  const data = new FormData(form);
  const entry = name => (name.endsWith('[]') ? [name.slice(0, -2), data.getAll(name)] : [name, data.get(name)]);
  return Object.fromEntries([...data.keys()].map(entry));
}

// run(values, report, edited) does the work, and may report(text) its progress. `edited` is the Set of the fields that the
// user has touched; run() must leave the other settings as they are. command(values) is the equivalent command.
// children are fields, or a function from the values to fields. `confirm` is a word that the user must type first.
// check() runs first, and prevents run() by failing.
export function Form({ submit, danger, confirm, command, check, run, onDone, onCancel, children }) {
  const form = useRef();
  const edited = useRef(new Set());
  const [values, setValues] = useState({});
  const [status, setStatus] = useState({});
  const read = () => {
    const next = valuesOf(form.current);
    if (JSON.stringify(next) !== JSON.stringify(values)) setValues(next);
  };
  useLayoutEffect(read);

  function onInput({ target }) {
    edited.current.add(target.name.replace('[]', ''));
    read();
    if (status.error) setStatus({});
  }

  async function onSubmit(event) {
    event.preventDefault();
    if (status.busy) return;
    setStatus({ busy: true });
    try {
      const submitted = valuesOf(form.current);
      await check?.();
      const result = await run(submitted, progress => setStatus({ busy: true, progress }), edited.current);
      setStatus({});
      onDone?.(result);
    } catch (error) {
      setStatus({ error });
    }
    refresh();
  }

  return html`
    <form ref=${form} onInput=${onInput} onSubmit=${onSubmit}>
      ${typeof children === 'function' ? children(values) : children}
      ${confirm && html`<${Field} label="Type “${confirm}” to confirm" name="confirm" />`}
      ${command && html`<${Command} text=${command(values)} />`}
      ${status.error && html`<${Notice} tone="bad">${capital(status.error.message)}<//>`}
      <div class="buttons end">
        <span class="muted" role="status">${status.busy && (status.progress ?? 'Working…')}</span>
        ${onCancel && html`<${Button} onClick=${onCancel}>Cancel<//>`}
        <${Button} type="submit" kind=${danger ? 'danger' : 'primary'} aria-disabled=${status.busy}
          disabled=${confirm && values.confirm !== confirm}>${submit}<//>
      </div>
    </form>`;
}

// A `run` that saves nothing unless a field was edited.
export const ifEdited = run => (values, report, edited) => edited.size > 0 && run(values, edited);

// The JSON of a policy field, or undefined if it is empty.
export function parsePolicy(text) {
  try {
    return text?.trim() ? JSON.parse(text) : undefined;
  } catch (error) {
    throw new Error(`The policy is not valid JSON: ${error.message}`);
  }
}
