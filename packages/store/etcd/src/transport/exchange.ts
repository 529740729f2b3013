import type { IncomingMessage, ServerResponse } from 'node:http';
import type { OriginRequest } from '@skerry/api';
import { encodeHeaders, type Http2Stream, type Http2StreamListener } from '@skerry/sockets';

export type ResponseHeaders = Readonly<Record<string, string | number>>;

/** A request and its response, over HTTP/1.1 or HTTP/2. Once the client is gone, the methods do nothing. */
export interface Exchange extends OriginRequest {
  readonly method: string;
  readonly url: string;
  /** Without a listener, the request's body is discarded. */
  listen(listener: Http2StreamListener): void;
  setPaused(isPaused: boolean): void;
  writeHead(status: number, headers: ResponseHeaders): void;
  write(bytes: Buffer, onWritten?: () => void): void;
  end(bytes: Buffer): void;
  abort(): void;
}

export function http1Exchange(request: IncomingMessage, response: ServerResponse): Exchange {
  const { method = '', url = '', headers, socket } = request;
  return {
    method,
    url,
    headers,
    socket,
    listen: (listener) => {
      request.on('data', (chunk: Buffer) => listener.onData(chunk));
      request.on('end', () => listener.onInputEnd());
      response.on('close', () => listener.onClose());
    },
    setPaused: (isPaused) => void (isPaused ? request.pause() : request.resume()),
    writeHead: (status, fields) => void response.writeHead(status, fields),
    write: (bytes, onWritten) => void response.write(bytes, onWritten),
    end: (bytes) => void response.end(bytes),
    abort: () => void socket.destroy(),
  };
}

export function http2Exchange(stream: Http2Stream, socket: OriginRequest['socket']): Exchange {
  const { headers } = stream;
  const method = headers.get(':method') ?? '';
  return {
    method,
    url: headers.get(':path') ?? '',
    headers: { host: headers.get(':authority'), ...Object.fromEntries(headers) },
    socket,
    listen: (listener) => void (stream.listener = listener),
    setPaused: (isPaused) => stream.setPaused(isPaused),
    writeHead: (status, fields) => stream.respond(encodeHeaders({ ':status': status, ...fields })),
    write: (bytes, onWritten) => stream.write(bytes, onWritten),
    end: (bytes) => {
      if (method !== 'HEAD' && bytes.length > 0) stream.write(bytes);
      stream.end();
    },
    abort: () => stream.reset(),
  };
}
