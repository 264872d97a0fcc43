// Dialogs that change stored state. The page behind them may be hours old, so they do not use its data.
import { html } from '../vendor/preact.js';
import { useLoad } from '../lib/state.js';
import { Button } from './basics.js';
import { close, Dialog, open } from './dialog.js';
import { Loaded } from './states.js';

export const conflict = () => new Error('This was changed elsewhere in the meantime, so nothing was saved. Close the dialog and open it again.');

function Editor({ load, Content, props }) {
  const result = useLoad(load, [], { once: true });
  async function check() {
    if (JSON.stringify(await load()) !== JSON.stringify(result.data)) throw conflict();
  }
  if (result.data !== undefined) return html`<${Content} ...${props} data=${result.data} check=${check} />`;
  return html`<${Dialog} title="Reading the present state"><${Loaded} result=${result} /><div class="buttons end"><${Button} onClick=${close}>Cancel<//></div><//>`;
}

// Like open(). Content also gets `data`, the result of load(), and a `check` for its Action, which fails if that result has changed.
export const openEditor = (load, Content, props) => open(Editor, { load, Content, props });
