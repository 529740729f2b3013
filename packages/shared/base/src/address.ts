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

function isUrl(text: string, protocol: RegExp): boolean {
  if (text.length > addressLengthMax) return false;
  try {
    return protocol.test(new URL(text).protocol);
  } catch {
    return false;
  }
}
