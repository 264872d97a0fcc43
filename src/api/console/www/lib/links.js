// Links that work without an Authorization header: for downloads, media players and other people.
import { encode, now, queryString, request } from './http.js';
import { presign } from './presign.js';
import { addressOf, AS_STORED, checkReadable, text } from './s3.js';
import { credentials } from './session.js';

const STS_MIN_SECONDS = 900;

// The secret of the temporary key never leaves this tab. A link carries only a signature for one request.
async function temporaryKey(token, seconds) {
  const body = new URLSearchParams({ Action: 'AssumeRoleWithWebIdentity', WebIdentityToken: token, DurationSeconds: Math.max(seconds, STS_MIN_SECONDS) });
  const root = (await request('POST', '/s3/', { body })).responseXML;
  return {
    access: text(root, 'AccessKeyId'),
    secret: text(root, 'SecretAccessKey'),
    session: text(root, 'SessionToken'),
    expires: new Date(text(root, 'Expiration')),
  };
}

export const canSign = () => Boolean(credentials().token || credentials().key);

// Returns { url, expires }. Without a token or a key the link is plain, and `expires` is undefined.
export async function link(bucket, key, seconds, parameters) {
  const [path, query] = addressOf(bucket, key, parameters);
  const { token, key: s3Key } = credentials();
  if (!canSign()) return { url: location.origin + path + queryString(query) };
  const [, access, secret] = token?.match(/^([^:]+):(.+)$/) ?? [];
  const signer = s3Key ?? (access ? { access, secret } : await temporaryKey(token, seconds));
  const expires = new Date(Math.min(now() + seconds * 1000, signer.expires ?? Infinity));
  return { url: location.origin + presign('GET', path, query, signer, seconds), expires };
}

// A link that saves the stored bytes. The browser would not tell the page that the link fails, so that is checked first.
export async function downloadLink(bucket, key, seconds, query) {
  await checkReadable(bucket, key, { versionId: query?.versionId }).catch(error => {
    throw error.status === 404 ? new Error('This object no longer exists.') : error;
  });
  const disposition = `attachment; filename*=UTF-8''${encode(key.split('/').pop())}`;
  return link(bucket, key, seconds, { 'response-content-disposition': disposition, ...AS_STORED, ...query });
}

// The browser streams the object to disk itself.
export async function download(bucket, key, query) {
  const { url } = await downloadLink(bucket, key, STS_MIN_SECONDS, query);
  Object.assign(document.createElement('a'), { href: url, download: (query?.['x-orlop-archpath'] ?? key).split('/').pop() }).click();
}
