// Finds the data that a file had when its data set was frozen, as python/orlop/_sets/_versions.py does.
import { checksumOf } from './native.js';
import { head, listVersions, unlessMissing } from './s3.js';
import { pinnedSource } from './source.js';

const PAGE = 1000;
const bare = etag => etag?.replaceAll('"', '');
const hasTag = (file, etag) => Boolean(etag) && [bare(file.etag), file.checksum, file.s3_etag].includes(bare(etag));

// The native ETag has the time of writing, in nanoseconds and base 36.
function secondOf(file) {
  const digits = bare(file.etag)?.match(/^v1-\w*-([0-9a-z]+)$/)?.[1];
  return digits && Number([...digits].reduce((n, digit) => n * 36n + BigInt(parseInt(digit, 36)), 0n) / 1_000_000_000n);
}

async function earlierVersion(bucket, key, file, signal) {
  const alike = [];
  let markers;
  do {
    const page = await listVersions(bucket, { prefix: key, markers, count: PAGE, signal });
    alike.push(...page.entries.filter(version => version.key === key && !version.latest && !version.deleted && version.size === file.size));
    markers = page.next;
  } while (markers?.['key-marker'] === key);
  const ofThatSecond = alike.filter(version => Math.floor(version.modified / 1000) === secondOf(file));
  return alike.find(version => hasTag(file, version.etag)) ?? (ofThatSecond.length === 1 ? ofThatSecond[0] : undefined);
}

// file: its entry in the data set's header. Returns { source, change }. `change` is undefined, "changed" or "deleted".
// There is no source if no version is known to have the frozen data.
export async function findFrozen(bucket, key, file, signal) {
  const current = await head(bucket, key, signal).catch(unlessMissing);
  const etag = current?.headers.etag;
  if (current?.size === file.size && (hasTag(file, etag) || (file.checksum && file.checksum === await checksumOf(bucket, key, signal)))) {
    return { source: pinnedSource(bucket, key, file.size, etag) };
  }
  const version = await earlierVersion(bucket, key, file, signal).catch(error => {
    if (!error.forbidden && error.code !== 'NotImplemented') throw error; // A cloud bucket lists no versions.
  });
  return { change: current ? 'changed' : 'deleted', source: version && pinnedSource(bucket, key, file.size, version.etag, version.id) };
}
