// A third-party OpenID Connect provider for test_sso.py: node main.mjs PORT CERT KEY CONSOLE-URL
// Its own development pages accept any name and password. Everybody is in the group "ml".
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import Provider from 'oidc-provider';

const [port, cert, key, origin] = process.argv.slice(2);
const provider = new Provider(`https://127.0.0.1:${port}`, {
  clients: [{
    client_id: 'storage',
    token_endpoint_auth_method: 'none',
    grant_types: ['authorization_code', 'urn:ietf:params:oauth:grant-type:device_code'],
    redirect_uris: [`${origin}/ui/oidc.html`],
  }],
  features: { deviceFlow: { enabled: true } },
  claims: { openid: ['sub'], profile: ['preferred_username'], email: ['email'], groups: ['groups'] },
  conformIdTokenClaims: false,
  clientBasedCORS: (_context, from) => from === origin,
  findAccount: (_context, id) => ({ accountId: id, claims: () => ({ sub: id, preferred_username: id, groups: ['ml'] }) }),
});
createServer({ cert: readFileSync(cert), key: readFileSync(key) }, provider.callback())
  .listen(port, '127.0.0.1', () => console.log('ready'));
