// What a value of the bucket property `redundancy` costs and survives.
import { plural } from './format.js';

export function describeRedundancy(value) {
  const [first, parity] = value.split('+').map(Number);
  if (parity) return { label: `Erasure code ${value}`, cost: (first + parity) / first, losses: parity, targets: first + parity };
  return { label: first === 1 ? '1 copy' : `${first} copies`, cost: first, losses: first - 1, targets: first };
}

export function redundancyLabel({ redundancy, ec, provider, backend_bck: backend }) {
  const { label, losses } = describeRedundancy(ec.enabled ? `${ec.data_slices}+${ec.parity_slices}` : redundancy ?? '1');
  if (backend?.name || (provider !== 'ais' && !losses)) return 'In the cloud';
  return provider === 'ais' ? label : `Cache: ${label.toLowerCase()}`;
}

export function explainRedundancy(value, targetCount) {
  const { cost, losses, targets } = describeRedundancy(value);
  const survives = losses ? `survives the loss of ${plural(losses, 'node')}` : 'is lost with its node';
  const text = `1 TB of ${value.includes('+') ? 'objects above 256 KiB' : 'data'} takes ${+cost.toFixed(2)} TB of disk space and ${survives}.`;
  return targetCount < targets ? `${text} That requires ${targets} targets, and the cluster has ${targetCount}.` : text;
}

export const REDUNDANCIES = ['1', '2', '3', '4', '2+1', '4+2', '8+3'];
