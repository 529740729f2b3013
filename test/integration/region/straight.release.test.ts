import { connect } from '@skerry/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freeBasePort } from '../../lib/ports.ts';
import { DevProcess } from '../cli/dev-process.ts';

const basePort = await freeBasePort();
const nodes = [1, 2, 3];
const adminUrl = (node: number): string => `http://127.0.0.1:${basePort + 102 + 10 * node}`;
const keys = Array.from({ length: 600 }, (_, i) => `k${i}`);
let dev: DevProcess;

beforeAll(async () => {
  dev = new DevProcess(basePort, ['--regions', '1', '--nodes', '3', '--replication', '3']);
  await dev.ready();
});

afterAll(() => dev.stop());

/** Requests of clients that each node has taken so far. */
function taken(): Promise<number[]> {
  return Promise.all(
    nodes.map(async (node) => {
      const metrics = await (await fetch(`${adminUrl(node)}/metrics`)).text();
      return Number(/^skerry_client_requests_total\{operation="set"[^}]*\} (\d+)/m.exec(metrics)?.[1] ?? 0);
    }),
  );
}

test('a busy client sends each call directly to the partition leader, so that nodes need not forward calls', async () => {
  const db = await connect({ endpoints: [`ws://127.0.0.1:${basePort + 110}`] });
  const setAll = async (): Promise<number[]> => {
    const before = await taken();
    await Promise.all(keys.map((key) => db.set(key, 'v')));
    const after = await taken();
    return after.map((count, i) => count - (before[i] ?? 0));
  };
  // Who leads is shared out in the first seconds.
  await expect
    .poll(async () => (await setAll()).every((count) => count > keys.length / 6), { timeout: 60_000, interval: 500 })
    .toBe(true);
  await db.close();
});
