// The commands for uploads, folders, versions, tags and the S3 settings of buckets.
import { command } from './format.js';

const uri = (bucket, key) => `${bucket.uri}/${key}`;

// An empty value removes the setting.
const setting = (bucket, name, value) => command(`orlop bucket settings ${value ? 'set' : 'rm'}`, bucket.uri, name, value);

function ruleOf({ id, prefix, days, versions, uploads }) {
  const action = (name, value) => (value ? { [name]: Number(value) } : undefined);
  return {
    ID: id,
    Status: 'Enabled',
    Filter: { Prefix: prefix },
    Expiration: action('Days', days),
    NoncurrentVersionExpiration: action('NoncurrentDays', versions),
    AbortIncompleteMultipartUpload: action('DaysAfterInitiation', uploads),
  };
}

// paths: of the files, relative to the prefix. "put -r" leaves the name of its directory out, so the destination has that name.
function upload(bucket, prefix, paths) {
  const files = paths.filter(path => !path.includes('/')).map(path => `./${path}`);
  const folders = new Set(paths.filter(path => path.includes('/')).map(path => path.split('/')[0]));
  return [
    ...(files.length ? [command('orlop put', files, uri(bucket, prefix))] : []),
    ...[...folders].map(folder => command('orlop put -r', `./${folder}`, uri(bucket, `${prefix}${folder}/`))),
  ].join(' && ');
}

const lifecycle = (bucket, rules) => setting(bucket, 'lifecycle', rules.length > 0 && JSON.stringify({ Rules: rules }));

// For actions that have no orlop command.
const aws = (start, ...words) => command(`aws ${start}`, words, '--endpoint-url', `${location.origin}/s3`);

// orlop ends a tag's key at the first "=", and takes a word that begins with "-" for an option.
function setTags(bucket, key, tags) {
  if (tags.some(([name]) => name.includes('='))) {
    return aws('s3api put-object-tagging', '--bucket', bucket.name, `--key=${key}`, '--tagging', JSON.stringify({ TagSet: tags.map(([Key, Value]) => ({ Key, Value })) }));
  }
  return command(`orlop tags ${tags.length ? 'set' : 'rm'}`, uri(bucket, key), tags.some(([name]) => name.startsWith('-')) && '--', tags.map(tag => tag.join('=')));
}

export const commands = {
  upload,
  setTags,
  newFolder: (bucket, key) => aws('s3api put-object', '--bucket', bucket.name, `--key=${key}`),
  deleteLocked: bucket => aws('s3 rb', `s3://${bucket.name}`),
  restoreVersion: (bucket, key, id) => command('orlop versions restore', uri(bucket, key), id),
  deleteVersion: (bucket, key, id) => command('orlop versions rm', uri(bucket, key), id),
  versioning: (bucket, status) => setting(bucket, 'versioning', status === 'Enabled' ? 'on' : 'suspended'),
  lock: (bucket, mode, days) => setting(bucket, 'object-lock', mode ? `${mode.toLowerCase()}:${days}d` : 'on'),
  encryption: (bucket, algorithm, key) => setting(bucket, 'encryption', algorithm === 'aws:kms' ? `kms:${key || 'KEY'}` : algorithm && 'on'),
  policy: (bucket, any) => setting(bucket, 'policy', any && '@policy.json'),
  // The command replaces all rules. `kept` has the other rules, in the form of "aws s3api".
  addRule: (bucket, kept, values) => lifecycle(bucket, [...kept, ruleOf(values)]),
  removeRule: lifecycle,
};
