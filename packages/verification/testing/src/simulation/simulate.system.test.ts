import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { simulate } from './simulate.ts';

test('a real timer takes about as much virtual time as real time', async () => {
  await simulate({ seed: 1 }, async (cluster) => {
    const db = await cluster.connect();
    const [virtualMs, realMs] = [cluster.now(), performance.now()];
    // A real timer is the subject of this test.
    await setTimeout(300);
    await db.get('k');
    expect(cluster.now() - virtualMs).toBeLessThan(performance.now() - realMs + 50);
    expect(cluster.now() - virtualMs).toBeGreaterThan(0);
  });
});

test('a run that waits for nothing fails at its limit, which is far beyond its real time', async () => {
  await expect(simulate({ timeLimitMs: 600_000 }, () => new Promise(() => {}))).rejects.toThrow(
    /within 600 s of virtual time.*no call or watch is open/,
  );
});
