import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Http2Connection } from './connection.ts';
import { decodeFrame, encodeFrames, errorCode, flag, frameType, preface, uint32s, type Frame } from './frames.ts';
import { encodeHeaders, HeaderDecoder } from './hpack.ts';
import type { Http2Stream } from './stream.ts';

const none = Buffer.alloc(0);
const request = encodeHeaders({ ':method': 'POST', ':scheme': 'http', ':path': '/' });
const ok = encodeHeaders({ ':status': 200 });

const frame = (type: number, streamId: number, payload: Buffer = none, flags = 0): Frame => ({
  type,
  flags,
  streamId,
  payload,
});
const open = (streamId: number, block = request): Frame => frame(frameType.headers, streamId, block, flag.endHeaders);
const initialWindow = (bytes: number): Frame =>
  frame(frameType.settings, 0, Buffer.concat([Buffer.of(0, 4), uint32s(bytes)]));
const ping = frame(frameType.ping, 0, Buffer.alloc(8));
const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

/** A test client that exchanges raw HTTP/2 frames over an in-memory socket. */
class Peer {
  readonly received: Frame[] = [];
  readonly streams: Http2Stream[] = [];
  readonly defects: unknown[] = [];
  readonly socket: Duplex;
  readonly connection: Http2Connection;
  closedCount = 0;
  writeCount = 0;
  isReading = true;

  constructor(streamsMax = 100) {
    this.socket = new Duplex({
      read: () => {},
      write: (bytes: Buffer, _, done) => {
        if (!this.isReading) return;
        this.writeCount++;
        for (let at = 0; at < bytes.length; at += 9 + (this.received.at(-1) as Frame).payload.length)
          this.received.push(decodeFrame(bytes, at) as Frame);
        done();
      },
    });
    const onStream = (stream: Http2Stream): void => {
      this.streams.push(stream);
      stream.listener = { onData: () => {}, onInputEnd: () => {}, onClose: () => void this.closedCount++ };
    };
    this.connection = new Http2Connection(this.socket, {
      streamsMax,
      onStream,
      onDefect: (error) => this.defects.push(error),
    });
    this.socket.push(preface);
  }

  /** Resolves after one turn of the event loop. */
  async send(frames: readonly Frame[]): Promise<void> {
    const turn = nextTurn();
    this.socket.push(encodeFrames(frames));
    await turn;
  }

  of(type: number): Frame[] {
    return this.received.filter((each) => each.type === type);
  }

  get dataBytes(): number {
    return this.of(frameType.data).reduce((sum, { payload }) => sum + payload.length, 0);
  }

  get goAwayCode(): number | undefined {
    return this.of(frameType.goAway)[0]?.payload.readUInt32BE(4);
  }
}

let peer: Peer;
afterEach(() => {
  peer.socket.destroy();
  expect(peer.defects).toEqual([]);
});

test('all responses of one event-loop iteration are sent in one write', async () => {
  peer = new Peer();
  await peer.send(times(100, (index) => open(2 * index + 1)));
  peer.writeCount = 0;
  for (const stream of peer.streams) {
    stream.respond(ok);
    stream.write(Buffer.of(1));
    stream.end(none);
  }
  await nextTurn();
  expect([peer.writeCount, peer.dataBytes, peer.closedCount]).toEqual([1, 100, 100]);
});

test('a stream beyond the limit is refused, but its headers still update the HPACK dynamic table', async () => {
  peer = new Peer(1);
  const [indexed, reference] = [Buffer.of(0x40, 1, 0x61, 1, 0x62), Buffer.of(0x80 + 62)];
  await peer.send([open(1), open(3, Buffer.concat([request, indexed])), frame(frameType.reset, 1, uint32s(8))]);
  await peer.send([open(5, Buffer.concat([request, reference]))]);
  expect(peer.of(frameType.reset)).toEqual([frame(frameType.reset, 3, uint32s(errorCode.refusedStream))]);
  expect(peer.streams.map(({ headers }) => headers.get('a'))).toEqual([undefined, 'b']);
});

