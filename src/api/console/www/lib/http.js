// One HTTP request to the node that served the console.
// XMLHttpRequest is used because fetch() reports no upload progress, and DOMParser is barred by Trusted Types.
const TIMEOUT_MS = 60_000;

export class ApiError extends Error {
  // status: 0 if there was no response. code: S3's error code, if any. request() sets `cloud` if the bucket's cloud has failed.
  constructor(status, message, code = '') {
    super(message);
    Object.assign(this, { status, code });
  }

  get forbidden() {
    return this.status === 401 || (this.status === 403 && !this.cloud && !['QuotaExceeded', 'InvalidObjectState'].includes(this.code));
  }
}

export const encode = text => encodeURIComponent(text).replace(/[!'()*]/g, c => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);

// "?a=1&b=2", sorted as signatures require, without the parameters that are undefined.
export function queryString(query = {}) {
  const names = Object.keys(query).filter(name => query[name] !== undefined).sort();
  return names.length ? `?${names.map(name => `${encode(name)}=${encode(query[name])}`).join('&')}` : '';
}

const ENTITIES = { lt: '<', gt: '>', amp: '&', quot: '"', apos: "'" };

function element(xml, name) {
  const text = xml.match(new RegExp(`<${name}>([^<]*)<`))?.[1];
  return text?.replace(/&(\w+|#\d+);/g, (all, entity) => ENTITIES[entity] ?? (entity[0] === '#' ? String.fromCharCode(entity.slice(1)) : all));
}

function errorOf(xhr) {
  const body = xhr.responseType ? new TextDecoder().decode(xhr.response ?? undefined) : xhr.responseText;
  const fallback = `The node responded with ${xhr.status} ${xhr.statusText}`;
  if (body.startsWith('<')) return new ApiError(xhr.status, element(body, 'Message') ?? fallback, element(body, 'Code'));
  try {
    return new ApiError(xhr.status, JSON.parse(body || xhr.getResponseHeader('Hdr-Error')).message ?? fallback);
  } catch {
    return new ApiError(xhr.status, fallback);
  }
}

let clockOffset = 0;

// The time by the node's clock. Signatures and the ages of jobs depend on it, and the browser's clock may be wrong.
export const now = () => Date.now() + clockOffset;

function followClock(xhr) {
  const offset = Date.parse(xhr.getResponseHeader('Date')) - Date.now();
  if (Math.abs(offset - clockOffset) > 5000) clockOffset = offset;
}

// Resolves with the XMLHttpRequest after a 2xx response. With `limit` the response is an ArrayBuffer of at most that size.
// A request with `progress` or `slow` has no time limit.
export function request(method, url, { headers = {}, body, limit, progress, slow, signal } = {}) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const xhr = new XMLHttpRequest();
    const fail = error => {
      reject(error);
      xhr.abort();
    };
    const cancel = () => fail(signal.reason);
    xhr.open(method, url);
    for (const [name, value] of Object.entries({ 'Cache-Control': method === 'GET' || method === 'HEAD' ? 'no-store' : undefined, ...headers })) {
      if (value !== undefined) xhr.setRequestHeader(name, value);
    }
    if (limit) {
      xhr.responseType = 'arraybuffer';
      xhr.onprogress = event => {
        if (xhr.status < 300 && Math.max(event.loaded, event.total) > limit) fail(new ApiError(413, 'This is too large for a preview.'));
      };
    }
    if (progress) xhr.upload.onprogress = event => progress(event.loaded);
    else if (!slow) xhr.timeout = TIMEOUT_MS;
    xhr.onload = () => (xhr.status < 300 ? resolve(xhr) : reject(Object.assign(errorOf(xhr), { cloud: xhr.getResponseHeader('x-orlop-cause') === 'cloud' })));
    xhr.onreadystatechange = () => xhr.readyState === xhr.HEADERS_RECEIVED && followClock(xhr);
    xhr.onerror = () => reject(new ApiError(0, `The node at ${location.host} cannot be reached.`));
    xhr.ontimeout = () => reject(new ApiError(0, `The node at ${location.host} did not respond within a minute.`));
    xhr.onloadend = () => signal?.removeEventListener('abort', cancel);
    signal?.addEventListener('abort', cancel);
    xhr.send(body);
  });
}

export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));
