// Signs in at an OpenID Connect issuer, by the authorization code flow with PKCE (RFC 7636).
// The sign-in view opens this page, and the issuer redirects back to it. No other page may contact other sites.
import { base64, hex, sha256 } from './lib/sha256.js';

const LOGIN = '/v1/authn/login';
const here = location.origin + location.pathname;
const random = () => hex(crypto.getRandomValues(new Uint8Array(32)));

async function fetchJson(url, options) {
  const response = await fetch(url, options).catch(() => {
    throw new Error(`${url} cannot be reached, or does not allow requests from ${location.origin} (CORS)`);
  });
  const body = await response.json().catch(() => ({}));
  if (!response.ok) throw new Error(body.error_description ?? body.error ?? `${url} responded with ${response.status}`);
  return body;
}

async function begin(issuer) {
  const place = (await fetchJson(LOGIN)).find(one => one.url === issuer);
  if (!place) throw new Error('The cluster does not accept this issuer');
  const { client, scope, client_secret: secret } = place;
  const about = await fetchJson(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`);
  const url = new URL(about.authorization_endpoint);
  if (url.protocol !== 'https:') throw new Error('The authorization endpoint does not use https');
  const flow = { client, secret, endpoint: about.token_endpoint, state: random(), nonce: random(), verifier: random() };
  sessionStorage.setItem('oidc', JSON.stringify(flow));
  const parameters = {
    response_type: 'code',
    client_id: client,
    redirect_uri: here,
    scope: scope || (about.scopes_supported?.includes('groups') ? 'openid profile email groups' : 'openid profile email'),
    state: flow.state,
    nonce: flow.nonce,
    code_challenge: base64(sha256(flow.verifier)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', ''),
    code_challenge_method: 'S256',
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  location.replace(url);
}

// ID tokens last minutes. Where the cluster gives no token of its own, the ID token is used, or its refusal is shown.
async function exchange(token) {
  const response = await fetch(LOGIN, { method: 'POST', body: JSON.stringify({ token }) });
  return response.ok ? { token: (await response.json()).token, revoke: true } : { token };
}

async function finish(query) {
  const flow = JSON.parse(sessionStorage.getItem('oidc'));
  sessionStorage.removeItem('oidc');
  if (!flow || flow.state !== query.get('state')) throw new Error('This sign-in was not started in this tab');
  if (query.has('error')) throw new Error(query.get('error_description') ?? query.get('error'));
  const body = new URLSearchParams({
    grant_type: 'authorization_code',
    code: query.get('code'),
    client_id: flow.client,
    redirect_uri: here,
    code_verifier: flow.verifier,
    ...(flow.secret && { client_secret: flow.secret }),
  });
  const token = (await fetchJson(flow.endpoint, { method: 'POST', body })).id_token;
  if (!token) throw new Error('The issuer sent no ID token');
  // The cluster verifies the signature and the other claims.
  const claims = JSON.parse(atob(token.split('.')[1].replaceAll('-', '+').replaceAll('_', '/')));
  if (claims.nonce !== flow.nonce) throw new Error('The ID token belongs to another sign-in');
  sessionStorage.setItem('credentials', JSON.stringify(await exchange(token)));
  leave();
}

function leave() {
  location.replace(`./${sessionStorage.getItem('return-to') ?? ''}`);
}

const query = new URLSearchParams(location.search);
(query.has('issuer') ? begin(query.get('issuer')) : finish(query)).catch(error => {
  sessionStorage.setItem('sign-in-error', `Single sign-on failed: ${error.message}`);
  leave();
});
