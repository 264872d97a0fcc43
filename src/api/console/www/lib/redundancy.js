// What a value of the bucket property `redundancy` costs and survives.
import { plural } from './format.js';

const MAINTENANCE = 4;
const DECOMMISSION = 8;

// Why a member of /v1/orlop/cluster is out of service although it may be running, or undefined.
export function absenceOf(member) {
  const flags = member?.proxy_flags | member?.target_flags;
  return flags & DECOMMISSION ? 'leaving' : flags & MAINTENANCE ? 'maintenance' : undefined;
}

// An object has at most this many copies. A target that is down counts, because the health report shows what it lacks.
export const targetsInService = members => members.filter(member => member.target && !(member.target_flags & (MAINTENANCE | DECOMMISSION))).length;

export const copies = n => (n === 1 ? '1 copy' : `${n} copies`);

// Whether this redundancy asks for more copies than there are targets.
export const isReduced = (value, targets) => !value.includes('+') && Number(value) > targets;

// The second argument is the health report, if it has loaded.
export function labelInEffect(value, { targets, down = 0 } = {}) {
  const label = isReduced(value, targets - down) ? `${copies(targets - down)} instead of ${value}` : describeRedundancy(value).label;
  return down ? `${label} (${plural(down, 'target')} down)` : label;
}

export function describeRedundancy(value) {
  const [first, parity] = value.split('+').map(Number);
  if (parity) return { label: `Erasure code ${value}`, cost: (first + parity) / first, losses: parity, targets: first + parity };
  return { label: copies(first), cost: first, losses: first - 1, targets: first };
}

export function redundancyLabel({ redundancy, ec, provider, backend_bck: backend }, report) {
  const value = ec.enabled ? `${ec.data_slices}+${ec.parity_slices}` : redundancy ?? '1';
  const [label, { losses }] = [labelInEffect(value, report), describeRedundancy(value)];
  if (backend?.name || (provider !== 'ais' && !losses)) return 'In the cloud';
  return provider === 'ais' ? label : `Cache: ${label.toLowerCase()}`;
}

export function explainRedundancy(value, targetCount) {
  const { cost, losses, targets } = describeRedundancy(value);
  const survives = losses ? `survives the loss of ${plural(losses, 'node')}` : 'is lost with its node';
  const text = `1 TB of ${value.includes('+') ? 'objects above 256 KiB' : 'data'} takes ${+cost.toFixed(2)} TB of disk space and ${survives}.`;
  return targetCount < targets ? `${text} That requires ${targets} targets, and the cluster has ${targetCount} in service.` : text;
}

export const REDUNDANCIES = ['1', '2', '3', '4', '2+1', '4+2', '8+3'];
