import {
  clientFeatures,
  encodeFrame,
  knowsAddedFields,
  knowsLaterTypes,
  nodeFeatures,
  pacingFeature,
  protocolVersion,
  removalsFeature,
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

describe('the greeting of a client', () => {
  const cancels = [knowsLaterTypes, knowsAddedFields];
  const listing = (...features: string[]): ClientMessage[] => [...cancels, { kind: 'features', features }];
  const greet = (messages: readonly ClientMessage[]): void => {
    const request = { kind: 'request', requestId: 1, operation: { kind: 'status' }, timeoutMs: null } as const;
    socket.emit('message', encodeFrame([...messages, request]), true);
  };

  test.for<[string, ClientMessage[]]>([
    ['0.2', [knowsLaterTypes]],
    ['0.4', listing('schemas')],
    ['0.6', listing('schemas', 'indirect', 'details', 'rules')],
  ])('of %s is refused with the remedy, and its request has no effect', ([, messages]) => {
    const served: string[] = [];
    host.countRequest = (kind) => served.push(kind);
    greet(messages);
    socket.pass();
    const goodbye = {
      kind: 'goodbye',
      code: 'PROTOCOL_VERSION',
      detail: expect.stringContaining('upgrade the client'),
    };
    expect([socket.frames.flat().at(-1), served]).toEqual([goodbye, []]);
  });

  test.for<[string, ClientMessage[]]>([
    ['of 0.8', listing(...clientFeatures)],
    ['that only asks for the features of the node', cancels],
    ['that announces nothing', []],
  ])('%s is accepted, and responses have all their fields', ([, messages]) => {
    greet(messages);
    const answer = { kind: 'key', valid: true, timeout: false, value: null, version: '1', expiresAtMs: 5 } as const;
    connection.onAnswer(1, answer);
    connection.flush();
    socket.pass();
    expect(socket.frames.flat().at(-1)).toEqual({ kind: 'answer', requestId: 1, answer });
  });

  test('counts it as a client of 0.8 until it announces a later feature', () => {
    greet(listing(...clientFeatures.filter((feature) => feature !== removalsFeature)));
    expect(connection.isPreviousClient).toBe(true);
    socket.emit('message', encodeFrame([{ kind: 'features', features: [...clientFeatures, removalsFeature] }]), true);
    expect(connection.isPreviousClient).toBe(false);
  });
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
