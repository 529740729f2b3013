import { Store } from './store.ts';

/** The address after `#`: the name of a view, and that view's argument. */
export interface Route {
  readonly view: string;
  readonly rest: string;
}

function read(): Route {
  const [, view = '', rest = ''] = /^#\/([^/]*)\/?(.*)$/s.exec(location.hash) ?? [];
  return { view, rest: decode(rest) };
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
