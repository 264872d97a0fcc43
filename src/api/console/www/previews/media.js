// Images, audio and video.
import { html, useEffect, useRef, useState } from '../vendor/preact.js';
import { link } from '../lib/links.js';
import { base64 } from '../lib/sha256.js';
import { kindOf, WHOLE_MAX } from '../lib/source.js';
import { useLoad } from '../lib/state.js';
import { Icon } from '../parts/icon.js';
import { Empty, Loaded } from '../parts/states.js';

const THUMBNAIL_MAX = 8 * 1024 * 1024;
const STREAM_SECONDS = 3600;

// A blob has the console's origin, so its type must be one that no browser renders as a document.
// SVG needs its real type, and therefore gets a data: URL, which has no origin.
async function urlOf(source, kind, signal) {
  if (kind !== 'image' && source.bucket) return (await link(source.bucket, source.key, STREAM_SECONDS)).url;
  if (source.size > WHOLE_MAX) throw new Error('This is too large for a preview.');
  const data = await source.read(0, source.size, signal);
  if (/\.svg$/i.test(source.name)) return `data:image/svg+xml;base64,${base64(data)}`;
  return URL.createObjectURL(new Blob([data], { type: 'application/octet-stream' }));
}

function useUrl(source, kind) {
  const result = useLoad(async signal => (source ? urlOf(source, kind, signal) : null), [source?.id], { once: true });
  useEffect(() => () => result.data && URL.revokeObjectURL(result.data), [result.data]);
  return result;
}

export function Media({ source, kind }) {
  const url = useUrl(source, kind);
  const [broken, setBroken] = useState();
  const [size, setSize] = useState();
  function show(src) {
    if (broken === src) return html`<${Empty} icon=${kind} title="The browser cannot decode this ${kind}" />`;
    const onError = () => setBroken(src);
    const onLoad = ({ target }) => setSize(`${target.naturalWidth} × ${target.naturalHeight} pixels`);
    return html`
      <div class="media">
        ${kind === 'image'
          ? html`<img src=${src} alt="Preview" onError=${onError} onLoad=${onLoad} /><small>${size}</small>`
          : html`<${kind} src=${src} controls preload="metadata" aria-label="Preview" onError=${onError} />`}
      </div>`;
  }
  return html`<${Loaded} result=${url}>${show}<//>`;
}

// A reference for an element, and whether that element has come into view.
export function useSeen() {
  const element = useRef();
  const [seen, setSeen] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver(entries => entries.some(entry => entry.isIntersecting) && setSeen(true), { rootMargin: '200px' });
    observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return [element, seen];
}

// A small picture or a player, in a row of a table. onOpen() shows it in full.
export function InlineMedia({ source, kind, onOpen }) {
  const [broken, setBroken] = useState(false);
  const isLarge = source.size > THUMBNAIL_MAX;
  // Without its bucket, a sound is read whole. Streaming would create a temporary key for each row.
  const { data, error } = useUrl(isLarge ? undefined : { ...source, bucket: undefined }, kind);
  const onError = () => setBroken(true);
  if (isLarge) return html`<button type="button" class="inline ${kind}" onClick=${onOpen}>Open</button>`;
  if (!data || broken) return html`<small class="inline ${kind}" title=${error?.message}>${(error || broken) && 'Not readable'}</small>`;
  if (kind === 'audio') return html`<audio class="inline audio" src=${data} controls preload="metadata" aria-label="Sound" onError=${onError} />`;
  return html`<button type="button" class="inline image" onClick=${onOpen}><img src=${data} alt="Open the picture" onError=${onError} /></button>`;
}

// Shows the image if `source` is one, else the icon. Nothing is read until it comes into view.
export function Thumbnail({ source, icon }) {
  const [element, seen] = useSeen();
  const [broken, setBroken] = useState(false);
  const wanted = seen && source && kindOf(source.name) === 'image' && source.size <= THUMBNAIL_MAX;
  const { data, error } = useUrl(wanted ? source : undefined, 'image');
  return html`
    <div ref=${element} class="thumbnail" title=${error?.message}>
      ${data && !broken ? html`<img src=${data} alt="" onError=${() => setBroken(true)} />` : html`<${Icon} name=${error ? 'warning' : icon} />`}
    </div>`;
}
