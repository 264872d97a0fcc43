// What a preview reads: an object, a member of a shard, or the result of an ETL.
import { ApiError } from './http.js';
import { AS_STORED, call } from './s3.js';

export const WHOLE_MAX = 32 * 1024 * 1024;

const KINDS = {
  image: /\.(jpe?g|png|gif|webp|avif|bmp|svg)$/i,
  audio: /\.(wav|mp3|flac|ogg|opus|m4a)$/i,
  video: /\.(mp4|webm|mov)$/i,
  json: /\.json$/i,
  table: /\.(parquet|(csv|tsv|jsonl|ndjson)(\.gz|\.zstd?)?)$/i,
  list: /\.frozen$/,
  shard: /\.(tar|tgz|tar\.gz|tar\.lz4|zip)$/i,
  tensors: /\.safetensors$/i,
  text: /\.(txt|cls|md|log|ya?ml|toml|xml|html?|py|sh|js)$/i,
};

export const kindOf = name => Object.keys(KINDS).find(kind => KINDS[kind].test(name)) ?? 'file';

// Media formats by their first bytes, for data without a telling name.
export function sniff(data) {
  const start = String.fromCharCode(...data.subarray(0, 12));
  if (/^(\xff\xd8\xff|\x89PNG|GIF8|RIFF.{4}WEBP)/s.test(start)) return 'image';
  if (/^(RIFF.{4}WAVE|fLaC|OggS|ID3|\xff[\xfb\xf3])/s.test(start)) return 'audio';
  return undefined;
}

// A source has name, size, and read(start, length, signal), which resolves with a Uint8Array.
export function objectSource(bucket, key, size, version, encoding) {
  let firstEtag;
  async function read(start, length, signal) {
    if (start >= size || length === 0) return new Uint8Array();
    const headers = { Range: `bytes=${start}-${start + length - 1}` };
    const xhr = await call('GET', bucket, key, { headers, limit: length, signal });
    firstEtag ??= xhr.getResponseHeader('ETag');
    if (bucket.provider === 'ais' && xhr.getResponseHeader('ETag') !== firstEtag) throw new ApiError(412, 'The object was replaced while it was shown.');
    return new Uint8Array(xhr.response);
  }
  return { id: [bucket.uri, key, size, version], name: key, size, bucket, key, read, encoded: Boolean(encoding) && encoding !== 'identity' };
}

// The stored bytes of the version with this ETag. It has no `bucket`, because links and members would be those of the current version.
export function pinnedSource(bucket, key, size, etag, versionId) {
  async function read(start, length, signal) {
    if (start >= size || length === 0) return new Uint8Array();
    const headers = { Range: `bytes=${start}-${start + length - 1}`, 'If-Match': etag };
    return new Uint8Array((await call('GET', bucket, key, { query: { versionId, ...AS_STORED }, headers, limit: length, signal })).response);
  }
  return { id: [bucket.uri, key, size, etag], name: key, size, read };
}

// Members and results cannot be read by range.
async function readWhole(bucket, key, query, signal) {
  return new Uint8Array((await call('GET', bucket, key, { query, limit: WHOLE_MAX, signal })).response);
}

export function memberSource(shard, { name, size }) {
  const read = async (start, length, signal) =>
    (await readWhole(shard.bucket, shard.key, { 'x-orlop-archpath': name }, signal)).subarray(start, start + length);
  return { id: [shard.id, name], name, size, read };
}

export const memorySource = (id, name, data) => ({ id, name, size: data.length, read: async (start, length) => data.subarray(start, start + length) });

export async function resultSource(input, etl, signal) {
  return memorySource([input.id, etl], 'result', await readWhole(input.bucket, input.key, { 'x-orlop-etl': etl }, signal));
}

// An object that has a Content-Encoding. Browsers decode only whole responses, and report bad data as a network error.
export async function decodedSource(stored, signal) {
  const data = await readWhole(stored.bucket, stored.key, {}, signal).catch(error => {
    throw error.status === 0 ? new Error('The object does not match its Content-Encoding, or the connection was lost.') : error;
  });
  return memorySource([stored.id, 'decoded'], stored.name.replace(/\.(gz|br|zst)$/i, ''), data);
}
