// The frame around all views: sign-in, navigation and theme.
import { Component, html, render, useEffect, useRef } from './vendor/preact.js';
import { bucketOf } from './lib/native.js';
import { restoreScroll } from './lib/place.js';
import { href, route } from './lib/route.js';
import { checkSession, session, signOut } from './lib/session.js';
import { useLoad } from './lib/state.js';
import { Button, Card, Name, Page } from './parts/basics.js';
import { Overlays } from './parts/dialog.js';
import { Icon } from './parts/icon.js';
import { Empty, Failure, Loading } from './parts/states.js';
import { Uploads } from './parts/uploads.js';
import { Browse } from './views/browse.js';
import { Buckets } from './views/buckets.js';
import { Can } from './views/can.js';
import { Jobs } from './views/jobs.js';
import { Keys } from './views/keys.js';
import { Nodes } from './views/nodes.js';
import { ObjectView } from './views/object.js';
import { Overview } from './views/overview.js';
import { Roles } from './views/roles.js';
import { Settings } from './views/settings.js';
import { SignIn } from './views/sign-in.js';
import { Users } from './views/users.js';

// A view with a `label` is in the navigation. `under` names the entry that another view belongs to.
const VIEWS = new Map(Object.entries({
  overview: { view: Overview, label: 'Overview', icon: 'overview' },
  buckets: { view: Buckets, label: 'Buckets', icon: 'bucket' },
  browse: { view: Browse, under: 'buckets', needs: ['bucket'] },
  object: { view: ObjectView, under: 'buckets', needs: ['bucket', 'key'] },
  settings: { view: Settings, under: 'buckets', needs: ['bucket'] },
  nodes: { view: Nodes, label: 'Nodes', icon: 'nodes', heading: 'Cluster' },
  jobs: { view: Jobs, label: 'Jobs', icon: 'jobs' },
  can: { view: Can, label: 'Permissions', icon: 'check', heading: 'Access' },
  users: { view: Users, label: 'Users', icon: 'user', admin: true },
  roles: { view: Roles, label: 'Roles', icon: 'role', admin: true },
  keys: { view: Keys, label: 'Access keys', icon: 'key' },
}));

function applyTheme() {
  document.documentElement.style.colorScheme = localStorage.getItem('theme') ?? '';
}

// The system's theme is followed again once the user switches back to it.
function toggleTheme() {
  if (localStorage.getItem('theme')) localStorage.removeItem('theme');
  else localStorage.setItem('theme', matchMedia('(prefers-color-scheme: dark)').matches ? 'light' : 'dark');
  applyTheme();
}

const Sidebar = ({ me, current }) => html`
  <header class="sidebar">
    <a class="brand" href=${href('overview')}><img src="icon.svg" alt="" />Orlop</a>
    <nav aria-label="Main">
      ${[...VIEWS].filter(([, entry]) => entry.label && (me.admin || !entry.admin)).map(([name, entry]) => html`
        ${entry.heading && html`<span class="heading">${entry.heading}</span>`}
        <a href=${href(name)} aria-current=${name === current ? 'page' : undefined}><${Icon} name=${entry.icon} />${entry.label}</a>`)}
    </nav>
    <div class="account">
      <div>
        <strong><${Name} text=${me.asked ? me.login ?? me.user : 'Open access'} /></strong>
        <small>${!me.asked ? 'No sign-in required' : me.admin ? 'Administrator' : 'User'}</small>
      </div>
      <${Button} kind="quiet" icon="theme" label="Switch between light and dark" onClick=${toggleTheme} />
      ${me.asked && html`<${Button} kind="quiet" icon="leave" label="Sign out" onClick=${signOut} />`}
    </div>
  </header>`;

// A view that fails while rendering leaves the navigation usable.
class Boundary extends Component {
  static getDerivedStateFromError = error => ({ error });

  render({ children }, { error }) {
    return error ? html`<${Page} title="This view failed"><${Card}><${Empty} icon="warning" tone="bad" title=${error.message} /><//><//>` : children;
  }
}

const NotFound = () => html`<${Page} title="Not found"><${Card}><${Empty} icon="search" title="The console has no such page" /><//><//>`;

function Shell({ me }) {
  const { view, params } = route.use();
  const known = VIEWS.get(view);
  const entry = known && (known.needs ?? []).every(name => params[name]) ? known : { view: NotFound };
  const place = JSON.stringify([view, params.bucket, params.provider, params.prefix, params.key]);
  const main = useRef();
  const first = useRef(place);
  useEffect(() => {
    if (first.current !== place) main.current.focus({ preventScroll: true });
    first.current = undefined;
    document.querySelector('.sidebar [aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'nearest' }); // on a phone
    return restoreScroll();
  }, [place]);
  return html`
    <button type="button" class="skip button primary" onClick=${() => main.current.focus()}>Skip to the content</button>
    <${Sidebar} me=${me} current=${entry.under ?? view} />
    <main ref=${main} tabindex="-1">
      <${Boundary} key=${place}>
        <${entry.view} params=${params} bucket=${params.bucket && bucketOf(params.bucket, params.provider)} />
      <//>
      <${Uploads} />
      <${Overlays} />
    </main>`;
}

function App() {
  const { me, signedOut, message, error } = session.use();
  useLoad(checkSession, [], { every: 30 });
  if (me) return html`<${Shell} me=${me} />`;
  if (signedOut) return html`<${SignIn} message=${message} />`;
  return html`<main class="centered"><h1>Orlop</h1>${error ? html`<${Failure} error=${error} />` : html`<${Loading} />`}</main>`;
}

applyTheme();
render(html`<${App} />`, document.getElementById('app'));
