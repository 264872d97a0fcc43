// The settings of a bucket. Each section is a module in settings/.
import { html } from '../vendor/preact.js';
import { bucketProps, cloudOf } from '../lib/native.js';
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
  const cloud = cloudOf(bucket, props.data);
  const sections = list => list.filter(Boolean).map(Section => html`<${Section} bucket=${bucket} props=${props.data} />`);
  return html`
    <${Page} title="Settings" crumbs=${crumbsOf(bucket, '')} about=${cloud && `Versions, encryption and ${own ? 'lifecycle rules' : 'policies'} of ${cloud} are set in its cloud.`}>
      ${props.data
        ? html`
          <${Card} title="Data protection" flush>${sections(cloud ? [Redundancy] : [Redundancy, Versioning, ObjectLock, Encryption])}<//>
          ${(own || isAdmin()) && html`<${Card} title="Access and limits" flush>${sections([own && Policy, isAdmin() && Quota])}<//>`}
          ${own && sections([!cloud && Lifecycle, Removal])}`
        : html`<${Card}><${Loaded} result=${props} /><//>`}
    <//>`;
}
