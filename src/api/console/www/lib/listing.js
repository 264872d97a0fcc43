// The entries of a folder: one page in the order of S3, or many pages for another order or a search.
import { list, listVersions } from './s3.js';

export const SCAN_MAX = 50_000;

export async function loadPage(bucket, { withDeleted, token, ...options }) {
  const { entries, next } = await (withDeleted ? listVersions(bucket, { ...options, markers: token }) : list(bucket, { ...options, token }));
  return { entries: entries.filter(entry => !withDeleted || entry.folder || entry.latest), next };
}

// `partial` is set if there are more than SCAN_MAX names. report(n) gets the number of names that were read.
export async function scan(bucket, options, report) {
  const entries = [];
  let token;
  do {
    const page = await loadPage(bucket, { ...options, token, count: 1000 });
    report(entries.push(...page.entries));
    token = page.next;
  } while (token && entries.length < SCAN_MAX);
  return { entries, partial: Boolean(token) };
}
