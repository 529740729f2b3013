import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { linkPath, refusalHeader } from './hello.ts';
import { until } from './testing/events.ts';
import { DirectHarness, type StartOptions } from './testing/harness.ts';
import { connect, region1, startNode, type TestNode } from './testing/node.ts';

let harness: DirectHarness;
beforeEach(() => {
  harness = new DirectHarness();
});
afterEach(() => harness.close());

const know = (node: TestNode): void => node.know();

describe('the handshake', () => {
  test.each<[string, Partial<StartOptions>, (listener: TestNode) => void, string]>([
    ['another cluster', { cluster: 'other' }, know, 'WRONG_CLUSTER'],
    ['another partition count', { partitionCount: 2 }, know, 'WRONG_PARTITION_COUNT'],
    ['an unknown region', {}, () => {}, 'UNKNOWN_REGION'],
    ['a region that fault injection has disconnected', {}, (node) => (know(node), node.link.cut(region1)), 'CUT'],
    ['all nodes during shutdown', {}, (node) => (know(node), void node.link.close()), 'STOPPING'],
  ])('rejects %s, and the dialing node logs the reason', async (_, options, prepare, code) => {
    const [dialler, listener] = [await startNode(harness, 1, options), await startNode(harness, 2)];
    prepare(listener);
    dialler.know(listener);
    await until('a refusal', () => dialler.notes.length > 0);
    expect([...listener.link.refusals().keys()]).toEqual([code]);
    expect(dialler.notes[0]).toContain(`"code":"${code}"`);
    expect([dialler.events.changes, listener.events.changes]).toEqual([[], []]);
  });

  test('rejects nodes beyond acceptedMax, but accepts a node that reconnects', async () => {
    const listener = await startNode(harness, 2, { limits: { acceptedMax: 1 } });
    const [first, second] = [await startNode(harness, 1, { node: 'n1' }), await startNode(harness, 1, { node: 'n2' })];
    await connect(first, listener);
    second.know(listener);
    await until('a refusal', () => second.notes.length > 0);
    expect(second.notes[0]).toContain('OVERLOADED');
    await first.crash();
    const again = await startNode(harness, 1, { node: 'n1' });
    again.know(listener);
    await until('it is back', () => again.up());
  });

  test('gives the reason why a node links with no region, on closing and on refusing', async () => {
    const [dialler, listener] = [await startNode(harness, 1), await startNode(harness, 2)];
    await connect(dialler, listener);
    listener.link.setRegions([], 'no leader');
    await until('a refusal', () => dialler.notes.some((note) => note.startsWith('cannot connect')));
    expect(dialler.notes.slice(1)).toEqual([
      expect.stringMatching(/^lost a connection.*UNAVAILABLE: no leader/),
      expect.stringMatching(/^cannot connect.*UNAVAILABLE.*no leader/),
    ]);
  });

  test('gives an unsupported node that accepts a call the reason, and connects once it is upgraded', async () => {
    const dialler = await startNode(harness, 1);
    const old = await startNode(harness, 2);
    dialler.events.admit = () => ({ code: 'PROTOCOL_VERSION', detail: 'upgrade the node' });
    old.know();
    dialler.know(old);
    await until('the reason', () => old.notes.some((note) => note.includes('PROTOCOL_VERSION: upgrade the node')));
    dialler.events.admit = () => ({ pairing: 'any' });
    await until('the connection', () => dialler.up(), 15_000);
  });

  test('logs a repeated rejection only once', async () => {
    const [dialler, listener] = [await startNode(harness, 1), await startNode(harness, 2)];
    dialler.know(listener);
    await until('refusals', () => (listener.link.refusals().get('UNKNOWN_REGION') ?? 0) >= 4);
    expect(dialler.notes).toHaveLength(1);
  });

  test.each<[string, object | string, string, string]>([
    [
      'another version',
      { linkProtocolVersion: 99, unheardOf: 1 },
      'region-2',
      'PROTOCOL_VERSION: received link protocol version 99, expected 5',
    ],
    ['a request for another region', {}, 'region-7', 'WRONG_REGION: the address belongs to region region-2'],
    [
      'a node of its own region',
      { region: 'region-2' },
      'region-2',
      'WRONG_REGION: the address belongs to region region-2',
    ],
    ['a hello that is not JSON', 'hello', 'region-2', 'MALFORMED_HELLO: the hello of the link is missing or invalid'],
    ['a hello that is a JSON array', '[]', 'region-2', 'MALFORMED_HELLO: the hello of the link is missing or invalid'],
    [
      'an invalid node name',
      { node: '../..' },
      'region-2',
      'MALFORMED_HELLO: the hello has a missing or invalid field',
    ],
    [
      'a frame size limit of zero',
      { frameBytesMax: 0 },
      'region-2',
      'MALFORMED_HELLO: the hello has a missing or invalid field',
    ],
  ])('refuses %s', async (_, hello, wanted, reason) => {
    const listener = await startNode(harness, 2);
    listener.know();
    const socket = harness.dial(listener, 'region-1', hello, wanted);
    const [, response] = (await once(socket, 'unexpected-response')) as [unknown, IncomingMessage];
    expect([response.statusCode, response.headers[refusalHeader]]).toEqual([403, reason]);
    expect(listener.events.changes).toEqual([]);
  });

  test('skips a field of the hello that a later release has added', async () => {
    const listener = await startNode(harness, 2);
    listener.know();
    const socket = harness.dial(listener, 'region-1', { later: 1 }, 'region-2');
    await once(socket, 'open');
    expect(socket.readyState).toBe(socket.OPEN);
  });

  test('rejects a request without a hello header', async () => {
    const listener = await startNode(harness, 2);
    const socket = new WebSocket(new URL(linkPath, listener.url));
    socket.on('error', () => {});
    const [, response] = (await once(socket, 'unexpected-response')) as [unknown, IncomingMessage];
    expect(response.headers[refusalHeader]).toMatch(/^MALFORMED_HELLO/);
  });
});

