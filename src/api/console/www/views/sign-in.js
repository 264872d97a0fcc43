// Signing in with a password, a token or OpenID Connect.
import { html, useState } from '../vendor/preact.js';
import { queryString, request } from '../lib/http.js';
import { signInWithPassword, signInWithToken } from '../lib/session.js';
import { useLoad } from '../lib/state.js';
import { Button, Card, Notice } from '../parts/basics.js';
import { Field, Form } from '../parts/form.js';
import { Uploads } from '../parts/uploads.js';

function signInAt(issuer) {
  sessionStorage.setItem('return-to', location.hash);
  location.assign(`oidc.html${queryString({ issuer })}`);
}

const ByPassword = () => html`
  <${Form} submit="Sign in" run=${({ user, password }) => signInWithPassword(user.trim(), password)}>
    <${Field} label="User name" name="user" autocomplete="username" autocapitalize="none" required autofocus />
    <${Field} label="Password" name="password" type="password" autocomplete="current-password" required />
  <//>`;

const ByToken = () => html`
  <${Form} submit="Sign in" run=${({ token }) => signInWithToken(token.trim())}>
    <${Field} label="Token" name="token" type="password" required hint="A bearer token, or an access key as ACCESS-KEY:SECRET." />
  <//>`;

export function SignIn({ message }) {
  const [byToken, setByToken] = useState(false);
  const settings = useLoad(async () => JSON.parse((await request('GET', 'settings.json')).responseText), [], { once: true }).data;
  return html`
    <main class="centered sign-in">
      <img src="icon.svg" alt="" />
      <h1>Sign in to Orlop</h1>
      <p class="muted">${location.host}</p>
      <${Card}>
        ${message && html`<${Notice} tone="warn">${message}<//>`}
        ${!isSecureContext && html`<${Notice} tone="warn">This connection is not encrypted. Others on the network can read your credentials.<//>`}
        ${byToken ? html`<${ByToken} />` : html`<${ByPassword} />`}
        <div class="divider">or</div>
        ${settings?.issuers.map(issuer => html`<${Button} onClick=${() => signInAt(issuer)}>Continue with ${issuer.replace('https://', '')}<//>`)}
        <${Button} onClick=${() => setByToken(!byToken)}>${byToken ? 'Use a password' : 'Use a token'}<//>
      <//>
      <${Uploads} />
      <small>${settings && `Orlop ${settings.version}`}</small>
    </main>`;
}
