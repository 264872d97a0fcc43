// The native API. Requests for objects are not here: they are redirected to other nodes, which a page cannot follow.
import { encode, queryString, request, sleep } from './http.js';
import { authorization, checkSession } from './session.js';

export async function call(method, path, { query, body, headers, signal, slow } = {}) {
  try {
    const options = { headers: { ...authorization(), ...headers }, body: body && JSON.stringify(body), signal, slow };
    return await request(method, `/v1/${path}${queryString(query)}`, options);
  } catch (error) {
    if (error.status === 401) await checkSession();
    throw error;
  }
}

export const get = async (path, query, options) => JSON.parse((await call('GET', path, { query, ...options })).responseText);
export const act = (method, path, action, value, name) => call(method, path, { body: { action, value, name } });

// For questions about permissions: an object's name that no rule mentions.
export const ANY_NAME = '(any)';

// A GET with a body.
export const ask = (path, body, options) => call('POST', path, { body, headers: { 'X-HTTP-Method-Override': 'GET' }, ...options });
export const askJson = async (...args) => JSON.parse((await ask(...args)).responseText);

const SCHEMES = { aws: 's3', gcp: 'gs', azure: 'az', oci: 'oc' };
export const PROVIDERS = ['ais', ...Object.keys(SCHEMES)];

export function bucketOf(name, provider = 'ais', namespace = '') {
  const uri = `${SCHEMES[provider] ?? provider}://${namespace && `${namespace}/`}${name}`;
  return { name, provider, uri, system: name.startsWith('.'), path: `buckets/${encode(name)}?provider=${encode(provider)}` };
}

// The bucket of "ais://name", or undefined if the console cannot open it.
export function bucketOfUri(uri) {
  const [, scheme, name] = uri.match(/^(\w+):\/\/([\w.-]+)\/?$/) ?? [];
  const provider = scheme === 'ais' ? scheme : Object.keys(SCHEMES).find(each => SCHEMES[each] === scheme);
  return provider && bucketOf(name, provider);
}

// All buckets with their properties. S3 finds a bucket by its bare name, so only `browsable` ones can be opened.
export async function listBuckets() {
  const { providers } = await get('daemon', { what: 'bmd' });
  const all = Object.entries(providers ?? {}).flatMap(([provider, namespaces]) =>
    Object.entries(namespaces).flatMap(([namespace, buckets]) =>
      Object.entries(buckets).map(([name, props]) => {
        const global = namespace === '@#';
        return { ...bucketOf(name, provider, global ? '' : namespace.replace(/^@#/, '#').replace(/#$/, '')), props, global };
      })));
  const isShadowed = one => one.provider !== 'ais' && all.some(other => other !== one && other.global && other.name === one.name);
  return all.map(one => ({ ...one, browsable: one.global && !isShadowed(one) })).sort((a, b) => a.system - b.system || a.uri.localeCompare(b.uri));
}

// Unlike a copy through S3, this refuses to replace the version "null" while versioning is suspended.
export function restoreVersion(bucket, object, version) {
  return call('POST', `versions/${encode(bucket.name)}`, { query: { provider: bucket.provider, object, version }, slow: true });
}

// The URI of the cloud bucket that has this bucket's objects, or undefined. `props` are required for a bucket with backend_bck.
export function cloudOf(bucket, props = bucket.props) {
  const backend = props?.backend_bck;
  return bucket.provider !== 'ais' ? bucket.uri : backend?.name ? bucketOf(backend.name, backend.provider).uri : undefined;
}

export async function bucketProps(bucket) {
  return JSON.parse((await call('HEAD', bucket.path)).getResponseHeader('Ais-Bucket-Props'));
}

// Runs a job that counts one bucket, or all that the user may list. Returns a Map from URI to { objects, bytes }.
export async function summarize(bucket, signal) {
  const step = uuid => ask(bucket?.path ?? 'buckets', { action: 'summary-bck', value: { uuid, cached: true } }, { signal });
  const id = (await step('')).responseText;
  for (let pause = 100; ; pause = Math.min(2 * pause, 2000)) {
    await sleep(pause);
    const response = await step(id);
    if (response.status !== 200) continue;
    return new Map(JSON.parse(response.responseText).filter(row => !row.namespace.name && !row.namespace.uuid).map(row => [
      bucketOf(row.name, row.provider).uri,
      { objects: Number(row.ObjCount.obj_count_present), bytes: Number(row.TotalSize.size_all_present_objs) },
    ]));
  }
}

const LIST_CACHED = 1;
const LIST_ARCHIVES = 8;
const LIST_ONE_LEVEL = 2048;
const IN_ARCHIVE = 128;
const IS_FOLDER = 256;

async function list(bucket, flags, value, signal) {
  const page = await askJson(bucket.path, { action: 'list', value: { ...value, flags: String(flags) } }, { signal });
  return { entries: page.entries ?? [], next: page.continuation_token || undefined };
}

// One page of the cached objects after the name `after`, as S3's list() has them. The cloud is not asked.
export async function listCached(bucket, { prefix, delimiter, after, count, signal }) {
  const value = { prefix, start_after: after, pagesize: count, props: 'name,size,modified', time_format: '2006-01-02T15:04:05Z07:00' };
  const { entries, next } = await list(bucket, LIST_CACHED | (delimiter ? LIST_ONE_LEVEL : 0), value, signal);
  const entryOf = ({ name, flags, size = 0, modified = 0 }) => (
    flags & IS_FOLDER ? { key: name.replace(/\/?$/, '/'), folder: true } : { key: name, size: Number(size), modified: new Date(modified), cached: true });
  return { entries: entries.map(entryOf), next };
}

export const isCached = async (bucket, key, signal) => (await listCached(bucket, { prefix: key, count: 1, signal })).entries[0]?.key === key;

// The native checksum, which S3 does not show. A cloud's object has one only while it is cached.
export async function checksumOf(bucket, key, signal) {
  const { entries } = await list(bucket, LIST_CACHED, { prefix: key, pagesize: 1, props: 'name,checksum' }, signal);
  return entries.find(entry => entry.name === key)?.checksum;
}

// The cache comes first, because it responds while the cloud is down. `fault` says what is wrong with the end of a TAR.
export async function listMembers(bucket, key, signal) {
  const read = async flags => (await list(bucket, flags, { prefix: key, pagesize: 1, props: 'name,size' }, signal)).entries;
  const cached = await read(LIST_ARCHIVES | LIST_CACHED);
  const entries = cached[0]?.name === key ? cached : await read(LIST_ARCHIVES);
  const members = entries
    .filter(entry => entry.flags & IN_ARCHIVE && entry.name.startsWith(`${key}/`))
    .map(entry => ({ name: entry.name.slice(key.length + 1), size: Number(entry.size ?? 0) }));
  return { members, fault: entries[0]?.archive_fault };
}
