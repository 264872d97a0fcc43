// The default encryption of a bucket.
import { html } from '../vendor/preact.js';
import { commands } from '../lib/commands.js';
import { call, callXml, tag, text, unlessMissing } from '../lib/s3.js';
import { useLoad } from '../lib/state.js';
import { Action } from '../parts/dialog.js';
import { Field, ifEdited } from '../parts/form.js';
import { OFF, on, Setting } from './setting.js';

const ALGORITHMS = [['', 'Off'], ['AES256', 'Master key (SSE-S3)'], ['aws:kms', 'Named key (SSE-KMS)']];
const query = { encryption: '' };

async function load(bucket) {
  const root = await callXml('GET', bucket, undefined, { query }).catch(unlessMissing);
  return { algorithm: text(root, 'SSEAlgorithm') ?? '', key: text(root, 'KMSMasterKeyID'), bucketKey: text(root, 'BucketKeyEnabled') };
}

function save(bucket, { algorithm, key }, { bucketKey }) {
  if (!algorithm) return call('DELETE', bucket, undefined, { query });
  const rule = tag('Rule', [tag('ApplyServerSideEncryptionByDefault', [tag('SSEAlgorithm', algorithm), tag('KMSMasterKeyID', key)]), tag('BucketKeyEnabled', bucketKey)]);
  return call('PUT', bucket, undefined, { query, xml: tag('ServerSideEncryptionConfiguration', [rule]) });
}

const Edit = ({ bucket, data, check }) => html`
  <${Action} title="Change encryption" submit="Save" done="Encryption saved" check=${check}
    run=${ifEdited(values => save(bucket, values, data))} command=${({ algorithm, key }) => commands.encryption(bucket, algorithm, key)}>
    ${({ algorithm }) => html`
      <${Field} label="Encrypt new objects" name="algorithm" options=${ALGORITHMS} value=${data.algorithm}
        hint="Existing objects stay as they are. If the nodes’ master key file is lost, encrypted objects are lost." />
      ${algorithm === 'aws:kms' && html`<${Field} label="Key name" name="key" required value=${data.key} hint="Create a key with “orlop s3 kms add NAME”." />`}`}
  <//>`;

export function Encryption({ bucket }) {
  const show = ({ algorithm, key }) => (algorithm ? on('Enabled', key ? `With the key ${key}` : 'With the master key') : OFF);
  return html`
    <${Setting} title="Encryption" about="Encrypts new objects on disk." bucket=${bucket} result=${useLoad(() => load(bucket), [])}
      show=${show} load=${load} edit=${Edit} />`;
}
