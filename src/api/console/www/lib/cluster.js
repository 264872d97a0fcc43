// Nodes, rates and jobs, put together from several responses of the native API.
import { sum } from './format.js';
import { now } from './http.js';
import { askJson, bucketOf, get } from './native.js';
import { absenceOf, targetsInService } from './redundancy.js';
import { isAdmin } from './session.js';

const STATS_WAIT_MS = 8000;

const withoutObjects = ({ objects, buckets, repair, replication, ...rest }) => rest;

// The report counts a node in maintenance as up. This gives such nodes their own state, and adds the number of `targets` in service,
// and how many of those are `down`.
function withMembers(report, members) {
  const stateOf = node => absenceOf(members.find(member => member.id === node.id)) ?? node.state;
  const nodes = report.nodes.map(node => ({ ...node, state: stateOf(node) }));
  const down = targetsInService(members.filter(member => (nodes.find(node => node.id === member.id)?.state ?? 'up') !== 'up'));
  return { ...report, nodes, targets: targetsInService(members), down };
}

// Only administrators get the states of objects. In an outage they would mislead, because no object can be read.
export async function loadHealth({ scanTime = '1s', without, signal } = {}) {
  const query = isAdmin() ? { scan_time: scanTime, without } : { objects: false };
  const [report, { members }] = await Promise.all([get('orlop/health', query, { signal, slow: scanTime !== '1s' }), get('orlop/cluster', {}, { signal })]);
  return withMembers(!isAdmin() || (report.serving === false && !without) ? withoutObjects(report) : report, members);
}

// Later entries of a path override earlier ones.
function disksOf(stats, mountpaths, down, rebuilt = []) {
  const working = Object.entries(stats?.capacity.mountpaths ?? {}).map(([path, disk]) => (
    { path, state: 'up', used: Number(disk.used), size: Number(disk.used) + Number(disk.avail) }));
  const listed = (name, state) => (mountpaths?.[name] ?? []).map(path => ({ path, state }));
  const failed = [
    ...rebuilt.map(path => ({ path, state: 'missing', rebuilt: true })),
    ...down.map(disk => (disk.away ? { ...disk, state: 'missing', cause: disk.state } : disk)),
  ];
  const all = [...working, ...listed('waiting_dd', 'draining'), ...listed('disabled', 'disabled'), ...failed];
  return [...new Map(all.map(disk => [disk.path, disk])).values()].sort((a, b) => a.path.localeCompare(b.path));
}

// Statistics fail while a target does not respond. The nodes are needed most then, so that failure is only reported.
export async function loadNodes(signal) {
  let statsError;
  const fromTargets = what => get('cluster', { what }, { signal: AbortSignal.any([signal, AbortSignal.timeout(STATS_WAIT_MS)]) })
    .catch(error => void (statsError = error.name === 'TimeoutError' ? new Error('a target does not respond') : error));
  const [cluster, health, stats, mountpaths, smap] = await Promise.all([
    get('orlop/cluster', {}, { signal }),
    get('orlop/health', { objects: false }, { signal }),
    fromTargets('node_stats'),
    fromTargets('mountpaths'),
    get('daemon', { what: 'smap' }, { signal }),
  ]);
  const nodes = cluster.members.map(member => {
    const reported = health.nodes.find(node => node.id === member.id);
    const target = stats?.target?.[member.target];
    const used = Number(target?.capacity.total_used ?? 0);
    return {
      ...member,
      state: absenceOf(member) ?? reported?.state ?? (member.up ? 'up' : 'down'),
      votes: reported?.voter, // a `voter` of the members is only eligible
      version: reported?.version,
      address: reported?.address ?? member.host,
      primary: member.primary && cluster.leased,
      url: (smap.pmap?.[member.proxy] ?? smap.tmap?.[member.target])?.public_net.direct_url ?? member.url,
      disks: disksOf(target, mountpaths?.targets?.[member.target], health.disks_down.filter(disk => disk.node === member.id), reported?.rebuilt_disks),
      tracker: target?.tracker,
      used,
      size: used + Number(target?.capacity.total_avail ?? 0),
    };
  }).sort((a, b) => a.joined - b.joined);
  recordRates(nodes);
  return { nodes, report: withMembers(withoutObjects(health), cluster.members), statsError, leased: cluster.leased, rates: [...rates] };
}

const RATES_KEPT = 90;
const rates = [];
let previous;

