// Is the data safe, how full is the cluster, and what is it doing?
import { html } from '../vendor/preact.js';
import { loadHealth, loadJobs, loadNodes } from '../lib/cluster.js';
import { bytes, count, milliseconds, plural, sum } from '../lib/format.js';
import { listBuckets } from '../lib/native.js';
import { labelInEffect, redundancyLabel } from '../lib/redundancy.js';
import { href } from '../lib/route.js';
import { useLoad } from '../lib/state.js';
import { Button, Card, Command, Meter, Notice, Page, Table } from '../parts/basics.js';
import { Chart } from '../parts/chart.js';
import { Dialog, DoneButton, open } from '../parts/dialog.js';
import { Health, HealthBar, objectCount } from '../parts/health.js';
import { Empty, Failure, Loaded } from '../parts/states.js';
import { JobProgress, nodeAddress, StateBadge, Usage } from '../parts/status.js';
import { BucketLink, OpenByName, total } from './buckets.js';

const ROWS = 6;

function FullCheck() {
  const health = useLoad(signal => loadHealth({ scanTime: '1m', signal }), [], { once: true });
  return html`
    <${Dialog} title="Full check">
      <p class="muted">Each target examines its objects for up to a minute.</p>
      <${Loaded} result=${health}>${data => html`<${Health} health=${data} />`}<//>
      <${Command} text="orlop health --scan-time 1m --timeout 2m" />
      <${DoneButton} />
    <//>`;
}

const Tile = ({ label, value, note, children }) => html`
  <div class="card tile"><span class="muted">${label}</span><strong>${value ?? '–'}</strong>${children}<small>${note}</small></div>`;

function Tiles({ cluster, health, buckets }) {
  const nodes = cluster?.nodes ?? [];
  const [used, size] = [sum(nodes, node => node.used), sum(nodes, node => node.size)];
  const disks = nodes.filter(node => node.state === 'up').flatMap(node => node.disks);
  const rate = cluster?.statsError ? undefined : cluster?.rates.at(-1);
  return html`
    <div class="tiles">
      <${Tile} label="Disk space used" value=${size ? bytes(used) : undefined} note=${size > 0 && `${bytes(size - used)} free of ${bytes(size)}, before redundancy`}>
        ${size > 0 && html`<${Meter} fills value=${used} total=${size} label="Disk space used" />`}
      <//>
      ${health?.objects
        ? html`<${Tile} label="Objects" value=${count(objectCount(health.objects))} note=${buckets && `in ${plural(buckets.length, 'bucket')}`} />`
        : html`<${Tile} label="Buckets" value=${buckets?.length} />`}
      <${Tile} label="Nodes in service" value=${health && `${health.nodes.filter(node => node.state === 'up').length} of ${health.nodes.length}`}
        note=${cluster && !cluster.statsError && `${plural(disks.filter(disk => disk.state === 'up').length, 'disk')} in service`} />
      <${Tile} label="Requests per second" value=${rate && count(rate.get.requests + rate.put.requests)}
        note=${rate && `${count(rate.get.requests)} reads · ${count(rate.put.requests)} writes`} />
    </div>`;
}

function BucketRows({ buckets, health }) {
  if (!buckets.length) return html`<${Empty} icon="bucket" title="No buckets yet" />`;
  const counts = bucket => health?.buckets?.find(row => row.bucket === bucket.uri);
  const size = bucket => (counts(bucket) ? objectCount(counts(bucket)) : 0);
  const trouble = bucket => (counts(bucket)?.unavailable ?? 0) + (counts(bucket)?.at_risk ?? 0);
  const columns = [
    { title: 'Name', cell: bucket => html`<${BucketLink} bucket=${bucket} />` },
    { title: 'Redundancy', class: health?.down ? '' : 'nowrap', cell: bucket => redundancyLabel(bucket.props, health) },
    ...(health?.buckets ? [
      { title: 'Objects', class: 'number', cell: bucket => total(bucket, count(size(bucket))) },
      { title: 'Health', class: 'optional', cell: bucket => counts(bucket) && html`<${HealthBar} counts=${counts(bucket)} />` },
    ] : []),
  ];
  return html`<${Table} label="Buckets" columns=${columns} rows=${buckets.toSorted((a, b) => a.system - b.system || trouble(b) - trouble(a) || size(b) - size(a)).slice(0, ROWS)} />`;
}

const NODE_COLUMNS = [
  { title: 'Node', cell: node => html`${nodeAddress(node)}<small class="mono">${node.id}</small>` },
  { title: 'State', cell: node => html`<${StateBadge} state=${node.state} />` },
  { title: 'Disk space', cell: node => html`<${Usage} used=${node.used} size=${node.size} label="Disk space of ${node.id}" />` },
];
const problemsFirst = nodes => nodes.toSorted((a, b) => (a.state === 'up') - (b.state === 'up')).slice(0, ROWS);

