// The S3 API at /s3. Any node serves it without redirects.
import { plural } from './format.js';
import { ApiError, encode, queryString, request } from './http.js';
import { bucketOf, PROVIDERS } from './native.js';
import { presign } from './presign.js';
import { authorization, checkSession, credentials, session } from './session.js';
import { base64, sha256 } from './sha256.js';

// Browsers resolve "." and ".." in a path, even when encoded, which would address another object or the bucket.
// Orlop refuses such names, but a link or a cloud's listing can contain them.
function pathOf(bucket, key) {
  const parts = [bucket.name, ...key?.split('/') ?? []];
  if (key === '' || parts.includes('.') || parts.includes('..')) throw new Error(`The name "${key ?? bucket.name}" is not valid.`);
  return `/s3/${parts.map(encode).join('/')}`;
}

// Every address of S3 comes from here. S3 knows a bucket only by its name, so the node is told whose bucket is meant.
export const addressOf = (bucket, key, query) => [pathOf(bucket, key), { ...query, 'orlop-provider': bucket.provider }];

// options: those of request(), and `query`. `xml` is a body that is sent with its checksum.
export async function call(method, bucket, key, { query, xml, ...options } = {}) {
  const headers = { ...options.headers, 'x-amz-checksum-sha256': xml && base64(sha256(xml)) };
  const [path, parameters] = addressOf(bucket, key, query);
  const s3Key = credentials().key;
  const url = s3Key ? presign(method, path, parameters, s3Key, 900, headers) : path + queryString(parameters);
  try {
    return await request(method, url, { body: xml, ...options, headers: { ...headers, ...authorization() } });
  } catch (error) {
    if (error.forbidden && credentials().token) await checkSession(); // S3 does not say that the user is disabled
    error.needsKey = error.forbidden && session.value.me?.asked === false;
    throw error;
  }
}

// The bucket that S3 clients get under this name. A node responds with 409 for the other providers.
export async function findByName(name) {
  for (const bucket of PROVIDERS.map(provider => bucketOf(name, provider))) {
    if (await call('HEAD', bucket).then(() => true, error => error.status !== 409)) return bucket;
  }
  return undefined;
}

export const children = (node, name) => [...(node?.children ?? [])].filter(child => child.localName === name);
export const text = (node, name) => node?.getElementsByTagName(name)[0]?.textContent;
const escapeXml = value => String(value).replace(/[<>&\r]/g, c => `&#${c.charCodeAt(0)};`);

// tag('A', 'text') or tag('A', [tag(…), …]). An undefined value gives no element.
export function tag(name, value) {
  return value === undefined ? '' : `<${name}>${Array.isArray(value) ? value.join('') : escapeXml(value)}</${name}>`;
}

// The root element of the response. Copies and completed uploads can report an error with status 200.
export async function callXml(...args) {
  const root = (await call(...args)).responseXML?.documentElement;
  if (!root) throw new ApiError(502, 'The response is not valid XML.');
  if (root.localName === 'Error') throw new ApiError(500, text(root, 'Message'), text(root, 'Code'));
  return root;
}

// For a configuration that a bucket may not have.
export function unlessMissing(error) {
  if (error.status === 404 && error.code !== 'NoSuchBucket') return null;
  throw error;
}

const decode = name => decodeURIComponent(name.replaceAll('+', ' '));
const entryOf = node => ({ key: decode(text(node, 'Key')), size: Number(text(node, 'Size') ?? 0), modified: new Date(text(node, 'LastModified')) });

// One page, in the order of the names. A folder has `folder` set; `next` is the token of the next page.
export async function list(bucket, { prefix, delimiter, token, after, count, signal }) {
  const query = { 'list-type': 2, 'encoding-type': 'url', 'max-keys': count, 'continuation-token': token, 'start-after': after, prefix, delimiter };
  const root = await callXml('GET', bucket, undefined, { query, signal });
  const folders = children(root, 'CommonPrefixes').map(node => ({ key: decode(text(node, 'Prefix')), folder: true }));
  return { entries: [...folders, ...children(root, 'Contents').map(entryOf)], next: text(root, 'NextContinuationToken') };
}

