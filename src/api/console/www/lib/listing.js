// The entries of a folder: one page in the order of S3, or many pages for another order or a search.
import { listCached } from './native.js';
import { list, listVersions } from './s3.js';

export const SCAN_MAX = 50_000;
const LIST_MAX = 1000;

// A folder that only the listing of versions has contains nothing but deleted objects.
async function markDeletedFolders(bucket, entries, options) {
  if (!entries.some(entry => entry.folder)) return entries;
  // The listing can begin with the folder `after` itself, so it has room for one more name.
  const live = new Set((await list(bucket, { ...options, count: entries.length + 1 })).entries.map(entry => entry.key));
  return entries.map(entry => (entry.folder ? { ...entry, deleted: !live.has(entry.key) } : entry));
}

// Up to `count` names after the name `after`, each with its current version. S3 counts versions, so this can take several
// requests. They have no version marker, and therefore skip the remaining versions of the last name.
async function listWithDeleted(bucket, { after, count, ...options }) {
  const read = (marker, most) => listVersions(bucket, { ...options, markers: { 'key-marker': marker }, count: most });
  const entries = [];
  let next = after;
  do {
    const page = await read(next, count - entries.length);
    entries.push(...page.entries.filter(entry => entry.folder || entry.latest));
    next = page.next?.['key-marker'];
  } while (next && entries.length < count);
  if (next && !(await read(next, 1)).entries.length) next = undefined;
  return { entries: await markDeletedFolders(bucket, entries, { ...options, after }), next };
}

const folderOf = (prefix, delimiter) => (delimiter ? prefix.slice(0, prefix.lastIndexOf(delimiter) + 1) : prefix);

// A name that sorts just before this one. The native API starts only after a name, and takes a partial name for a folder.
const before = name => name.replace(/.$/su, last => `${String.fromCodePoint(last.codePointAt(0) - 1)}\u{10ffff}`);

async function listOnlyCached(bucket, { prefix, token, ...options }) {
  const folder = folderOf(prefix, options.delimiter);
  const { entries, next } = await listCached(bucket, { ...options, prefix: folder, after: token ?? (prefix === folder ? '' : before(prefix)) });
  const isBehind = ({ key }) => key > prefix && !key.startsWith(prefix);
  const found = entries.filter(({ key }) => key.startsWith(prefix));
  return { entries: [...found.filter(entry => entry.folder), ...found.filter(entry => !entry.folder)], next: entries.some(isBehind) ? undefined : next };
}

// Sets `cached` in the objects of a page. It stays undefined for a user who may list only through S3.
async function markCached(bucket, page, { prefix, delimiter, signal }) {
  const objects = page.entries.filter(entry => !entry.folder);
  const cached = new Set();
  try {
    for (let after = objects.length && before(objects[0].key); after && after < objects.at(-1).key;) {
      const { entries, next } = await listCached(bucket, { prefix: folderOf(prefix, delimiter), delimiter, after, count: page.entries.length + 1, signal });
      for (const entry of entries) cached.add(entry.key);
      after = next;
    }
  } catch (error) {
    if (error.forbidden) return page;
    throw error;
  }
  return { ...page, entries: page.entries.map(entry => (entry.folder ? entry : { ...entry, cached: cached.has(entry.key) })) };
}

// cache: for a cloud bucket, "only" or "marked".
export async function loadPage(bucket, { withDeleted, cache, token, count, ...options }) {
  if (cache === 'only') return listOnlyCached(bucket, { ...options, token, count });
  if (cache) return markCached(bucket, await list(bucket, { ...options, token, count }), options);
  return withDeleted ? listWithDeleted(bucket, { ...options, after: token, count: Math.min(count, LIST_MAX - 1) }) : list(bucket, { ...options, token, count });
}

// `partial` is set if there are more than SCAN_MAX names. report(n) gets the number of names that were read.
export async function scan(bucket, options, report) {
  const entries = [];
  let token;
  do {
    const page = await loadPage(bucket, { ...options, token, count: LIST_MAX });
    report(entries.push(...page.entries));
    token = page.next;
  } while (token && entries.length < SCAN_MAX);
  return { entries, partial: Boolean(token) };
}
