// The bucket policy.
import { html } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { plural } from '../lib/format.js';
import { call, unlessMissing } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Badge, Notice } from '../parts/basics.js';
import { Action } from '../parts/dialog.js';
import { Field, ifEdited, parsePolicy } from '../parts/form.js';
import { Setting } from './setting.js';

const query = { policy: '' };
const statementsOf = policy => [policy?.Statement ?? []].flat();
const allowsAnyone = policy => statementsOf(policy).some(one => one?.Effect === 'Allow' && JSON.stringify(one.Principal)?.includes('"*"'));

function isPublic(text) {
  try {
    return allowsAnyone(JSON.parse(text));
  } catch {
    return false; // It is still being typed.
  }
}

const load = bucket => call('GET', bucket, undefined, { query }).then(response => JSON.parse(response.responseText), unlessMissing);
const save = (bucket, text) => (parsePolicy(text) ? call('PUT', bucket, undefined, { query, body: text }) : call('DELETE', bucket, undefined, { query }));

const Edit = ({ bucket, data, check }) => html`
  <${Action} title="Change the bucket policy" submit="Save" done="Policy saved" check=${check}
    run=${ifEdited(({ policy }) => save(bucket, policy))} command=${({ policy }) => commands.policy(bucket, policy?.trim())}>
    ${({ policy }) => html`
      <${Field} label="Policy" name="policy" rows="12" value=${data ? JSON.stringify(data, null, 2) : ''}
        hint="JSON in the language of AWS IAM. An empty text removes the policy." />
      ${isPublic(policy) && html`<${Notice} tone="warn">This policy gives access to clients without credentials.<//>`}`}
  <//>`;

export function Policy({ bucket }) {
  const show = policy => (policy
    ? html`<div class="badges"><strong>${plural(statementsOf(policy).length, 'statement')}</strong>${allowsAnyone(policy) && html`<${Badge} tone="warn">Public<//>`}</div>`
    : html`<${Badge}>None<//>`);
  return html`
    <${Setting} title="Policy" about="Allows or denies access in addition to roles." bucket=${bucket} result=${useLoad(() => load(bucket), [])}
      show=${show} load=${load} edit=${Edit} />`;
}
