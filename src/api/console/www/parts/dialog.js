// The one modal dialog, and the message that reports how an action ended.
import { html, useLayoutEffect, useRef } from '../vendor/preact.js';
import { capital } from '../lib/format.js';
import { shared } from '../lib/state.js';
import { Button, Notice } from './basics.js';
import { Form } from './form.js';

const dialog = shared(null);
const message = shared(null);
let opened = 0;
let timer;

// open(Component, props) shows a component that renders a Dialog or an Action.
export const open = (Content, props) => dialog.set(html`<${Content} key=${++opened} ...${props} />`);
export const close = () => dialog.set(null);
addEventListener('hashchange', close);

export function toast(text, tone = 'good') {
  clearTimeout(timer);
  message.set({ text, tone });
  timer = setTimeout(() => message.set(null), tone === 'bad' ? 12_000 : 4000);
}

export const toastError = error => toast(capital(error.message), 'bad');

export function Dialog({ title, children }) {
  const element = useRef();
  useLayoutEffect(() => {
    const modal = element.current;
    const opener = document.activeElement;
    modal.showModal();
    return () => {
      modal.close();
      (opener.isConnected ? opener : document.querySelector('main'))?.focus();
    };
  }, []);
  return html`
    <dialog ref=${element} aria-labelledby="dialog-title" onCancel=${close}>
      <h2 id="dialog-title">${title}</h2>
      ${children}
    </dialog>`;
}

// A Form in a Dialog. Afterwards it shows the message `done`, or calls then(result).
// If run() resolves with false, the message says that nothing was changed.
export function Action({ title, done, then, ...form }) {
  const mine = useRef(opened);
  function onDone(result) {
    if (mine.current === opened) close();
    if (result === false) toast('Nothing was changed', 'info');
    else if (done) toast(done);
    then?.(result);
  }
  return html`<${Dialog} title=${title}><${Form} ...${form} onDone=${onDone} onCancel=${close} /><//>`;
}

export const DoneButton = () => html`<div class="buttons end"><${Button} kind="primary" onClick=${close}>Done<//></div>`;

export function Overlays() {
  const shown = message.use();
  return html`
    ${dialog.use()}
    <div class="toast" role="status">${shown && html`<${Notice} tone=${shown.tone}>${shown.text}<//>`}</div>`;
}
