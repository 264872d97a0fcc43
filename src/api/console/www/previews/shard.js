// The members of a shard, grouped into samples as WebDataset does: by their path up to the first dot of the file name.
import { html } from '../vendor/preact.js';
import { bytes, command, plural, visible } from '../lib/format.js';
import { download } from '../lib/links.js';
import { listMembers } from '../lib/native.js';
import { unlessMissing } from '../lib/s3.js';
import { kindOf, memberSource } from '../lib/source.js';
import { setPlace, usePlace } from '../lib/place.js';
import { useLoad } from '../lib/state.js';
import { Button, Command, Name, Notice, Pager } from '../parts/basics.js';
import { close, Dialog, open, toastError } from '../parts/dialog.js';
import { Empty, Loaded } from '../parts/states.js';
import { Thumbnail } from './media.js';
import { Preview } from './preview.js';

const PAGE = 24;
const CAPTION_MAX = 160;

// [[name, members]]
function samplesOf(members) {
  const samples = new Map();
  for (const member of members) {
    const dot = member.name.indexOf('.', member.name.lastIndexOf('/') + 2);
    const name = dot < 0 ? member.name : member.name.slice(0, dot);
    if (!samples.has(name)) samples.set(name, []);
    samples.get(name).push(member);
  }
  return [...samples];
}

const Member = ({ shard, member }) => html`
  <${Dialog} title=${html`<${Name} text=${member.name} />`}>
    <div class="card"><${Preview} source=${memberSource(shard, member)} /></div>
    <${Command} text=${command('orlop get', `${shard.bucket.uri}/${shard.key}`, '--archpath', member.name)} />
    <div class="buttons end">
      <${Button} icon="download" onClick=${() => download(shard.bucket, shard.key, { 'x-orlop-archpath': member.name }).catch(toastError)}>Download<//>
      <${Button} kind="primary" onClick=${close}>Done<//>
    </div>
  <//>`;

function Caption({ source }) {
  const { data, error } = useLoad(signal => source.read(0, CAPTION_MAX, signal), [source.id], { once: true });
  return html`<small class="caption">${data ? new TextDecoder().decode(data, { stream: true }) : error?.message}</small>`;
}

function Sample({ shard, name, members }) {
  const main = members.find(member => kindOf(member.name) === 'image') ?? members[0];
  const caption = members.find(member => /\.(txt|cls)$/.test(member.name) && member.size <= 4096);
  return html`
    <li>
      <${Thumbnail} source=${memberSource(shard, main)} icon=${kindOf(main.name)} />
      <${Name} text=${name} />
      ${caption && html`<${Caption} source=${memberSource(shard, caption)} />`}
      <div class="badges">
        ${members.map(member => html`
          <button type="button" class="badge" title=${bytes(member.size)} onClick=${() => open(Member, { shard, member })}>
            <${Name} text=${member.name.slice(name.length) || 'open'} />
          </button>`)}
      </div>
    </li>`;
}

export function Shard({ source }) {
  const page = usePlace()[`page of ${source.id}`] ?? 0;
  const setPage = number => setPlace({ [`page of ${source.id}`]: number });
  const result = useLoad(async signal => {
    const { members, fault } = await listMembers(source.bucket, source.key, signal);
    // The listing has no members of an archive that is damaged or truncated. Only a read says why.
    if (!members.length) await memberSource(source, { name: 'any' }).read(0, 0, signal).catch(unlessMissing);
    const distinct = new Map(members.map(member => [member.name, member]));
    const repeated = members.find(member => distinct.get(member.name) !== member)?.name;
    return { count: members.length, samples: samplesOf([...distinct.values()]), repeated, fault };
  }, [source.id], { once: true });
  const show = ({ count, samples, repeated, fault }) => (count === 0
    ? html`<${Empty} icon="shard" title="No members found">${fault ? `In this shard, ${fault}.` : 'The archive has no regular files, or too many to be listed.'}<//>`
    : html`
      ${fault && html`<${Notice} tone="warn">In this shard, ${fault}.<//>`}
      ${repeated && html`<${Notice} tone="warn">Several members have the same name, such as ${visible(repeated)}. Only the last of each name can be read.<//>`}
      <ul class="grid samples">
        ${samples.slice(page * PAGE, (page + 1) * PAGE).map(([name, members]) => html`<${Sample} key=${name} shard=${source} name=${name} members=${members} />`)}
      </ul>
      <${Pager} page=${page} more=${samples.length > (page + 1) * PAGE} onPage=${setPage}>
        ${plural(samples.length, 'sample')} in ${plural(count, 'member')}${samples.length > PAGE && ` · page ${page + 1} of ${Math.ceil(samples.length / PAGE)}`}
      <//>`);
  return html`<${Loaded} result=${result}>${show}<//>`;
}