const estimate = n => (n === null ? 'Unknown' : bytes(n));
const usableColumns = report => [
  { title: 'Redundancy', cell: row => `${labelInEffect(row.redundancy, report)}${row.mirror > 1 ? `, each on ${row.mirror} disks` : ''}` },
  { title: 'Until writes stop', class: 'number', cell: row => estimate(row.bytes) },
  { title: 'Below the high watermark', class: 'number', cell: row => estimate(row.bytes_below_highwm) },
];

const UsableSpace = ({ report, report: { usable: rows } }) => html`
  <${Card} title="Usable space" flush>
    <${Table} label="Usable space" columns=${usableColumns(report)} rows=${rows} />
    <p class="card-body muted">
      ${rows.some(row => row.bytes === null)
        ? 'A target does not report its space.'
        : 'An estimate of how much more data fits. All redundancies share the same disks.'}
    </p>
  <//>`;

const replicationRole = row => (row.replica ? 'Read-only replica' : 'Promoted');
const REPLICATION_COLUMNS = [
  { title: 'Bucket', cell: row => html`${row.bucket}<small>${row.destination && `to ${row.destination} (${row.profile})`}</small>` },
  { title: 'State', cell: row => html`${row.state ?? replicationRole(row)}<small>${row.error}</small>` },
  { title: 'Backlog', class: 'number', cell: row => row.state && count(row.backlog) },
  { title: 'Lag', class: 'number', cell: row => row.state && `${count(row.lag_seconds)} s` },
];

const JOB_COLUMNS = [
  { title: 'Job', cell: job => html`${job.kind}<small>${job.bucket || job.note}</small>` },
  { title: 'Progress', cell: job => html`<${JobProgress} job=${job} />` },
];

const statesOf = report => JSON.stringify([report?.serving, report?.nodes.map(node => node.state)]);

// The nodes are read more often than the objects. A report on the objects is shown only while it agrees with them.
function agreeing(full, brief) {
  if (brief?.serving === false) return { data: brief };
  if (!brief || (!full.data && brief.healthy) || (!full.error && statesOf(full.data) === statesOf(brief))) return full;
  return { data: brief };
}

export function Overview() {
  const cluster = useLoad(loadNodes, [], { every: 2 });
  const states = cluster.data?.nodes.map(node => [node.state, node.disks.map(disk => disk.state)]);
  const full = useLoad(signal => loadHealth({ signal }), [], { every: 15, when: JSON.stringify(states) + statesOf(cluster.data?.report) });
  const health = agreeing(full, cluster.data?.report);
  const buckets = useLoad(listBuckets, [], { every: 15 });
  const jobs = useLoad(signal => loadJobs(true, signal), [], { every: 3 });
  if (buckets.error?.forbidden) return html`<${Page} title="Overview"><${OpenByName} /><//>`;
  if ([0, 502, 503, 504].includes(cluster.error?.status)) return html`<${Page} title="Overview"><${Card}><${Failure} error=${cluster.error} /><//><//>`;
  const rates = cluster.data?.rates ?? [];
  const all = (view, text) => html`<a href=${href(view)}>${text}</a>`;
  const check = html`<${Button} onClick=${() => open(FullCheck)}>Full check<//>`;
  return html`
    <${Page} title="Overview">
      <${Card}><${Loaded} result=${health}>${data => html`<${Health} health=${data} action=${data.objects && check} />`}<//><//>
      ${cluster.data?.statsError && html`<${Notice} tone="warn">Disk space and rates are not available: ${cluster.data.statsError.message}<//>`}
      <${Tiles} cluster=${cluster.data} health=${health.data} buckets=${buckets.data} />
      ${cluster.data?.report.usable && html`<${UsableSpace} report=${cluster.data.report} />`}
      <div class="columns">
        ${!cluster.data?.statsError && html`
          <${Card} title="Throughput">
            <${Chart} label="Throughput" rates=${rates} field="bytes" format=${n => `${bytes(n)}/s`} base=${1024} least=${2048} />
          <//>
          <${Card} title="Average latency"><${Chart} label="Latency" rates=${rates} field="ms" format=${milliseconds} base=${10} least=${1} /><//>`}
        <${Card} title="Buckets" flush actions=${all('buckets', 'All buckets')}>
          <${Loaded} result=${buckets}>${data => html`<${BucketRows} buckets=${data} health=${health.data} />`}<//>
        <//>
        <${Card} title="Nodes" flush actions=${all('nodes', 'All nodes')}>
          <${Loaded} result=${cluster}>${data => html`<${Table} label="Nodes" columns=${NODE_COLUMNS} rows=${problemsFirst(data.nodes)} />`}<//>
        <//>
      </div>
      ${health.data?.replication?.length > 0 && html`
        <${Card} title="Replication" flush>
          <${Table} label="Replication" columns=${REPLICATION_COLUMNS} rows=${health.data.replication} />
        <//>`}
      <${Card} title="Running jobs" flush actions=${all('jobs', 'All jobs')}>
        <${Loaded} result=${jobs}>
          ${data => (data.length ? html`<${Table} label="Running jobs" columns=${JOB_COLUMNS} rows=${data} />` : html`<p class="card-body muted">No job is running.</p>`)}
        <//>
      <//>
    <//>`;
}
