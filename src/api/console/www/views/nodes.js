// Nodes and their disks, and their maintenance.
import { html } from '../vendor/preact.js';
import { loadHealth, loadNodes } from '../lib/cluster.js';
import { command, duration, fromNanoseconds, plural, time } from '../lib/format.js';
import { encode } from '../lib/http.js';
import { act, call } from '../lib/native.js';
import { copies, describeRedundancy, isReduced, targetsInService } from '../lib/redundancy.js';
import { isAdmin } from '../lib/session.js';
import { useLoad } from '../lib/state.js';
import { Badge, Button, Card, Command, Facts, Name, Notice, Page, Table } from '../parts/basics.js';
import { Action, Dialog, DoneButton, open } from '../parts/dialog.js';
import { Loaded } from '../parts/states.js';
import { nodeAddress, StateBadge, Usage } from '../parts/status.js';
import { diskAction } from './disks.js';

const change = (action, node) => act('PUT', 'cluster', action, { sids: [node.target || node.proxy] });
const useLosses = node => useLoad(signal => loadHealth({ scanTime: '10s', without: node.target, signal }), [], { once: true });

function copiesWithout(others, usable) {
  const targets = targetsInService(others);
  const tooWide = usable.find(row => describeRedundancy(row.redundancy).targets > targets && !isReduced(row.redundancy, targets));
  return [
    usable.some(row => isReduced(row.redundancy, targets))
      ? `Objects will have at most ${copies(targets)}, although buckets specify more.`
      : !tooWide && 'All buckets keep their redundancy.',
    tooWide && `The erasure code ${tooWide.redundancy} requires ${describeRedundancy(tooWide.redundancy).targets} targets, and ${targets} will be in service.`,
  ];
}

// Other proxies take the place of a voter. A node in maintenance remains a voter, and with fewer than three proxies only one votes.
function votersWithout(node, others, leaves) {
  if (!node.voter) return 'The voters do not change.';
  const eligible = others.filter(other => other.voter);
  if (leaves && eligible.length < 3) return 'Only the primary will vote. If it fails, the whole cluster stops.';
  const majority = Math.floor([node, ...others].filter(one => one.votes).length / 2) + 1;
  const spare = eligible.filter(other => other.up).length - majority;
  if (spare > 0 || (leaves && eligible.every(other => other.up))) return 'The other proxies keep a majority of the voters, also if one of them fails.';
  return `Once this node has stopped, ${spare < 0 ? 'the voters have no majority, and the whole cluster stops' : 'the loss of one more voter stops the whole cluster'}.`;
}

// Describes the copies and voters that remain while the node is in maintenance, or after it has left.
function Consequences({ id, leaves }) {
  function show({ nodes, report }) {
    const [node, others] = [nodes.find(one => one.id === id), nodes.filter(one => one.id !== id)];
    const lines = node && [...(node.target ? copiesWithout(others, report.usable ?? []) : []), votersWithout(node, others, leaves)];
    return html`<${Notice} tone="warn">${lines?.filter(Boolean).join(' ') ?? 'This node has left the cluster.'}<//>`;
  }
  return html`<${Loaded} result=${useLoad(loadNodes, [], { once: true })}>${show}<//>`;
}

const StartMaintenance = ({ node }) => html`
  <${Action} title="Start maintenance" submit="Start maintenance" done="Maintenance started"
    run=${() => change('start-maintenance', node)} command=${() => command('orlop cluster maintenance start', node.target || node.proxy)}>
    <p>Node <strong>${nodeAddress(node)}</strong> (${node.id}) stops serving objects, and a rebalance moves them to the other targets. Stop the node only after that job has finished.</p>
    <${Consequences} id=${node.id} />
  <//>`;

const StopMaintenance = ({ node }) => html`
  <${Action} title="End maintenance" submit="End maintenance" done="Maintenance ended"
    run=${() => change('stop-maintenance', node)} command=${() => command('orlop cluster maintenance stop', node.target || node.proxy)}>
    <p>Node <strong>${nodeAddress(node)}</strong> (${node.id}) returns to service, and a rebalance moves its objects back.</p>
    ${!node.up && html`<${Notice} tone="warn">This node is not running. Start it first, or it will count as down.<//>`}
  <//>`;

const IsPrimary = () => html`
  <${Dialog} title="Decommission the node">
    <${Notice} tone="warn">The primary cannot be decommissioned. Make another proxy the primary first, with this command.<//>
    <${Command} text="orlop cluster primary set NODE" /><${DoneButton} />
  <//>`;

const Decommission = ({ node }) => (node.primary ? html`<${IsPrimary} />` : html`
  <${Action} title="Decommission the node" submit="Decommission" danger confirm=${node.id} done="Decommission started"
    run=${() => change('decommission-node', node)} command=${() => command('orlop cluster decommission', node.target || node.proxy)}>
    <${Notice} tone="warn">
      Its objects move to the other targets. Then the node leaves the cluster and shuts down. Unflushed appends and abandoned uploads on it are lost.
    <//>
    <${Consequences} id=${node.id} leaves />
  <//>`);

