// Lifecycle rules. Rules that the console cannot create itself are kept as they are.
import { html } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { bytes, plural } from '../lib/format.js';
import { call, callXml, children, tag, text, unlessMissing } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Badge, Button, Card, Name, Notice, Table } from '../parts/basics.js';
import { Action } from '../parts/dialog.js';
import { conflict, openEditor } from '../parts/editor.js';
import { Field } from '../parts/form.js';
import { Loaded } from '../parts/states.js';

const query = { lifecycle: '' };

// An element in the JSON form of "aws s3api".
function jsonOf(node) {
  const name = node.localName;
  if (name === 'ExpiredObjectDeleteMarker') return node.textContent === 'true';
  if (/Days|^NewerNoncurrentVersions|^ObjectSize/.test(name)) return Number(node.textContent);
  if (!node.children.length && name !== 'Filter') return node.textContent;
  const tags = name === 'And' ? children(node, 'Tag') : [];
  const members = [...node.children].filter(child => !tags.includes(child)).map(child => [child.localName, jsonOf(child)]);
  return { ...Object.fromEntries(members), ...(tags.length > 0 && { Tags: tags.map(jsonOf) }) };
}

function ruleOf(node) {
  const after = (what, name) => text(node, name) && `${what} after ${plural(Number(text(node, name)), 'day')}`;
  const size = (how, name) => text(node, name) && `${how} than ${bytes(Number(text(node, name)))}`;
  const kept = Number(text(node, 'NewerNoncurrentVersions'));
  return {
    id: text(node, 'ID') ?? '',
    enabled: text(node, 'Status') === 'Enabled',
    prefix: text(node, 'Prefix'),
    filters: [
      ...[...node.getElementsByTagName('Tag')].map(pair => `Tagged ${text(pair, 'Key')}=${text(pair, 'Value') ?? ''}`),
      size('Larger', 'ObjectSizeGreaterThan'),
      size('Smaller', 'ObjectSizeLessThan'),
    ].filter(Boolean),
    effects: [
      after('Delete objects', 'Days'),
      text(node, 'Date') && `Delete objects from ${text(node, 'Date').slice(0, 10)}`,
      after('Delete older versions', 'NoncurrentDays'),
      kept && `Keep the newest ${plural(kept, 'older version')}`,
      after('Abort uploads', 'DaysAfterInitiation'),
      text(node, 'ExpiredObjectDeleteMarker') === 'true' && 'Remove delete markers without versions',
    ].filter(Boolean),
    json: jsonOf(node),
    xml: new XMLSerializer().serializeToString(node),
  };
}

const scopeOf = ({ prefix, filters }) => (prefix || filters.length ? [prefix, ...filters].filter(Boolean) : ['All objects']);

const load = async bucket => children(await callXml('GET', bucket, undefined, { query }).catch(unlessMissing), 'Rule').map(ruleOf);

function save(bucket, rules) {
  return call(rules.length ? 'PUT' : 'DELETE', bucket, undefined, { query, xml: rules.length ? tag('LifecycleConfiguration', rules) : undefined });
}

function xmlOf({ id, prefix, days, versions, uploads }) {
  if (!days && !versions && !uploads) throw new Error('Enter at least one number of days.');
  const action = (outer, inner, value) => (value ? tag(outer, [tag(inner, value)]) : '');
  return tag('Rule', [
    tag('ID', id), tag('Filter', [tag('Prefix', prefix)]), tag('Status', 'Enabled'),
    action('Expiration', 'Days', days),
    action('NoncurrentVersionExpiration', 'NoncurrentDays', versions),
    action('AbortIncompleteMultipartUpload', 'DaysAfterInitiation', uploads),
  ]);
}

const Add = ({ bucket, data, check }) => html`
  <${Action} title="Add a lifecycle rule" submit="Add rule" done="Rule added" check=${check}
    run=${values => save(bucket, [...data.map(rule => rule.xml), xmlOf(values)])} command=${values => commands.addRule(bucket, data.map(rule => rule.json), values)}>
    ${({ prefix, days, versions }) => html`
      <div class="fields"><${Field} label="Name" name="id" required /><${Field} label="Prefix" name="prefix" placeholder="All objects" /></div>
      <${Field} label="Delete objects after days" name="days" type="number" min="1" />
      <${Field} label="Delete older versions after days" name="versions" type="number" min="1" />
      <${Field} label="Abort unfinished uploads after days" name="uploads" type="number" min="1" />
      ${(days || versions) && html`
        <${Notice} tone="warn">
          This also deletes existing ${days ? 'objects' : 'versions'} that are old enough, ${prefix ? `under “${prefix}”` : 'in the whole bucket'}, within a few hours.
        <//>`}`}
  <//>`;

function Remove({ bucket, rule, data, check }) {
  const rest = data.filter(one => one.xml !== rule.xml);
  function run() {
    if (rest.length === data.length) throw conflict();
    return save(bucket, rest.map(one => one.xml));
  }
  return html`
    <${Action} title="Remove the lifecycle rule" submit="Remove" done="Rule removed" check=${check} run=${run}
      command=${() => commands.removeRule(bucket, rest.map(one => one.json))}>
      <p>The rule <strong><${Name} text=${rule.id} /></strong> stops applying. No objects are deleted.</p>
    <//>`;
}

export function Lifecycle({ bucket }) {
  const result = useLoad(() => load(bucket), []);
  const columns = [
    { title: 'Rule', cell: rule => html`<div class="badges"><${Name} text=${rule.id} />${!rule.enabled && html`<${Badge}>Disabled<//>`}</div>` },
    { title: 'Applies to', cell: rule => scopeOf(rule).map(line => html`<div><${Name} text=${line} /></div>`) },
    { title: 'Effect', cell: rule => rule.effects.map(effect => html`<div>${effect}</div>`) },
    {
      title: 'Actions',
      class: 'bare actions',
      cell: rule => html`<${Button} kind="quiet" icon="trash" label="Remove the rule ${rule.id}" onClick=${() => openEditor(() => load(bucket), Remove, { bucket, rule })} />`,
    },
  ];
  const add = html`<${Button} icon="plus" disabled=${!result.data} onClick=${() => openEditor(() => load(bucket), Add, { bucket })}>Add a rule<//>`;
  return html`
    <${Card} title="Lifecycle" about="Deletes objects and versions when they reach an age." flush actions=${add}>
      <${Loaded} result=${result}>
        ${rules => (rules.length ? html`<${Table} label="Lifecycle rules" columns=${columns} rows=${rules} />` : html`<p class="card-body muted">No rules.</p>`)}
      <//>
    <//>`;
}
