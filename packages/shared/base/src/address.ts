import { hiddenSecret } from './secrets.ts';

/** Limits the length of an address, because addresses are stored in the replicated state and sent to every client. */
export const addressLengthMax = 1_024;

/** True if a WebSocket can be opened to `text`. WebSocket libraries read `http:` as `ws:`, and reject fragments. */
export function isSocketUrl(text: string): boolean {
  return isUrl(text, /^(ws|http)s?:$/) && !text.includes('#');
}

/** True if only processes on this machine can reach the address. */
export function isLoopbackHost(host: string): boolean {
  return /^(localhost|127\.\d+\.\d+\.\d+|::1)$/i.test(host);
}

/** True if an HTTP request can be sent to `text`. */
export function isHttpUrl(text: string): boolean {
  return isUrl(text, /^https?:$/);
}

/** True if clients can use `text` as an endpoint. They read `host:port` as `ws://host:port`. */
export function isEndpoint(text: string): boolean {
  return isSocketUrl(/^[^/]+:\d+$/.test(text) ? `ws://${text}` : text);
}

/** True if a connection to the address requires TLS. Clients read an address without `://` as `ws://`, even `wss:7110`. */
export function usesTls(address: string): boolean {
  return address.includes('://') && /^(wss|https|tls):$/.test(protocolOf(address));
}

/** True if a NATS address does not require TLS, although it has credentials or names another machine. */
export function exposesNatsTraffic(address: string): boolean {
  const host = address.replace(/^\w+:\/\/|(:\d+)?\/?$|[[\]]/g, '');
  return !usesTls(address) && !isLoopbackHost(host);
}

/** The same address with `wss:` in place of `ws:` or `http:`. */
export function withTls(socketUrl: string): string {
  return /^(ws|http):$/.test(protocolOf(socketUrl)) ? socketUrl.replace(/^[^:]*/, 'wss') : socketUrl;
}

/** An address for a message. It hides the query, and everything up to the last `@`, because a password may contain `@` and `/`. */
export function withoutCredentials(address: string): string {
  return address.replace(/^(\s*\w+:\/\/)?.*@/s, `$1${hiddenSecret}@`).replace(/\?.+/s, `?${hiddenSecret}`);
}

function isUrl(text: string, protocol: RegExp): boolean {
  return text.length <= addressLengthMax && protocol.test(protocolOf(text));
}

/** The scheme in lower case, with its colon. It is empty if `text` is no URL. */
function protocolOf(text: string): string {
  try {
    return new URL(text).protocol;
  } catch {
    return '';
  }
}
