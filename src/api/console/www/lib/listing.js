// The entries of a folder: one page in the order of S3, or many pages for another order or a search.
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

export function loadPage(bucket, { withDeleted, token, count, ...options }) {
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