const CancelDecommission = ({ node }) => html`
  <${Action} title="Cancel the decommission" submit="Return to service" done="Decommission cancelled"
    run=${() => act('POST', 'orlop', 'cancel-decommission', undefined, node.target || node.proxy)}
    command=${() => command('orlop cluster decommission --cancel', node.target || node.proxy)}>
    <p>Node <strong>${nodeAddress(node)}</strong> (${node.id}) stays in the cluster.</p>
  <//>`;

function Losses({ objects, buckets }) {
  const unchecked = objects.unchecked > 0 && ` The check did not reach ${plural(objects.unchecked, 'object')}.`;
  if (!objects.unavailable && !buckets.some(row => row.incomplete)) return html`<${Notice} tone="warn">No object was found that only this node stores.${unchecked}<//>`;
  const lost = row => `${row.estimated ? 'about ' : ''}${plural(row.unavailable, 'object')}${row.incomplete ? ' or more' : ''}`;
  return html`
    <${Notice} tone="warn">
      These objects will be lost for good.${unchecked}
      <ul class="names">${buckets.filter(row => row.unavailable || row.incomplete).map(row => html`<li>${row.bucket}: ${lost(row)}</li>`)}</ul>
    <//>`;
}

function DeclareLost({ node }) {
  const losses = useLosses(node);
  const known = losses.data || !node.target;
  async function run() {
    if (!known) throw new Error('It is not known yet what would be lost.');
    await call('DELETE', `orlop/members/${encode(node.id)}`, { query: { lost: true } });
  }
  return html`
    <${Action} title="Declare the node lost" submit="Declare lost" danger confirm=${node.id} done="Node removed"
      run=${run} command=${() => command('orlop cluster remove', node.id, '--lost')}>
      <p>Do this only if the disks of <strong>${nodeAddress(node)}</strong> (${node.id}) will never return. The cluster removes the node and repairs what it can from other copies.</p>
      ${node.target && html`<${Loaded} result=${losses}>${Losses}<//>`}
    <//>`;
}

const ACTIONS = {
  up: [['Maintenance…', StartMaintenance], ['Decommission…', Decommission]],
  maintenance: [['End maintenance…', StopMaintenance], ['Decommission…', Decommission]],
  leaving: [['Cancel decommission…', CancelDecommission]],
  down: [['Declare lost…', DeclareLost]],
};

function Node({ node }) {
  const title = html`
    <span class="badges">${nodeAddress(node)}<${StateBadge} state=${node.state} />${node.primary && html`<${Badge} tone="info">Primary<//>`}</span>`;
  const actions = isAdmin() && ACTIONS[node.state]?.map(([label, dialog]) => html`<${Button} onClick=${() => open(dialog, { node })}>${label}<//>`);
  const facts = [
    ['ID', html`<span class="mono">${node.id}</span>`],
    ['Role', [node.proxy && 'Proxy', node.target && 'Target', node.votes && 'Voter'].filter(Boolean).join(', ')],
    ['Failure domain', node.label && html`<${Name} text=${node.label} />`],
    ['Version', node.version],
    ['Uptime', node.tracker && duration(node.tracker['up.ns.time'] / 1e9)],
    ['Down since', !node.up && node.down > 0 && time(fromNanoseconds(node.down))],
  ];
  function button(disk) {
    const [label, dialog] = diskAction(disk) ?? [];
    return label && html`<${Button} kind="quiet" onClick=${() => open(dialog, { node, disk })}>${label}<//>`;
  }
  const columns = [
    { title: 'Disk', class: 'mono half', cell: disk => html`<${Name} text=${disk.path} />` },
    { title: 'State', class: 'fifth', cell: disk => html`<${StateBadge} state=${disk.state} />` },
    { title: 'Space', class: 'optional', cell: disk => html`<${Usage} used=${disk.used} size=${disk.size} label="Space of ${disk.path}" />` },
    { title: 'Actions', class: 'bare actions', cell: disk => isAdmin() && button(disk) },
  ];
  return html`
    <${Card} title=${title} actions=${actions} flush>
      <div class="card-body summary"><${Facts} facts=${facts} /></div>
      ${node.disks.length > 0 && html`<${Table} label="Disks of ${node.id}" columns=${columns} rows=${node.disks} />`}
    <//>`;
}

export function Nodes() {
  const cluster = useLoad(loadNodes, [], { every: 3 });
  const show = ({ nodes, statsError, leased }) => html`
    ${!leased && html`<${Notice} tone="warn">The cluster is unavailable. This node cannot reach a majority of the voters, so these states may be out of date.<//>`}
    ${statsError && html`<${Notice} tone="warn">The disks are not shown: ${statsError.message}<//>`}
    ${nodes.map(node => html`<${Node} key=${node.id} node=${node} />`)}`;
  return html`<${Page} title="Nodes"><${Loaded} result=${cluster}>${show}<//><//>`;
}
