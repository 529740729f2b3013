import { Duplex } from 'node:stream';
import { Http2Connection } from '../../packages/shared/sockets/src/http2/connection.ts';
import {
  encodeFrames,
  flag,
  frameType,
  Http2Error,
  preface,
  uint32s,
} from '../../packages/shared/sockets/src/http2/frames.ts';
import { encodeHeaders, HeaderDecoder } from '../../packages/shared/sockets/src/http2/hpack.ts';
import { echo } from '../../packages/shared/sockets/src/testing/http2-echo.ts';
import { ofBytes, type Target } from './lib/target.ts';

/** The first is from RFC 7541, appendix C.4, and uses Huffman codes and the dynamic table. */
const blocks = [
  Buffer.from('828684418cf1e3c2e5f23a6ba0ab90f4ff5886a8eb10649cbfbe', 'hex'),
  Buffer.concat([
    Buffer.of(0x3f, 0x20),
    encodeHeaders({ ':method': 'POST', ':scheme': 'http', ':path': '/a', te: 'trailers' }),
  ]),
] as const;

function conversation(block: Buffer): Buffer {
  const frames: [type: number, flags: number, streamId: number, payload: Buffer][] = [
    [frameType.settings, 0, 0, Buffer.of(0, 4, 0, 0, 0, 3, 0, 1, 0, 0, 0, 0)],
    [frameType.headers, flag.endHeaders, 1, block],
    [frameType.data, flag.padded, 1, Buffer.of(2, 9, 9, 9, 9, 0, 0)],
    [frameType.headers, flag.priority, 3, Buffer.concat([Buffer.alloc(5), block.subarray(0, 4)])],
    [frameType.continuation, flag.endHeaders, 3, block.subarray(4)],
    [frameType.windowUpdate, 0, 1, uint32s(100)],
    [frameType.ping, 0, 0, Buffer.alloc(8)],
    [frameType.reset, 0, 3, uint32s(8)],
    [frameType.headers, flag.endHeaders | flag.endStream, 1, encodeHeaders({ last: 'word' })],
  ];
  return encodeFrames(frames.map(([type, flags, streamId, payload]) => ({ type, flags, streamId, payload })));
}

/** The HTTP/2 server of `sockets`. */
export function http2Targets(): Target[] {
  const decodeBlock = (bytes: Uint8Array): unknown => new HeaderDecoder().decode(Buffer.from(bytes));
  return [
    ofBytes('HPACK block', blocks, decodeBlock, (error) => error instanceof Http2Error),
    // A connection reports violations to its client, so any exception is a defect.
    ofBytes('HTTP/2 frames', blocks.map(conversation), serve, () => false),
  ];
}

function serve(bytes: Uint8Array): void {
  const socket = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
  const onDefect = (error: unknown): never => {
    throw error;
  };
  new Http2Connection(socket, { streamsMax: 2, onStream: echo, onDefect });
  const input = Buffer.concat([preface, bytes]);
  const chunkBytes = 1 + (input.length % 64);
  for (let at = 0; at < input.length; at += chunkBytes) socket.emit('data', input.subarray(at, at + chunkBytes));
  socket.destroy();
}