// One page of versions and delete markers. `next` holds the `markers` of the next page.
export async function listVersions(bucket, { prefix, delimiter, markers, count, signal }) {
  const query = { versions: '', 'encoding-type': 'url', 'max-keys': count, prefix, delimiter, ...markers };
  const root = await callXml('GET', bucket, undefined, { query, signal });
  const versions = [...root.children].filter(node => ['Version', 'DeleteMarker'].includes(node.localName)).map(node => ({
    ...entryOf(node),
    id: text(node, 'VersionId'),
    etag: text(node, 'ETag'),
    latest: text(node, 'IsLatest') === 'true',
    deleted: node.localName === 'DeleteMarker',
  }));
  const folders = children(root, 'CommonPrefixes').map(node => ({ key: decode(text(node, 'Prefix')), folder: true }));
  const next = text(root, 'IsTruncated') === 'true'
    ? { 'key-marker': decode(text(root, 'NextKeyMarker')), 'version-id-marker': text(root, 'NextVersionIdMarker') || undefined }
    : undefined;
  return { entries: [...folders, ...versions], next };
}

// Headers arrive as Latin-1, but clients store UTF-8.
const fromLatin1 = value => new TextDecoder().decode(Uint8Array.from(value, c => c.charCodeAt(0)));

// Without this, a browser decodes an object that has a Content-Encoding.
export const AS_STORED = { 'response-content-encoding': 'identity' };

const UNREADABLE = { 403: 'You may not read this object.', 404: 'This object does not exist.', 503: 'The object is not available now.' };

// Reads one byte, and fails with the reason if that is impossible. An empty object responds with 416.
export async function checkReadable(bucket, key, { versionId, signal } = {}) {
  await call('GET', bucket, key, { query: { versionId, ...AS_STORED }, headers: { Range: 'bytes=0-0' }, signal }).catch(error => {
    if (error.status !== 416) throw Object.assign(error, error.forbidden && { message: UNREADABLE[403] });
  });
}

export async function head(bucket, key, signal) {
  const response = await call('HEAD', bucket, key, { signal }).catch(async error => {
    // The response to a HEAD has no body that could say why.
    if (error.cloud || error.status === 409) await checkReadable(bucket, key, { signal });
    throw Object.assign(error, !error.cloud && UNREADABLE[error.status] && { message: UNREADABLE[error.status] });
  });
  const lines = response.getAllResponseHeaders().trim().split('\r\n');
  const headers = Object.fromEntries(lines.map(line => line.match(/^([^:]*): ?(.*)$/s)).map(([, name, value]) => [name, fromLatin1(value)]));
  return { headers, size: Number(headers['content-length']), modified: new Date(headers['last-modified']) };
}

// Deletes up to 1,000 objects. Fails if any of them remains.
export async function deleteMany(bucket, keys, signal) {
  const xml = tag('Delete', [tag('Quiet', true), ...keys.map(key => tag('Object', [tag('Key', key)]))]);
  const errors = children(await callXml('POST', bucket, undefined, { query: { delete: '' }, xml, signal }), 'Error');
  if (errors.length) throw new Error(`${errors.length} of ${plural(keys.length, 'object')} could not be deleted. ${text(errors[0], 'Key')}: ${text(errors[0], 'Message')}`);
}

export async function getTags(bucket, key) {
  const root = await callXml('GET', bucket, key, { query: { tagging: '' } });
  return [...root.getElementsByTagName('Tag')].map(node => [text(node, 'Key'), text(node, 'Value')]);
}

export function putTags(bucket, key, tags) {
  const xml = tag('Tagging', [tag('TagSet', tags.map(([name, value]) => tag('Tag', [tag('Key', name), tag('Value', value)])))]);
  return call('PUT', bucket, key, { query: { tagging: '' }, xml });
}
