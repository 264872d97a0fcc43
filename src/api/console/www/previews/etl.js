// The result of an ETL beside its input.
import { html, useState } from '../vendor/preact.js';
import { bytes, command } from '../lib/format.js';
import { get } from '../lib/native.js';
import { session } from '../lib/session.js';
import { resultSource } from '../lib/source.js';
import { useLoad } from '../lib/state.js';
import { Card, Command } from '../parts/basics.js';
import { Field } from '../parts/form.js';
import { Empty, Loaded } from '../parts/states.js';
import { Preview } from './preview.js';

// Without `names`, the user types the name.
function Comparison({ source, names }) {
  const [etl, setEtl] = useState(names?.[0] ?? '');
  const result = useLoad(async signal => (etl ? resultSource(source, etl, signal) : null), [source.id, etl], { once: true });
  return html`
    <${Card}>
      <div class="fields">
        <${Field} label="ETL" options=${names?.map(name => [name, name])} onChange=${event => setEtl(event.target.value.trim())}
          hint=${names ? undefined : 'The ETLs could not be listed. Type a name and press Enter.'} />
        <${Command} text=${command('orlop get', `${source.bucket.uri}/${source.key}`, '-', '--etl', etl || 'NAME')} />
      </div>
    <//>
    <div class="columns">
      <${Card} title="Input" about=${bytes(source.size)} flush><${Preview} source=${source} /><//>
      <${Card} title="Result" about=${result.data ? bytes(result.data.size) : '–'} flush>
        <${Loaded} result=${result}>${data => (data ? html`<${Preview} source=${data} />` : html`<${Empty} icon="jobs" title="No ETL is chosen" />`)}<//>
      <//>
    </div>`;
}

export function Transform({ source }) {
  const etls = useLoad(() => get('etl'), [], { once: true });
  const usable = etl => !etl.owner || !session.value.me.admin; // administrators also list the ETLs that only their owners can apply
  const names = (etls.data ?? []).filter(etl => etl.stage === 'Running' && usable(etl)).map(etl => etl.id).sort();
  if (names.length) return html`<${Comparison} source=${source} names=${names} />`;
  if (etls.error?.forbidden) return html`<${Comparison} source=${source} />`;
  const how = session.value.me.etl && html`<${Command} text="orlop etl add thumb @image 224x224" />`;
  return html`
    <${Card}>
      <${Loaded} result=${etls}>
        ${() => html`<${Empty} icon="jobs" title="No ETL is running" action=${how}>An ETL transforms objects as they are read. An administrator can add one.<//>`}
      <//>
    <//>`;
}
