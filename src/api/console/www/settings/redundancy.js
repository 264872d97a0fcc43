// How many copies a bucket keeps, and what that costs.
import { html } from '../vendor/preact.js';
import { command } from '../lib/format.js';
import { act, bucketProps, get } from '../lib/native.js';
import { describeRedundancy, explainRedundancy, REDUNDANCIES, redundancyLabel, targetsInService } from '../lib/redundancy.js';
import { useLoad } from '../lib/state.js';
import { Notice } from '../parts/basics.js';
import { Action } from '../parts/dialog.js';
import { Field, ifEdited } from '../parts/form.js';
import { Setting } from './setting.js';

function useTargetCount() {
  return useLoad(async () => targetsInService((await get('orlop/cluster')).members), []).data;
}

export function RedundancyField({ value, chosen = value }) {
  const options = [...new Set([...REDUNDANCIES, value])].map(one => {
    const { label, cost } = describeRedundancy(one);
    return [one, `${label} (${+cost.toFixed(2)}× the space)`];
  });
  return html`<${Field} label="Redundancy" name="redundancy" options=${options} value=${value} hint=${explainRedundancy(chosen, useTargetCount())} />`;
}

const load = async bucket => (await bucketProps(bucket)).redundancy ?? '1';

const Edit = ({ bucket, data: now, check }) => html`
  <${Action} title="Change redundancy" submit="Save" done="Redundancy changed" check=${check}
    run=${ifEdited(({ redundancy }) => act('PATCH', bucket.path, 'set-bprops', { redundancy }))}
    command=${({ redundancy }) => command('orlop bucket props set', bucket.uri, `redundancy=${redundancy}`)}>
    ${({ redundancy = now }) => html`
      <${RedundancyField} value=${now} chosen=${redundancy} />
      <p>A rebalance converts the existing objects while the bucket stays in use.</p>
      ${describeRedundancy(redundancy).losses < describeRedundancy(now).losses && html`
        <${Notice} tone="warn">Copies or slices will be deleted, and the bucket will survive fewer failures. Run a scrub first to verify those that remain.<//>`}`}
  <//>`;

export function Redundancy({ bucket, props }) {
  const targets = useTargetCount();
  const plain = !props.ec.enabled && !props.backend_bck?.name;
  const about = bucket.provider === 'ais' ? 'How many failures the objects survive.' : 'How many failures the cached copies survive. The cloud keeps the objects.';
  const show = () => html`<strong>${redundancyLabel(props, { targets })}</strong>${plain && html`<small>${explainRedundancy(props.redundancy ?? '1', targets)}</small>`}`;
  return html`
    <${Setting} title="Redundancy" about=${about} bucket=${bucket} result=${{ data: props }} show=${show} load=${load} edit=${Edit} />`;
}
