// Running and recent jobs.
import { html } from '../vendor/preact.js';
import { loadJobs } from '../lib/cluster.js';
import { command, duration, time } from '../lib/format.js';
import { act, get } from '../lib/native.js';
import { isAdmin, session } from '../lib/session.js';
import { useLoad } from '../lib/state.js';
import { Button, Card, Name, Notice, Page, Table } from '../parts/basics.js';
import { Action, open } from '../parts/dialog.js';
import { Field } from '../parts/form.js';
import { Empty, Loaded } from '../parts/states.js';
import { JobProgress, StateBadge } from '../parts/status.js';

const KINDS = [
  ['scrub', 'Scrub: verify and repair all data'],
  ['rebalance', 'Rebalance: move objects to their owners'],
  ['cleanup-store', 'Cleanup: delete orphaned files'],
  ['lifecycle', 'Lifecycle: apply the rules now'],
];

const Start = () => html`
  <${Action} title="Start a job" submit="Start" done="Job started"
    run=${({ kind }) => act('PUT', 'cluster', 'start', { Kind: kind })} command=${({ kind }) => command('orlop job start', kind)}>
    ${({ kind }) => html`
      <${Field} label="Job" name="kind" options=${KINDS} hint="Jobs are throttled in favor of clients." />
      ${kind === 'lifecycle' && html`<${Notice} tone="warn">Objects and versions that have expired are deleted now.<//>`}`}
  <//>`;

async function stop(id) {
  const state = async () => (await loadJobs(false)).find(job => job.id === id)?.state;
  const ran = await state() === 'running';
  if (ran) await act('PUT', 'cluster', 'stop', { ID: id });
  if (!ran || await state() === 'done') throw new Error('The job was not stopped, because it had already ended.');
}

const Stop = ({ job }) => html`
  <${Action} title="Stop the job" submit="Stop" danger done="Job stopped"
    run=${() => stop(job.id)} command=${() => command('orlop job stop', job.id)}>
    <p>The ${job.kind} job stops on all targets. What it has done is not undone, and the rest remains undone until you start it again.</p>
  <//>`;

const mayStop = job => isAdmin() || (job.user === session.value.me.user && !session.value.me.narrowed);

const COLUMNS = [
  {
    title: 'Job',
    cell: job => html`
      <strong>${job.kind}</strong><small><${Name} text=${[job.id, job.bucket, job.user, job.note].filter(Boolean).join(' · ')} /></small>
      ${job.cause && html`<div><${Name} text=${job.cause} /></div>`}`,
  },
  { title: 'State', cell: job => html`<${StateBadge} state=${job.state} />` },
  { title: 'Progress', cell: job => html`<${JobProgress} job=${job} />` },
  { title: 'Started', class: 'optional nowrap muted', cell: job => time(job.started) },
  { title: 'Duration', class: 'optional number', cell: job => duration(job.seconds) },
  { title: 'Actions', class: 'bare actions', cell: job => job.running && mayStop(job) && html`<${Button} onClick=${() => open(Stop, { job })}>Stop…<//>` },
];

export function Jobs() {
  const jobs = useLoad(signal => loadJobs(false, signal), [], { every: 2 });
  // Without a majority, the query for jobs fails only after seconds, and blames a single target.
  const outage = useLoad(signal => get('orlop/cluster', {}, { signal }), [], { every: 2 }).data?.leased === false;
  const start = isAdmin() && html`<${Button} kind="primary" icon="plus" onClick=${() => open(Start)}>Start a job<//>`;
  const show = rows => (rows.length
    ? html`<${Table} label="Jobs" columns=${COLUMNS} rows=${rows} rowKey=${job => job.id} />`
    : html`<${Empty} icon="jobs" title="No jobs yet">Rebalances, copies and scrubs appear here.<//>`);
  const content = outage
    ? html`<${Empty} icon="warning" tone="bad" title="The cluster is unavailable">This node cannot reach a majority of the voters, so it cannot list jobs.<//>`
    : html`<${Loaded} result=${jobs}>${show}<//>`;
  return html`<${Page} title="Jobs" actions=${start}><${Card} flush>${content}<//><//>`;
}