describe('a received message', () => {
  test.each<[string, (socket: WebSocket) => void, RegExp]>([
    [
      'text instead of binary data',
      (socket) => socket.send('hello'),
      /^4000 MALFORMED_MESSAGE: messages between regions must be binary$/,
    ],
    ['no frame', (socket) => socket.send(Buffer.alloc(0)), /^4000 MALFORMED_MESSAGE: the message has no frames$/],
    [
      'a truncated length prefix',
      (socket) => socket.send(Buffer.from([0, 0])),
      /^4000 MALFORMED_MESSAGE: the length of a frame/,
    ],
    [
      'a truncated frame',
      (socket) => socket.send(Buffer.from([0, 0, 0, 2, 1])),
      /^4000 MALFORMED_MESSAGE: a frame is truncated$/,
    ],
    [
      'a length prefix that exceeds the message',
      (socket) => socket.send(Buffer.alloc(4, 255)),
      /^4000 MALFORMED_MESSAGE: a frame is truncated$/,
    ],
    ['too many bytes', (socket) => socket.send(Buffer.alloc(300_000)), /^1009 /],
  ])('closes the connection with a reason if it has %s', async (_, say, expected) => {
    const listener = await startNode(harness, 2);
    listener.know();
    const socket = harness.dial(listener, 'region-1');
    await once(socket, 'open');
    await until('it is up', () => listener.up());
    say(socket);
    const [code, reason] = (await once(socket, 'close')) as [number, Buffer];
    expect(`${code} ${reason.toString()}`).toMatch(expected);
    await until('it is down', () => !listener.up());
    expect([listener.link.metrics()['link_malformed_total'], listener.events.frames]).toEqual([1, []]);
  });

  test('may contain an empty frame', async () => {
    const listener = await startNode(harness, 2);
    listener.know();
    const socket = harness.dial(listener, 'region-1');
    await once(socket, 'open');
    socket.send(Buffer.from([0, 0, 0, 0, 0, 0, 0, 1, 65]));
    await until('both frames', () => listener.events.frames.length === 2);
    expect(listener.events.frames).toEqual(['region-1: ', 'region-1: A']);
  });
});
