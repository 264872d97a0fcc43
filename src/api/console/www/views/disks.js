// The dialogs of a disk's row.
import { html } from '../vendor/preact.js';
import { loadHealth } from '../lib/cluster.js';
import { capital, command, plural } from '../lib/format.js';
import { call } from '../lib/native.js';
import { useLoad } from '../lib/state.js';
import { Command, Name, Notice } from '../parts/basics.js';
import { Action, Dialog, DoneButton } from '../parts/dialog.js';
import { Loaded } from '../parts/states.js';

const NAMES_SHOWN = 3;

const change = (verb, node, disk) => call('POST', 'reverse/daemon/mountpaths', { headers: { 'Ais-Node-Id': node.target }, body: { action: `${verb}-mp`, value: disk.path } });
const commandOf = (verb, node, disk, ...options) => command(`orlop mountpath ${verb}`, disk.path, '--node', node.target, options);

function Switch({ node, disk }) {
  const verb = disk.state === 'up' ? 'disable' : 'enable';
  const last = verb === 'disable' && node.disks.filter(one => one.state === 'up').length === 1;
  return html`
    <${Action} title="${capital(verb)} the disk" submit=${capital(verb)} done="Disk ${verb}d" run=${() => change(verb, node, disk)} command=${() => commandOf(verb, node, disk)}>
      ${last
        ? html`<${Notice} tone="warn">This is the node’s only disk in service, so it cannot be disabled. To empty the node, use maintenance.<//>`
        : html`<p>${verb === 'disable' ? 'Its objects move to the other disks of the node, which then stops using it.' : 'The disk returns to service and gets its share of the objects.'}</p>`}
    <//>`;
}

// The report does not say which absent disk or node an object needs, so this lists all that cannot be read.
function Dependents({ buckets, objects }) {
  if (!buckets) return html`<${Notice} tone="warn">The cluster is unavailable, so it is not known which objects depend on this disk.<//>`;
  const hit = buckets.filter(row => row.unavailable || row.incomplete);
  const unchecked = objects.unchecked > 0 && ` The check did not reach ${plural(objects.unchecked, 'object')}.`;
  if (!hit.length) return html`<${Notice} tone=${unchecked ? 'warn' : 'info'}>No object was found that only this disk stores.${unchecked}<//>`;
  const describe = ({ bucket, unavailable, incomplete, estimated, unavailable_names: names }) => [
    `${bucket}: ${!unavailable ? 'an unknown number of objects' : `${incomplete ? 'at least ' : estimated ? 'about ' : ''}${plural(unavailable, 'object')}`}`,
    names.length > 0 && `, such as ${names.slice(0, NAMES_SHOWN).join(', ')}`,
  ].filter(Boolean).join('');
  return html`
    <${Notice} tone="warn">
      This disk may have the only copy of these objects.${unchecked}
      <ul class="names">${hit.map(row => html`<li><${Name} text=${describe(row)} /></li>`)}</ul>
    <//>`;
}

// A disk that the node could not open, or has taken out of service. It is `rebuilt` once the cluster no longer needs it.
function Missing({ node, disk }) {
  const health = useLoad(async signal => (disk.rebuilt ? null : loadHealth({ scanTime: '10s', signal })), [], { once: true });
  return html`
    <${Action} title="The disk is missing" submit="Enable" done="Disk enabled" run=${() => change('enable', node, disk)}>
      <p>Nobody has disabled <strong><${Name} text=${disk.path} /></strong>. ${disk.cause === 'not responding' ? 'It does not respond, and returns by itself when it does.' : 'It is not mounted, or it has failed.'}</p>
      ${disk.rebuilt
        ? html`<${Notice}>Its objects have been rebuilt from other copies, so none depends on it.<//>`
        : html`<${Loaded} result=${health}>${Dependents}<//>`}
      <h3>If the disk still has its data</h3>
      <p>Mount it at that path, and press Enable. This loses nothing: the node refuses an empty mount point. If its sandbox forbids the mounted disk, restart the node.</p>
      <${Command} text=${commandOf('enable', node, disk)} />
      <h3>If the disk is broken</h3>
      <p>
        ${!disk.rebuilt && html`<strong>Objects that only this disk stores are then lost for good. </strong>`}
        Mount a new disk at that path, make the daemon’s user its owner, and run this command.
      </p>
      <${Command} text=${commandOf('attach', node, disk, '--anew')} />
    <//>`;
}

const REMEDIES = {
  full: ['It has no space left for its metadata. Free some space on it, and it returns by itself.'],
  'not responding': ['It does not respond. Check the disk and the kernel’s log. It returns by itself when it responds again.'],
  'damaged metadata': ['Its metadata is damaged. Stop the node, and run this command on its machine.', node => command('orlop fsck --rebuild', node.disks.map(disk => disk.path))],
};
const FAILING = ['It reports errors. This command moves the objects that it can still read to the node’s other disks, and removes the disk.', (node, disk) => commandOf('detach', node, disk)];

// A disk that has a fault, but is still in service.
function Faulty({ node, disk }) {
  const [advice, remedy] = REMEDIES[disk.state] ?? FAILING;
  return html`
    <${Dialog} title="The disk has a fault">
      <p>The node still uses <strong><${Name} text=${disk.path} /></strong>. ${advice}</p>
      ${remedy && html`<${Command} text=${remedy(node, disk)} />`}
      <${DoneButton} />
    <//>`;
}

// [label, dialog] of the row's button, or undefined.
export function diskAction({ state }) {
  if (state === 'draining') return undefined;
  return { up: ['Disable…', Switch], disabled: ['Enable…', Switch], missing: ['Repair…', Missing] }[state] ?? ['Repair…', Faulty];
}
