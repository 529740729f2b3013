/* A paused node's kernel has accepted a client's dial, and the node then restarts without ever serving it. */
import { expect, onTestFinished, test } from 'vitest';
import { startVirtualCluster } from './virtual-cluster.ts';

test.each([
  ['its process was killed', true],
  ['its machine lost power', false],
])('a client stays in its home region, and reaches the restarted node promptly, if %s', async (_, reset) => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
  onTestFinished(() => cluster.close());
  const moves: string[] = [];
  const db = await cluster.connect('eu', { onMove: (region) => moves.push(region) });
  const eu = cluster.regions[0]!;
  const machine = [...eu.machines.values()][0]!;
  await cluster.advance(1_000);

  // The client loses its connection, and its next dial reaches a node that has only just started.
  eu.crash(machine, true);
  eu.start(machine);
  machine.pause();
  const write = db.set('k', 'v');
  await cluster.advance(500);
  eu.crash(machine, reset);
  eu.start(machine);

  expect(await cluster.finish(write, 2_000)).toMatchObject({ outcome: 'applied' });
  expect([moves, db.connection?.region]).toEqual([[], 'eu']);
});
