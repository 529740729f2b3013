import { afterEach, beforeEach, expect, test } from 'vitest';
import { Line } from '../../../../test/support/line.ts';
import { until } from './testing/events.ts';
import { DirectHarness } from './testing/harness.ts';
import { startNode, type TestNode } from './testing/node.ts';

/* These tests need an idle machine, because a pause of 100 ms changes which attempts time out. */

let harness: DirectHarness;
const lines: Line[] = [];
beforeEach(() => {
  harness = new DirectHarness();
});
afterEach(async () => {
  await Promise.all(lines.splice(0).map((line) => line.close()));
  await harness.close();
});

/** Starts two nodes that dial each other through proxies. A handshake takes 400 ms, which is over twice `handshakeMs`. */
async function dialEachOther(...otherAddresses: readonly { url: string }[]): Promise<[TestNode, TestNode]> {
  const limits = { handshakeMs: 150 };
  const [a, b] = [await startNode(harness, 1, { limits }), await startNode(harness, 2, { limits })];
  const [toA, toB] = [await Line.to(a.url, { roundTripMs: 200 }), await Line.to(b.url, { roundTripMs: 200 })];
  lines.push(toA, toB);
  a.know(toB, ...otherAddresses);
  b.know(toA, ...otherAddresses);
  await until('a dial has succeeded', () => [a, b].flatMap(connectedNotes).some((note) => note.includes('ws://')));
  await until('both have connected', () => [a, b].every((node) => node.up() && connectedNotes(node).length > 0));
  return [a, b];
}

const connectedNotes = ({ notes }: TestNode) => notes.filter((note) => note.startsWith('connected to a region'));

test('a direct link waits for a slow handshake once the host has accepted the connection', async () => {
  const [a, b] = await dialEachOther();
  expect(lines.map(({ connectionsMade }) => connectionsMade)).toEqual([1, 1]);
  expect([a.notes, b.notes]).toEqual([
    [expect.stringMatching(/^connected to a region.*"remoteNode":"n1"/)],
    [expect.stringMatching(/^connected to a region.*"remoteNode":"n1"/)],
  ]);
});

test('a direct link names the timeout and its setting, and does not log abandoned attempts as connections', async () => {
  // An address that fails at once may work the next time, so the slow address does not get the longest timeout.
  const [a, b] = await dialEachOther({ url: 'nonsense' });
  expect([connectedNotes(a).length, connectedNotes(b).length]).toEqual([1, 1]);
  expect([...a.notes, ...b.notes].join('\n')).toMatch(/timed out after \d+ ms: .* raise linkLimits\.handshakeMs/);
});
