import { once } from 'node:events';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { expectTimeBelow } from '../../../../test/support/timing.ts';
import { Line } from '../../../../test/support/line.ts';
import { until } from './testing/events.ts';
import { DirectHarness } from './testing/harness.ts';
import { connect, startNode, type TestNode } from './testing/node.ts';

let harness: DirectHarness;
const lines: Line[] = [];
beforeEach(() => {
  harness = new DirectHarness();
});
afterEach(async () => {
  await Promise.all(lines.splice(0).map((line) => line.close()));
  await harness.close();
});

/** Starts two nodes with a 5 Mbit/s link between them. The first node has dialed the second. */
async function overSlowLine(limits: TestNodeLimits = {}): Promise<[TestNode, TestNode, Line]> {
  const [a, b] = [await startNode(harness, 1, { limits }), await startNode(harness, 2, { limits })];
  const line = await Line.to(b.url, { mbitPerSecond: 5, roundTripMs: 20 });
  lines.push(line);
  await connect(a, { ...b, url: line.url });
  await until('accepted', () => b.up());
  return [a, b, line];
}

type TestNodeLimits = NonNullable<Parameters<typeof startNode>[2]>['limits'] & object;
/** The frame below takes about two seconds at 5 Mbit/s, which is twice `deadMs`. */
const large = { frameBytesMax: 2_000_000, unsentBytesMax: 4_000_000 };
const twoSeconds = 'x'.repeat(1_250_000);

const lostCounts = (...nodes: readonly TestNode[]) =>
  nodes.map(({ link }) => link.metrics()['link_connections_lost_total']);

describe('a direct link over a slow network', () => {
  test('stays connected while bytes arrive, even if one message takes longer than deadMs, and reports the bytes', async () => {
    const [a, b] = await overSlowLine(large);
    a.send(twoSeconds);
    await until('the frame', () => b.events.frames.length === 1);
    expect([lostCounts(a, b), a.events.receivingCount]).toEqual([[0, 0], 0]);
    expect(b.events.receivingCount).toBeGreaterThan(1);
  });

  test('connects even if two round trips exceed the initial handshake timeout, and stays up through a pause (I29)', async () => {
    const [a, b] = [await startNode(harness, 1), await startNode(harness, 2)];
    const line = await Line.to(b.url, { roundTripMs: 700 });
    lines.push(line);
    await connect(a, { ...b, url: line.url });
    const before = b.events.changes.length;
    line.cut();
    const cutMs = performance.now();
    await until('the pause is over', () => performance.now() - cutMs > 2_000);
    line.heal();
    a.send('after');
    await until('the frame', () => b.events.frames.length === 1);
    expect([a.events.changes, b.events.changes.slice(before)]).toEqual([['up region-2'], []]);
    expect(lostCounts(a, b)).toEqual([0, 0]);
  });

  test('names the timeout of a handshake, and its setting', async () => {
    const [a, b] = [await startNode(harness, 1, { limits: { handshakeMs: 10 } }), await startNode(harness, 2)];
    const line = await Line.to(b.url);
    lines.push(line);
    line.cut();
    a.know(line);
    await until('the timeout', () => a.notes.length > 0);
    expect(a.notes).toEqual([expect.stringMatching(/timed out after \d+ ms: .* raise linkLimits\.handshakeMs/)]);
  });

  test('does not log an abandoned attempt as a connection', async () => {
    const b = await startNode(harness, 2);
    b.know();
    const socket = harness.dial(b, 'region-1');
    await once(socket, 'open');
    socket.terminate();
    await until('the end of the attempt', () => !b.up());
    expect([b.events.changes, b.notes]).toEqual([['up region-1', 'down region-1'], []]);
  });

  test('detects a network failure in the middle of a message within about a second, and resumes the message afterwards (I29)', async () => {
    const [a, b, line] = await overSlowLine(large);
    a.send(twoSeconds);
    await until('half of it is through', () => line.passed.there > 500_000);
    line.cut();
    const cutMs = performance.now();
    await until('both have noticed', () => !a.up() && !b.up());
    expectTimeBelow(performance.now() - cutMs, 2_000);
    line.heal();
    await until('the frame', () => b.events.frames.length === 1 && a.up() && b.up());
    a.send('after');
    await until('the next frame', () => b.events.frames.length === 2);
    expect(lostCounts(a, b)).toEqual([0, 0]);
  });
});
