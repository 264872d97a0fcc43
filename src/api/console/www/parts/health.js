// The report of `orlop health` as a picture.
import { html } from '../vendor/preact.js';
import { capital, count, duration, plural, sum } from '../lib/format.js';
import { copies, isReduced } from '../lib/redundancy.js';
import { isAdmin } from '../lib/session.js';
import { Badge } from './basics.js';
import { Icon } from './icon.js';

const STATES = [
  ['healthy', 'Healthy'], ['degraded', 'Degraded'], ['at_risk', 'At risk'],
  ['unavailable', 'Unavailable'], ['unprotected', 'Unprotected'], ['unchecked', 'Unchecked'],
];

export const objectCount = counts => sum(STATES, ([state]) => counts[state]);

export function HealthBar({ counts }) {
  const present = STATES.filter(([state]) => counts[state] > 0);
  const label = present.map(([state, name]) => `${count(counts[state])} ${name.toLowerCase()}`).join(', ') || 'No objects';
  return html`
    <div class="health-bar" role="img" aria-label=${label} title=${label}>
      ${present.map(([state]) => html`<div class=${state} style=${{ flexGrow: counts[state] }} />`)}
    </div>`;
}

// The worst state of a bucket's objects.
export function HealthBadge({ counts, empty = 'Empty' }) {
  const tones = { unavailable: 'bad', at_risk: 'bad', degraded: 'warn', unprotected: '', unchecked: '', healthy: 'good' };
  if (counts.incomplete && !counts.unavailable) return html`<${Badge} tone="bad">May be unavailable<//>`;
  const worst = Object.keys(tones).find(state => counts[state] > 0);
  return html`<${Badge} tone=${tones[worst]}>${STATES.find(([state]) => state === worst)?.[1] ?? empty}<//>`;
}

// [tone, title, sentence]. It claims no more than the report shows.
function verdict({ healthy, serving, objects, nodes, buckets, usable, targets }) {
  const having = state => nodes.filter(node => node.state === state).length;
  const absent = [['maintenance', 'in maintenance'], ['leaving', 'leaving']].filter(([state]) => having(state)).map(([state, text]) => `, ${having(state)} ${text}`);
  const up = `${having('up')} of ${plural(nodes.length, 'node')} in service${absent.join('')}.`;
  // The objects of a single node count as unprotected instead.
  const reduced = nodes.length > 1 && usable?.some(row => isReduced(row.redundancy, targets))
    && ['warn', 'Redundancy is reduced', `${up} With ${plural(targets, 'target')}, objects have at most ${copies(targets)}, although buckets specify more.`];
  if (serving === false) return ['bad', 'The cluster is unavailable', `${up} This node cannot reach a majority of the voters, so it serves no reads or writes.`];
  if (!objects && healthy && reduced) return reduced;
  if (!objects) return [healthy ? 'good' : 'warn', healthy ? (absent.length ? 'No problems found' : 'All nodes and disks are up') : 'The cluster needs attention', isAdmin() ? `${up} The state of the objects is not known yet.` : 'Administrators also see the state of the objects.'];
  if (objects.unavailable) return ['bad', 'Some data is unavailable', `${up} Unavailable objects can be read again when their node or disk returns.`];
  if (buckets.some(row => row.incomplete)) return ['bad', 'Some data may be unavailable', `${up} More nodes or disks have failed than a bucket tolerates.`];
  if (objects.at_risk) return ['bad', 'Some data is at risk', `${up} The loss of one more node can make it unreadable.`];
  if (objects.degraded) return ['warn', 'Redundancy is reduced', `${up} Degraded objects survive the loss of at least one more node.`];
  if (!healthy) return ['warn', 'The cluster needs attention', up];
  if (reduced) return reduced;
  if (objects.unprotected) return ['info', 'Healthy, but some data has only one copy', `${up} Unprotected objects are lost if their node is lost.`];
  if (objects.unchecked) return ['good', 'No problems found', `${up} The quick check did not reach every object.`];
  return ['good', 'Your data is safe', `${up} Every object has all the redundancy that its bucket specifies.`];
}

function voterWarning({ serving, majority_at_risk: atRisk, nodes }) {
  if (atRisk) return ' If one more voter fails, the whole cluster stops until a majority of the voters is back.';
  return serving && nodes.length > 1 && nodes.filter(node => node.voter).length === 1 && ' Only the primary votes. If it fails, the whole cluster stops.';
}

function repairText({ running, waiting, objects_left: left, seconds_left: seconds }) {
  return `${plural(left, 'object')} left${waiting ? ', waiting for space' : !running ? ', not running' : seconds === null ? '' : `, about ${duration(seconds)}`}`;
}

const FINDINGS_SHOWN = 3;

// Adds the address behind the first mention of a node, but not inside a quoted command.
const withAddresses = (line, nodes) => nodes.filter(node => node.address).reduce((text, { id, target, address }) => {
  const mention = [`node ${id}`, `node ${target || id}`, `such as ${target || id}`].find(words => text.split('"')[0].includes(words));
  return mention ? text.replace(mention, () => `${mention} (${address})`) : text;
}, line);

function Findings({ title, lines, nodes }) {
  const list = some => html`<ul>${some.map(line => html`<li>${capital(withAddresses(line, nodes))}</li>`)}</ul>`;
  const more = lines.slice(FINDINGS_SHOWN);
  return lines.length > 0 && html`
    <div>
      <h3>${title}</h3>
      ${list(lines.slice(0, FINDINGS_SHOWN))}
      ${more.length > 0 && html`<details><summary>${more.length} more</summary>${list(more)}</details>`}
    </div>`;
}

export function Health({ health, action }) {
  const [tone, title, sentence] = verdict(health);
  const { objects, repair } = health;
  const problems = [...health.problems, ...(health.warnings ?? []), ...health.notes];
  const repairs = repair ? [...(repair.objects_left ? [repairText(repair)] : []), ...repair.blockers] : [];
  return html`
    <div class="health">
      <div class="verdict ${tone}">
        <div class="verdict-icon"><${Icon} name=${tone === 'good' || tone === 'info' ? 'safe' : 'warning'} /></div>
        <div><h2>${title}</h2><p class="muted">${sentence}${voterWarning(health)}</p></div>
        ${action}
      </div>
      ${objects && html`
        <${HealthBar} counts=${objects} />
        <dl class="health-legend">
          ${STATES.map(([state, name]) => html`<div class="${state} ${objects[state] ? '' : 'none'}"><dt>${name}</dt><dd>${count(objects[state])}</dd></div>`)}
        </dl>`}
      ${problems.length + repairs.length > 0 && html`
        <div class="findings"><${Findings} title="Problems" lines=${problems} nodes=${health.nodes} /><${Findings} title="Repair" lines=${repairs} nodes=${health.nodes} /></div>`}
    </div>`;
}
