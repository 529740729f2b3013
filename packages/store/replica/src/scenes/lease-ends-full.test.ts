import { expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { commandBytes } from '../state/command.ts';
import { set, World } from '../testing/world.ts';

const keepAlive = (lease: string): Operation => ({ kind: 'leaseKeepAlive', lease, key: 'k' });

it('when many leases expire while the log is full, a lease whose renewal is waiting for room survives', () => {
  const world = new World({ limits: { batchBytesMax: 4_000, uncommittedBytesMax: 8_000, queuedBytesMax: 32_000 } });
  const leader = world.awaitLeader();
  const { proposals } = world.core(leader).replicasForTests[0]!;
  const grants = Array.from({ length: 300 }, (_, i) =>
    world.call(leader, { kind: 'leaseGrant', lease: `l${i}`, ttlMs: 1_000, key: 'k' }),
  );
  const overMs = world.nowMs + 1_100;
  world.until(() => grants.every(({ answer }) => answer !== undefined));
  world.run(800);

  // Block commits for a while, and write until the log accepts no more entries.
  world.passes = (_, __, message) => message.kind !== 'raft' || message.message.kind !== 'append';
  for (let i = 0; i < 30; i++) world.call(leader, set(`k${i}`, 'v'.repeat(1_000)), { client: `c${i}` });
  world.run(50);
  const renewal = world.call(leader, keepAlive('l0'));
  world.step();
  for (let sequence = 1; world.nowMs < overMs; world.step()) {
    const fence = () =>
      commandBytes({ kind: 'fence', id: { client: world.clientIdOf('f'), sequence: sequence++, answeredBelow: 0 } });
    while (proposals.add(fence(), null));
  }
  expect(renewal.answer).toBe(undefined);

  world.passes = () => true;
  expect(world.settle(renewal)).toMatchObject({ kind: 'lease', outcome: 'applied' });
  world.run(300);
  expect(world.settle(world.call(leader, keepAlive('l1')))).toMatchObject({ code: 'LEASE_NOT_FOUND' });
  expect(world.settle(world.call(leader, keepAlive('l0')))).toMatchObject({ kind: 'lease', outcome: 'applied' });
});
