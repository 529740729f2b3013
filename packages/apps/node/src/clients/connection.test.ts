import {
  encodeFrame,
  expiryFeature,
  shareList,
  nodeFeatures,
  pacingFeature,
  protocolVersion,
  type ClientMessage,
} from '@skerry/protocol';
import { beforeEach, describe, expect, test } from 'vitest';
import { defaultClientLimits } from './limits.ts';
import { OpenRequests } from '../requests/requests.ts';
import { SlowSocket } from '../testing/slow-socket.ts';
import { ClientConnection, type ConnectionHost } from './connection.ts';

const hello = encodeFrame([{ kind: 'hello', protocolVersion, cluster: null }]);

let socket: SlowSocket;
let connection: ClientConnection;
let host: ConnectionHost;
let nowMs: number;
let heardBytes: number;
let later: (() => void)[];

beforeEach(() => {
  socket = new SlowSocket();
  nowMs = 0;
  heardBytes = 0;
  later = [];
  host = {
    cluster: 'test',
    limits: defaultClientLimits,
    requests: new OpenRequests({ request: () => {}, cancel: () => {}, watchReady: () => {} }),
    backlog: new Set(),
    nowMs: () => nowMs,
    wallMs: Date.now,
    schedule: (_, run) => later.push(run),
    turn: () => nowMs,
    nextTurn: () => {},
    paceSetup: (step) => step(),
    welcome: () => ({ kind: 'pong', nonce: 0 }),
    features: () => nodeFeatures,
    seenVersion: () => -1,
    seenSince: () => ({ kind: 'seen', partitions: [] }),
    scheduleFlush: () => {},
    countRequest: () => {},
    countError: () => {},
    countGoodbye: () => {},
    onEnded: () => {},
  };
  connection = new ClientConnection(socket, host, () => heardBytes);
  socket.emit('message', hello, true);
  socket.pass();
});

function wait(ms: number): void {
  nowMs += ms;
  connection.check(nowMs);
}

describe('a client on a slow connection', () => {
  test('is not closed as idle while its large frame is arriving, but is once no more bytes arrive', () => {
    for (let second = 0; second < 60; second++) {
      heardBytes += 20_000;
      wait(1_000);
    }
    expect(socket.closes).toEqual([]);
    for (let second = 0; second < 21; second++) wait(1_000);
    expect(socket.closes).toMatchObject([{ reason: expect.stringContaining('IDLE') as string }]);
  });

  test('receives its remaining responses after a goodbye, as long as it keeps reading', () => {
    for (const requestId of [1, 2, 3]) {
      connection.onAnswer(requestId, {
        kind: 'key',
        valid: true,
        timeout: false,
        value: new Uint8Array(90_000),
        version: '1',
      });
    }
    connection.goodbye('STOPPING', 'the node is shutting down');
    for (let seconds = 0; seconds < 3; seconds++) {
      socket.pass(1);
      later.shift()?.();
    }
    expect(socket.terminated).toBe(false);
    later.shift()?.();
    expect(socket.terminated).toBe(true);
  });
});

test('the handshake timeout does not close a connection whose hello waits in the setup queue', () => {
  host.paceSetup = () => {};
  socket = new SlowSocket();
  connection = new ClientConnection(socket, host);
  socket.emit('message', hello, true);
  wait(defaultClientLimits.handshakeMs + 1);
  expect(socket.closes).toEqual([]);
});

test('old and new clients that watch the same change each receive the fields that they know', () => {
  const deleted = { key: 'a', value: null, version: '1' };
  const written = { key: 'b', value: Uint8Array.of(1), version: '2' };
  const events = [
    { ...deleted, expired: true as const },
    { ...written, expiresAtMs: 5 },
  ];
  shareList(events);
  for (const features of [[expiryFeature], [], [expiryFeature], []]) {
    // This socket lets the connection send events immediately, past its queue.
    socket = Object.assign(new SlowSocket(), {
      sendShort: (frame: Uint8Array) => socket.send(frame, { fin: true }, () => {}),
    });
    connection = new ClientConnection(socket, host);
    socket.emit('message', hello, true);
    socket.emit('message', encodeFrame([{ kind: 'features', features }]), true);
    connection.flush();
    socket.pass();
    connection.onAnswer(1, { kind: 'watch', events, cursor: 'c' });
    socket.pass();
    expect(socket.frames.flat().at(-1)).toEqual({
      kind: 'answer',
      requestId: 1,
      answer: { kind: 'watch', cursor: 'c', events: features.length > 0 ? events : [deleted, written] },
    });
  }
});

describe('a paced connection closes', () => {
  const piece = (bytes: Uint8Array, last: boolean): ClientMessage => ({ kind: 'piece', bytes, last });
  const half = piece(new Uint8Array(defaultClientLimits.frameBytesMax / 2 + 1), false);

  test.for<[string, ClientMessage[], string]>([
    ['when pieces add up to more than a frame', [half, half], 'FRAME_TOO_LARGE'],
    ['when pieces do not form a frame', [piece(Uint8Array.of(1), true)], 'MALFORMED_FRAME'],
    ['when a piece contains a piece', [piece(encodeFrame([piece(hello, true)]), true)], 'MALFORMED_FRAME'],
    ['when the client acknowledges what was not sent', [{ kind: 'ack', count: 1, timeMs: 0 }], 'MALFORMED_FRAME'],
  ])('%s', ([, messages, code]) => {
    socket.emit('message', encodeFrame([{ kind: 'features', features: [pacingFeature] }]), true);
    for (const message of messages) socket.emit('message', encodeFrame([message]), true);
    expect(socket.closes).toMatchObject([{ reason: expect.stringContaining(code) as string }]);
  });
});
