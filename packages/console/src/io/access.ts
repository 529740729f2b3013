import { connect, type Client, type ConnectOptions } from '@skerry/client';
import { Store } from './store.ts';

/** The token's key in this tab's session storage. */
const place = 'skerry-access-token';

/** `wanted` means that a node has rejected the token, or requires one. */
export const tokenState: Store<'fine' | 'wanted'> = new Store('fine');

/** Stores the token and reloads the page. */
export function takeToken(token: string): void {
  sessionStorage.setItem(place, token);
  location.reload();
}

/** Every request and connection of the console goes through here, and carries the token. */
export const access = {
  async request(url: URL, init: RequestInit): Promise<Response> {
    const token = sessionStorage.getItem(place);
    const shown = token === null ? {} : { authorization: `Bearer ${asUtf8Bytes(token)}` };
    const response = await fetch(url, { ...init, headers: { ...(init.headers as Record<string, string>), ...shown } });
    if (response.status === 401) tokenState.set('wanted');
    return response;
  },
  open(options: ConnectOptions): Promise<Client> {
    const accessToken = sessionStorage.getItem(place);
    return connect({ ...options, ...(accessToken === null ? {} : { accessToken }) });
  },
};

/** A header holds bytes, so `fetch` rejects characters beyond Latin-1. */
function asUtf8Bytes(text: string): string {
  return String.fromCharCode(...new TextEncoder().encode(text));
}

/** Resolves a path against the page's address, which may be below a proxy's path. */
export function pageUrl(path: string): URL {
  return new URL(path, location.href.replace(/[?#].*$/s, ''));
}
