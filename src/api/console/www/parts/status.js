// How nodes and jobs are shown, both in the overview and in their own views.
import { html } from '../vendor/preact.js';
import { bytes, capital, count, duration, plural } from '../lib/format.js';
import { Badge, Meter } from './basics.js';

const TONES = { up: 'good', done: 'good', running: 'info', maintenance: 'info', leaving: 'warn', draining: 'warn', unreachable: 'warn', stopped: '', superseded: '', disabled: '' };

export const StateBadge = ({ state }) => html`<${Badge} tone=${TONES[state] ?? 'bad'}>${capital(state)}<//>`;

export const nodeAddress = node => node.url?.replace(/^\w+:\/\//, '') ?? node.address;

export function Usage({ used, size, label }) {
  if (!size) return html`<span class="muted">–</span>`;
  return html`<div class="usage"><${Meter} fills value=${used} total=${size} label=${label} /><small>${bytes(used)} of ${bytes(size)}</small></div>`;
}

export function JobProgress({ job }) {
  const objects = job.running && job.total ? `${count(job.objects)} of ${plural(job.total, 'object')}` : plural(job.objects, 'object');
  const left = job.secondsLeft === undefined ? '' : ` · about ${duration(job.secondsLeft)} left`;
  return html`
    <div class="usage progress">
      ${job.running && html`<${Meter} value=${job.objects} total=${job.total} label="Progress of ${job.kind}" />`}
      <small>${objects} · ${bytes(job.bytes)}${left}</small>
    </div>`;
}
