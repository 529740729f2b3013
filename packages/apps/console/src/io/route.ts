import { pageUrl } from './page-url.ts';
import { Store } from './store.ts';

/** The URL fragment: the name of a view, and either that view's argument or a query. */
export interface Route {
  readonly view: string;
  readonly rest: string;
  readonly query: string;
}

function read(): Route {
  const [, view = '', query = '', rest = ''] = /^#\/([^/?]*)(?:\?(.*)|\/?(.*))$/s.exec(location.hash) ?? [];
  return { view, rest: decode(rest), query };
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export const route: Store<Route> = new Store(read());
addEventListener('hashchange', () => route.set(read()));

export function linkTo(view: string, rest = ''): string {
  return `#/${view}${rest === '' ? '' : `/${encodeURIComponent(rest)}`}`;
}

export function goTo(view: string, rest = ''): void {
  location.hash = linkTo(view, rest);
}

/** Replaces the URL instead of navigating, so that typing a filter does not fill the browser's history. */
export function setQuery(query: string): void {
  history.replaceState(null, '', pageUrl(linkTo(route.value.view) + (query === '' ? '' : `?${query}`)));
  route.set(read());
}
