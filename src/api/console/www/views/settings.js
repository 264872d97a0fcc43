// The settings of a bucket. Each section is a module in settings/.
import { html } from '../vendor/preact.js';
import { bucketProps } from '../lib/native.js';
import { isAdmin } from '../lib/session.js';
import { useLoad } from '../lib/state.js';
import { Card, Page } from '../parts/basics.js';
import { crumbsOf } from '../parts/objects.js';
import { Loaded } from '../parts/states.js';
import { Encryption } from '../settings/encryption.js';
import { Lifecycle } from '../settings/lifecycle.js';
import { Policy } from '../settings/policy.js';
import { Quota } from '../settings/quota.js';
import { Redundancy } from '../settings/redundancy.js';
import { Removal } from '../settings/removal.js';
import { ObjectLock, Versioning } from '../settings/versioning.js';

export function Settings({ bucket }) {
  const props = useLoad(() => bucketProps(bucket), []);
  const own = bucket.provider === 'ais';
  const sections = list => list.filter(Boolean).map(Section => html`<${Section} bucket=${bucket} props=${props.data} />`);
  return html`
    <${Page} title="Settings" crumbs=${crumbsOf(bucket, '')} about=${!own && 'Versions, encryption and policies of a cloud bucket are set in its cloud.'}>
      ${props.data
        ? html`
          <${Card} title="Data protection" flush>${sections(own ? [Redundancy, Versioning, ObjectLock, Encryption] : [Redundancy])}<//>
          ${(own || isAdmin()) && html`<${Card} title="Access and limits" flush>${sections([own && Policy, isAdmin() && Quota])}<//>`}
          ${own && sections([Lifecycle, Removal])}`
        : html`<${Card}><${Loaded} result=${props} /><//>`}
    <//>`;
}
