import { partitionId } from '@skerry/base';
import type { PeerMessage } from '@skerry/replica';
import { afterEach, expect, test } from 'vitest';
import { expectTimeBelow } from '../../../../../test/support/timing.ts';
import { Line } from '../../../../../test/support/line.ts';
import { introduce, startMeshNode, type TestNode } from '../testing/mesh-harness.ts';
import { until } from '../testing/until.ts';

const nodes: TestNode[] = [];
const lines: Line[] = [];
afterEach(async () => {
  nodes.splice(0).forEach((node) => node.stop());
  await Promise.all(lines.splice(0).map((line) => line.close()));
});

type RaftMessage = Extract<PeerMessage, { kind: 'raft' }>['message'];
const limits = { pingMs: 200, deadMs: 600 };

/** Starts two nodes with a slow network link between them. */
async function overSlowLine(mbitPerSecond = 5, unsentBytesMax = 64e6): Promise<[TestNode, TestNode, Line]> {
  const own = { limits: { ...limits, unsentBytesMax } };
  const [a, b] = [await startMeshNode('a', own), await startMeshNode('b', own)];
  nodes.push(a, b);
  const line = await Line.to(b.url, { mbitPerSecond, roundTripMs: 2 });
  lines.push(line);
  introduce(a, { node: b.node, url: line.url });
  await until('a link', () => a.mesh.connected().length === 1 && b.mesh.connected().length === 1);
  return [a, b, line];
}

test('nodes connect, and stay connected, although a round trip takes longer than the handshake timeout', async () => {
  const own = { limits: { handshakeMs: 250, pingMs: 100, deadMs: 500 } };
  const [a, b] = [await startMeshNode('a', own), await startMeshNode('b', own)];
  nodes.push(a, b);
  const line = await Line.to(b.url, { mbitPerSecond: 5, roundTripMs: 700 });
  lines.push(line);
  introduce(a, { node: b.node, url: line.url });
  await until('a link that outlives deadMs', () => (a.mesh.describe(b.node)?.linkAgeMs ?? 0) > 1_200, 15_000);
  expect([a.events, b.events]).toEqual([['up b'], ['up a']]);
});

/** Takes about two seconds. */
const large: PeerMessage = {
  kind: 'forward',
  partition: partitionId(0),
  number: 1,
  commands: [new Uint8Array(1_250_000)],
};

test('a peer message that takes long to transmit does not close the connection', async () => {
  const [a, b] = await overSlowLine();
  a.mesh.send(b.node, [large]);
  await until('the message', () => b.received.length === 1);
  expect([a.events, b.events]).toEqual([['up b'], ['up a']]);
});

test('a network failure in the middle of a message is detected within the usual timeout', async () => {
  const [a, b, line] = await overSlowLine();
  a.mesh.send(b.node, [large]);
  await until('half of it is through', () => line.passed.there > 500_000);
  line.cut();
  const cutMs = performance.now();
  await until('both have noticed', () => a.events.includes('down b') && b.events.includes('down a'));
  expectTimeBelow(performance.now() - cutMs, 2 * limits.deadMs + 500);
});

test('bytes that arrive during an injected cut do not keep the connection alive', async () => {
  const [a, b] = await overSlowLine();
  a.mesh.cut(b.node);
  b.mesh.send(a.node, [large]);
  await until('the cut is noticed', () => a.events.includes('down b'));
  expect(a.received).toEqual([]);
});

test('a heartbeat is sent even when the send queue is so full that other messages are dropped', async () => {
  const [a, b] = await overSlowLine(5, 1_000_000);
  const [from, to] = [a.node, b.node];
  const beat = { kind: 'heartbeat', from, to, term: 1, commit: 0, round: 1 } as unknown as RaftMessage;
  a.mesh.send(b.node, [large, large]);
  a.mesh.send(b.node, [{ kind: 'raft', partition: partitionId(1), message: beat }, large]);
  await until('the heartbeat', () => b.received.some(({ message }) => message.kind === 'raft'));
  expect(a.mesh.metrics()['peer_messages_dropped_total']).toBe(1);
});

test('a heartbeat does not wait behind the megabytes of another partition', async () => {
  const [a, b] = await overSlowLine(50);
  const chunk: PeerMessage = { ...large, commands: [new Uint8Array(250_000)] };
  const chunks = 30;
  // This takes 1.2 s on the link. Some of it must arrive before the link's capacity is known.
  a.mesh.send(b.node, Array(chunks).fill(chunk));
  await until('some of it', () => b.received.length > 5);
  const beatMs = performance.now();
  const [from, to] = [a.node, b.node];
  const beat = { kind: 'heartbeat', from, to, term: 1, commit: 0, round: 1 } as unknown as RaftMessage;
  a.mesh.send(b.node, [{ kind: 'raft', partition: partitionId(1), message: beat }]);
  await until('the heartbeat', () => b.received.some(({ message }) => message.kind === 'raft'));
  const [waitedMs, arrived] = [performance.now() - beatMs, b.received.length];
  await until('all of it', () => b.received.length === chunks + 1);
  expect(arrived).toBeLessThan(20);
  expectTimeBelow(waitedMs, 400);
});