// The difference between two readings of the targets' counters. A restarted target counts from zero.
function recordRates(nodes) {
  const reading = { at: Date.now(), trackers: new Map(nodes.filter(node => node.tracker).map(node => [node.id, node.tracker])) };
  const seconds = previous ? (reading.at - previous.at) / 1000 : Infinity;
  if (seconds < 1 || !reading.trackers.size) return;
  if (seconds > 30) {
    rates.length = 0;
  } else {
    const grownAtTargets = name => sum([...reading.trackers].filter(([id]) => previous.trackers.has(id)), ([id, tracker]) => {
      const [value, before] = [tracker[name] ?? 0, previous.trackers.get(id)[name] ?? 0];
      return value >= before ? value - before : value;
    });
    const grown = name => grownAtTargets(name) + grownAtTargets(`gateway.${name}`);
    const of = (op, requests, sizes) => ({
      requests: sum(requests, grown) / seconds,
      bytes: sum(sizes, grown) / seconds,
      ms: grown(`${op}.ns.total`) / (grown(`${op}.n`) || 1) / 1e6,
    });
    rates.push({
      at: reading.at,
      get: of('get', ['get.n', 'getbatch.n'], ['get.size', 'getbatch.obj.size', 'getbatch.file.size']),
      put: of('put', ['put.n', 'append.n'], ['put.size']),
    });
    rates.splice(0, rates.length - RATES_KEPT);
  }
  previous = reading;
}

// The API has no code for a deliberate stop. These are the ends of its fixed phrases, and the first is AIStore's.
const ON_REQUEST = /: (user abort|skipped on request)$/;

// parts: what each target reports about one job.
function jobOf(parts) {
  const { id, kind, bck, ctlmsg, 'src-bck': from, 'dst-bck': to } = parts[0];
  const times = name => parts.map(part => Date.parse(part[name]));
  const running = parts.some(part => part['end-time'].startsWith('0001'));
  const started = Math.min(...times('start-time').filter(time => time > 0), now());
  const seconds = ((running ? now() : Math.max(...times('end-time'))) - started) / 1000;
  const done = (part, what) => Number(part.stats[`loc-${what}`]) || Number(part.stats[`out-${what}`]);
  const objects = sum(parts, part => done(part, 'objs'));
  const total = sum(parts, part => Number(part['total-objs'] ?? 0));
  const error = parts.map(part => part.err).find(Boolean);
  const aborts = parts.filter(part => part.aborted).map(part => part['abort-err']);
  return {
    id, kind, running, started, seconds, objects, total,
    state: running ? 'running' : error ? 'failed' : !aborts.length ? 'done' : aborts.some(why => ON_REQUEST.test(why)) ? 'stopped' : 'failed',
    targets: parts.map(part => part.target),
    note: ctlmsg,
    cause: error ?? parts.map(part => part['abort-err']).find(Boolean),
    user: parts.map(part => part.user).find(Boolean),
    bucket: (from.name && to.name ? [from, to] : [bck]).filter(one => one.name).map(one => bucketOf(one.name, one.provider).uri).join(' → '),
    bytes: sum(parts, part => done(part, 'bytes')),
    secondsLeft: running && objects > 0 && total > objects ? (seconds * (total - objects)) / objects : undefined,
  };
}

// A later rebalance, or a later resilver on the same targets, does all that an earlier one has left undone.
const supersedes = (later, job) => later.kind === job.kind && later.started > job.started && !later.bucket
  && (job.kind === 'rebalance' || (job.kind === 'resilver' && job.targets.every(target => later.targets.includes(target))));

// Counts, listings, batches, reads and writes are requests rather than work, and a running ETL is a job for as long as it exists.
const NOT_SHOWN = ['summary-bck', 'list', 'get-batch', 'put-copies', 'ec-put', 'ec-get', 'ec-resp', 'etl-inline'];

export async function loadJobs(onlyRunning, signal) {
  const targets = await askJson('cluster?what=qryxstats', {}, { signal });
  const byId = new Map();
  for (const part of Object.entries(targets).flatMap(([target, parts]) => parts.map(one => ({ ...one, target })))) {
    if (!NOT_SHOWN.includes(part.kind)) byId.set(part.id, [...(byId.get(part.id) ?? []), part]);
  }
  const jobs = [...byId.values()].map(jobOf);
  for (const job of jobs) if (job.state === 'failed' && jobs.some(later => supersedes(later, job))) job.state = 'superseded';
  return jobs.filter(job => job.running || !onlyRunning).sort((a, b) => b.running - a.running || b.started - a.started);
}
