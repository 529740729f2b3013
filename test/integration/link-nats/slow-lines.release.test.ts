import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, describe, expect, test } from 'vitest';
import type { Line } from '../../support/line.ts';
import { hasNatsServer, removeServers } from './nats-server.ts';
import { transferSlowly } from './slow-transfer.ts';

afterEach(removeServers);

const quality = { roundTripMs: 700, mbitPerSecond: 1 };
const large = { partitionCount: 8, valueCount: 4, valueBytes: 500_000 };
const small = { partitionCount: 8, valueCount: 200, valueBytes: 10_000 };

async function stall(line: Line, signal: AbortSignal): Promise<void> {
  // The fault is defined by its times.
  await delay(5_000, undefined, { signal });
  line.cut();
  // The fault is defined by its times.
  await delay(3_000, undefined, { signal });
  line.heal();
}

// Skipped without nats-server.
describe.skipIf(!hasNatsServer)('I29: at 700 ms and 1 Mbit/s, 2 MB take at most 1.5 times their size', () => {
  test.each([
    { place: 'sender', ...large },
    { place: 'receiver', ...small },
    { place: 'leaf', ...large },
  ] as const)('with no region down, if the slow line is at the $place', { timeout: 120_000 }, async (transfer) => {
    const figures = await transferSlowly({ ...transfer, quality });
    expect(figures).toMatchObject({ downCount: 0, reconnectCount: 0 });
    expect(figures.wireFactor).toBeLessThan(1.5);
  });

  test.each([
    { place: 'sender', ...small },
    { place: 'receiver', ...large },
  ] as const)('on one connection, if the line at the $place stalls for 3 s', { timeout: 120_000 }, async (transfer) => {
    const figures = await transferSlowly({ ...transfer, quality, disturb: stall });
    expect(figures.reconnectCount).toBe(0);
    expect(figures.wireFactor).toBeLessThan(1.5);
  });
});
