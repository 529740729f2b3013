import { request, type IncomingMessage } from 'node:http';
import { request as secureRequest } from 'node:https';
import type { Duplex } from 'node:stream';
import { usesTls } from '@skerry/base';
import type { CallerTls } from './dial.ts';

export interface IncomingUpgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
}

const forwardedHeaders = /^(connection|upgrade|authorization|sec-websocket-.*)$/;

/** Proxies an incoming WebSocket to the server at `url`, byte for byte. A failure on either side closes both. */
export function forwardUpgrade(
  { request: incoming, socket, head }: IncomingUpgrade,
  url: string,
  tls: CallerTls | undefined,
): void {
  const target = url.replace(/^ws/, 'http');
  const headers = Object.fromEntries(Object.entries(incoming.headers).filter(([name]) => forwardedHeaders.test(name)));
  const sent = (usesTls(target) ? secureRequest : request)(target, { ...tls, headers, agent: false });
  socket.once('close', () => sent.destroy());
  sent.on('error', () => socket.destroy());
  sent.once('response', () => socket.destroy());
  sent.once('upgrade', (response, upstream, upstreamHead) => {
    const lines = Object.entries(response.headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`);
    socket.write(upstreamHead);
    upstream.setNoDelay().write(head);
    // Forward the end of the stream only after the bytes that precede it, which may contain a goodbye message.
    upstream.on('error', () => socket.destroy()).once('end', () => socket.end(() => socket.destroy()));
    socket.once('close', () => upstream.destroy());
    socket.pipe(upstream).pipe(socket, { end: false });
  });
  sent.end();
}