describe('DATA on a closed stream', () => {
  const lastData = frame(frameType.data, 1, none, flag.endStream);

  test.each<[string, number, number, (stream?: Http2Stream) => void]>([
    ['responded early', 100, errorCode.none, (stream) => stream?.end(ok)],
    ['failed', 100, errorCode.internal, (stream) => stream?.reset()],
    ['refused the stream', 0, errorCode.refusedStream, () => {}],
  ])('is discarded if the server has %s', async (_, streamsMax, code, close) => {
    peer = new Peer(streamsMax);
    await peer.send([open(1)]);
    close(peer.streams[0]);
    await nextTurn();
    await peer.send([frame(frameType.data, 1, Buffer.of(1)), lastData]);
    expect([peer.of(frameType.reset), peer.goAwayCode]).toEqual([
      [frame(frameType.reset, 1, uint32s(code))],
      undefined,
    ]);
  });

  test('gets one reset if the client itself had closed the stream', async () => {
    peer = new Peer();
    await peer.send([open(1), frame(frameType.reset, 1, uint32s(8)), lastData, lastData]);
    expect(peer.of(frameType.reset)).toEqual([frame(frameType.reset, 1, uint32s(errorCode.streamClosed))]);
  });
});

test('a graceful shutdown accepts the streams in flight, and the last stream ID in GOAWAY never increases', async () => {
  peer = new Peer();
  await peer.send([open(1)]);
  peer.connection.close();
  await peer.send([open(3)]);
  await peer.send([...peer.of(frameType.ping).map((sent) => ({ ...sent, flags: flag.ack })), open(5)]);
  expect(peer.streams).toHaveLength(2);
  await peer.send([frame(frameType.pushPromise, 1)]);
  expect(peer.of(frameType.goAway).map(({ payload }) => payload.readUInt32BE(0))).toEqual([2 ** 31 - 1, 3, 3]);
});

describe('a flood', () => {
  test.each<[string, (index: number) => Frame[]]>([
    [
      'streams that are reset at once',
      (index) => [open(2 * index + 3), frame(frameType.reset, 2 * index + 3, uint32s(8))],
    ],
    ['empty DATA frames', () => [frame(frameType.data, 1)]],
    ['PRIORITY frames', () => [frame(frameType.priority, 1, Buffer.alloc(5))]],
    ['SETTINGS frames', () => [initialWindow(1)]],
    ['PING frames', () => [ping]],
  ])('of %s is processed over many event-loop iterations', async (_, make) => {
    peer = new Peer();
    const last = frame(frameType.ping, 0, Buffer.from('the last'));
    await peer.send([open(1), ...times(20_000, make).flat(), last]);
    let turns = 1;
    for (; peer.received.at(-1)?.payload.equals(last.payload) !== true; turns++) await nextTurn();
    expect(turns).toBeGreaterThanOrEqual(5);
    expect(peer.streams.length - peer.closedCount).toBe(1);
  });

  test.each([
    ['PING', ping],
    ['SETTINGS', frame(frameType.settings, 0)],
  ])(
    'of %s frames makes the server stop reading if the client does not read the acknowledgements',
    async (_, flooded) => {
      peer = new Peer();
      peer.isReading = false;
      for (let round = 0; round < 60; round++) await peer.send(times(4_000, () => flooded));
      expect(peer.socket.writableLength).toBeLessThan(1_200_000);
      expect(peer.socket.readableLength).toBeGreaterThan(0);
    },
  );

  test.each([
    ['empty', none, 33],
    ['large', Buffer.alloc(9_000), 10],
  ])('of %s CONTINUATION frames ends the connection', async (_, payload, count) => {
    peer = new Peer();
    await peer.send([
      frame(frameType.headers, 1, request),
      ...times(count, () => frame(frameType.continuation, 1, payload)),
    ]);
    expect([peer.goAwayCode, peer.socket.writableEnded]).toEqual([errorCode.enhanceYourCalm, true]);
  });

  test('of references to one large header ends the connection', async () => {
    peer = new Peer();
    const large = encodeHeaders({ a: 'b'.repeat(4_000) }).fill(0x40, 0, 1);
    await peer.send([open(1, Buffer.concat([request, large, Buffer.alloc(20, 0x80 + 62)]))]);
    expect([peer.goAwayCode, peer.streams]).toEqual([errorCode.enhanceYourCalm, []]);
  });
});

