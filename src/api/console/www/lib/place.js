// The position within a view: its page, search, order and scroll offset. The browser keeps them in the history entry,
// so Back and a reload restore them.
import { shared } from './state.js';

const RESTORE_MS = 10_000;
const place = shared(history.state ?? {});
for (const type of ['popstate', 'hashchange']) addEventListener(type, () => place.set(history.state ?? {}));

const store = changes => history.replaceState({ ...history.state, ...changes }, '');

export const usePlace = () => place.use();

export function setPlace(changes) {
  store(changes);
  place.set(history.state);
}

history.scrollRestoration = 'manual'; // the browser would restore the offset before the data has loaded
addEventListener('click', event => event.target.closest('a[href^="#"]') && store({ scroll: scrollY }), true);
addEventListener('beforeunload', () => store({ scroll: scrollY }));

// Scrolls to the saved offset once the view is long enough. Returns a function that stops waiting.
export function restoreScroll() {
  const offset = history.state?.scroll ?? 0;
  const observer = new ResizeObserver(() => {
    scrollTo(0, offset);
    if (scrollY >= offset - 1) observer.disconnect();
  });
  observer.observe(document.querySelector('main'));
  setTimeout(() => observer.disconnect(), RESTORE_MS);
  return () => observer.disconnect();
}
