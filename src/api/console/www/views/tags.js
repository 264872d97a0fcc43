// The tags of an object.
import { html, useState } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { getTags, putTags } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Button, Card, Facts, Name } from '../parts/basics.js';
import { Action, open } from '../parts/dialog.js';
import { Field } from '../parts/form.js';
import { Loaded } from '../parts/states.js';

const TAGS_MAX = 10;
const tagsOf = ({ keys = [], values }) => keys.map((key, i) => [key, values[i]]).filter(([key]) => key);

// Applies the differences between `before` and `after` to the present tags.
async function save(bucket, name, before, after) {
  const [old, wanted, tags] = [new Map(before), new Map(after), new Map(await getTags(bucket, name))];
  if (wanted.size < after.length) throw new Error('Two tags have the same key.');
  for (const key of old.keys()) if (!wanted.has(key)) tags.delete(key);
  for (const [key, value] of wanted) if (old.get(key) !== value) tags.set(key, value);
  await putTags(bucket, name, [...tags]);
}

function EditTags({ bucket, name, tags }) {
  const [rows, setRows] = useState(tags.length < TAGS_MAX ? [...tags, []] : tags);
  return html`
    <${Action} title="Edit tags" submit="Save" done="Tags saved"
      run=${values => save(bucket, name, tags, tagsOf(values))} command=${values => commands.setTags(bucket, name, tagsOf(values))}>
      <p class="muted">To remove a tag, clear its key.</p>
      ${rows.map(([key, value], i) => html`
        <div class="fields"><${Field} label="Key ${i + 1}" name="keys[]" value=${key} /><${Field} label="Value ${i + 1}" name="values[]" value=${value} /></div>`)}
      <div><${Button} icon="plus" disabled=${rows.length >= TAGS_MAX} onClick=${() => setRows([...rows, []])}>Add a tag<//></div>
    <//>`;
}

export function Tags({ bucket, name }) {
  const tags = useLoad(() => getTags(bucket, name), []);
  const edit = tags.data && html`<${Button} onClick=${() => open(EditTags, { bucket, name, tags: tags.data })}>Edit tags<//>`;
  const facts = list => list.map(pair => pair.map(text => html`<${Name} text=${text} />`));
  return html`
    <${Card} title="Tags" actions=${edit}>
      <${Loaded} result=${tags}>${list => (list.length ? html`<${Facts} facts=${facts(list)} />` : html`<p class="muted">No tags.</p>`)}<//>
    <//>`;
}