describe('flow control', () => {
  test('blocks only the stream whose window is exhausted', async () => {
    peer = new Peer();
    await peer.send([initialWindow(0), open(1), open(3), frame(frameType.windowUpdate, 3, uint32s(10))]);
    let writtenCount = 0;
    for (const stream of peer.streams) stream.write(Buffer.alloc(10), () => writtenCount++);
    await nextTurn();
    expect([peer.dataBytes, writtenCount]).toEqual([10, 1]);
    await peer.send([initialWindow(4)]);
    expect([peer.dataBytes, writtenCount]).toEqual([14, 1]);
  });

  test("lets a stream be reset while the connection's window is empty", async () => {
    peer = new Peer();
    await peer.send([initialWindow(1_000_000), open(1)]);
    peer.streams[0]?.write(Buffer.alloc(100_000));
    await nextTurn();
    peer.streams[0]?.reset();
    await nextTurn();
    expect([peer.dataBytes, peer.closedCount]).toEqual([65_535, 1]);
  });

  test('limits the data buffered for a client that does not read, however large its windows are', async () => {
    peer = new Peer();
    peer.isReading = false;
    await peer.send([initialWindow(2 ** 30), frame(frameType.windowUpdate, 0, uint32s(2 ** 30)), open(1)]);
    peer.streams[0]?.write(Buffer.alloc(10_000_000));
    for (let turn = 0; turn < 5; turn++) await nextTurn();
    expect(peer.socket.writableLength).toBeLessThan(300_000);
  });

  test('grants a paused stream no window, and resets it if the client sends more anyway', async () => {
    peer = new Peer();
    await peer.send([open(1)]);
    peer.streams[0]?.setPaused(true);
    await peer.send(times(4, () => frame(frameType.data, 1, Buffer.alloc(16_384))));
    expect(peer.received.filter(({ streamId }) => streamId === 1)).toEqual([
      frame(frameType.reset, 1, uint32s(errorCode.flowControl)),
    ]);
  });
});

test('the header decoder reads the requests of RFC 7541, appendix C.4', () => {
  peer = new Peer();
  const decoder = new HeaderDecoder();
  const blocks = [
    '828684418cf1e3c2e5f23a6ba0ab90f4ff',
    '828684be5886a8eb10649cbf',
    '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
  ];
  const texts = blocks.map((hex) =>
    decoder
      .decode(Buffer.from(hex, 'hex'))
      .map(({ name, value }) => `${name}=${value}`)
      .join(' '),
  );
  expect(texts).toEqual([
    ':method=GET :scheme=http :path=/ :authority=www.example.com',
    ':method=GET :scheme=http :path=/ :authority=www.example.com cache-control=no-cache',
    ':method=GET :scheme=https :path=/index.html :authority=www.example.com custom-key=custom-value',
  ]);
});

describe("the PING with which Go's gRPC client estimates the bandwidth", () => {
  const bandwidthPing = frame(frameType.ping, 0, Buffer.of(2, 4, 16, 16, 9, 14, 7, 7));
  const acknowledged = (peer: Peer): number[] => peer.of(frameType.ping).map(({ payload }) => payload[0] as number);

  test('is acknowledged once a larger transfer begins', async () => {
    const peer = new Peer();
    await peer.send([open(1), bandwidthPing]);
    peer.streams[0]?.respond(ok);
    peer.streams[0]?.write(Buffer.alloc(500));
    await nextTurn();
    expect([peer.dataBytes, acknowledged(peer)]).toEqual([500, []]);
    peer.streams[0]?.write(Buffer.alloc(40_000));
    await nextTurn();
    expect(acknowledged(peer)).toEqual([2]);
  });

  test('is acknowledged when another PING arrives, or else after five seconds', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const peer = new Peer();
    await peer.send([bandwidthPing, ping, bandwidthPing]);
    expect(acknowledged(peer)).toEqual([2, 0]);
    vi.advanceTimersByTime(5_000);
    await nextTurn();
    expect(acknowledged(peer)).toEqual([2, 0, 2]);
  });
});
