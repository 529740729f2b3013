import { encodeHeaders } from '../http2/hpack.ts';
import type { Http2Stream } from '../http2/stream.ts';

/** Responds with the request's body, and twice with its header `echo`. */
export function echo(stream: Http2Stream): void {
  const value = stream.headers.get('echo') ?? '';
  stream.respond(encodeHeaders({ ':status': 200, echo: value, again: value }));
  stream.listener = { onData: (chunk) => stream.write(chunk), onInputEnd: () => stream.end(), onClose: () => {} };
}
