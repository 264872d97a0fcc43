// Who is signed in. Credentials stay in sessionStorage, so they belong to one tab and are never sent unasked.
import { encode, request } from './http.js';
import { refresh, shared } from './state.js';

// { me } with the response of whoami, { signedOut, message }, { error }, or {} while it is not known.
export const session = shared({});

// { token, revoke } for both APIs, or { key: { access, secret } } where only S3 requires credentials.
export const credentials = () => JSON.parse(sessionStorage.getItem('credentials')) ?? {};
const keep = value => sessionStorage.setItem('credentials', JSON.stringify(value));

export const authorization = (token = credentials().token) => ({ Authorization: token && `Bearer ${token}` });

const whoami = async token => JSON.parse((await request('GET', '/v1/authn/whoami', { headers: authorization(token) })).responseText);

let lastUser;

export async function checkSession() {
  try {
    session.set({ me: await whoami() });
    lastUser = session.value.me.user;
  } catch (error) {
    if (!error.forbidden) return session.value.me || session.set({ error });
    if (session.value.signedOut) return;
    const advice = error.message.includes('is disabled') ? 'Ask an administrator' : 'Sign in again';
    const message = credentials().token ? `${advice}: ${error.message}` : sessionStorage.getItem('sign-in-error');
    sessionStorage.clear();
    session.set({ signedOut: true, message });
  }
}

// A new page keeps nothing of what another user has loaded. The same user keeps the page, and thus the files of their uploads.
export async function signInWithToken(token, revoke = false) {
  if (!/^[ -~]+$/.test(token)) throw new Error('This is not a token: it contains characters that no token has.');
  const me = await whoami(token);
  keep({ token, revoke });
  if (lastUser && me.user === lastUser) session.set({ me });
  else location.reload();
}

export async function signInWithPassword(user, password) {
  const response = await request('POST', `/v1/authn/users/${encode(user)}`, { body: JSON.stringify({ password }) });
  await signInWithToken(JSON.parse(response.responseText).token, true);
}

export function setS3Key(key) {
  keep({ key });
  refresh();
}

// Only a token that the console requested itself is revoked. A pasted token may be in use elsewhere.
// Shared links are signed with temporary keys, and stay valid.
export async function signOut() {
  const { token, revoke } = credentials();
  sessionStorage.clear();
  if (revoke) {
    await request('DELETE', '/v1/authn/tokens', { body: JSON.stringify({ token, keep_temporary_keys: true }) }).catch(error => {
      sessionStorage.setItem('sign-in-error', `You are signed out, but your token could not be revoked: ${error.message}`);
    });
  }
  location.replace('./');
}

export const isAdmin = () => session.value.me.admin;
