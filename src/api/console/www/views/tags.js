// The tags of an object.
import { html, useState } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { getTags, putTags } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Button, Card, Facts, Name } from '../parts/basics.js';
import { Action } from '../parts/dialog.js';
import { openEditor } from '../parts/editor.js';
import { Field, ifEdited } from '../parts/form.js';
import { Loaded } from '../parts/states.js';

const TAGS_MAX = 10;
const tagsOf = ({ keys = [], values }) => keys.map((key, i) => [key, values[i]]).filter(([key]) => key);

function save(bucket, name, values, before) {
  const tags = tagsOf(values);
  const keyless = values.values.find((value, i) => value && !values.keys[i] && value !== before[i]?.[1]);
  if (keyless) throw new Error(`The value “${keyless}” has no key.`);
  if (new Map(tags).size < tags.length) throw new Error('Two tags have the same key.');
  return putTags(bucket, name, tags);
}

function EditTags({ bucket, name, data: tags, check }) {
  const [rows, setRows] = useState(tags.length < TAGS_MAX ? [...tags, []] : tags);
  return html`
    <${Action} title="Edit tags" submit="Save" done="Tags saved" check=${check}
      run=${ifEdited(values => save(bucket, name, values, tags))} command=${values => commands.setTags(bucket, name, tagsOf(values))}>
      <p class="muted">To remove a tag, clear its key.</p>
      ${rows.map(([key, value], i) => html`
        <div class="fields"><${Field} label="Key ${i + 1}" name="keys[]" value=${key} /><${Field} label="Value ${i + 1}" name="values[]" value=${value} /></div>`)}
      <div><${Button} icon="plus" disabled=${rows.length >= TAGS_MAX} onClick=${() => setRows([...rows, []])}>Add a tag<//></div>
    <//>`;
}

export function Tags({ bucket, name }) {
  const load = () => getTags(bucket, name);
  const tags = useLoad(load, []);
  const edit = tags.data && html`<${Button} onClick=${() => openEditor(load, EditTags, { bucket, name })}>Edit tags<//>`;
  const facts = list => list.map(pair => pair.map(text => html`<${Name} text=${text} />`));
  return html`
    <${Card} title="Tags" actions=${edit}>
      <${Loaded} result=${tags}>${list => (list.length ? html`<${Facts} facts=${facts(list)} />` : html`<p class="muted">No tags.</p>`)}<//>
    <//>`;
}
