import type { Client } from '@skerry/client';
import { startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { beforeEach, describe, expect, test } from 'vitest';
import { apply } from './apply.ts';
import { plan } from './plan.ts';
import type { Plan } from './plan-types.ts';
import { promoteRollout, startRollout } from './checked-calls.ts';
import { filesOf } from './testing/files.ts';

const prefix = 'shop/';
let cluster: VirtualCluster;
let db: Client;

const planOf = (names: readonly string[], prune = false): Promise<Plan> =>
  cluster.finish(plan(db, filesOf(names.map((name) => [name, 'v'])), { prefix, prune }));

async function rollOut(planned: Plan): Promise<void> {
  const settings = {
    stages: [{ count: 1 }],
    bakeMs: 1_000,
    deadlineMs: 600_000,
    tolerate: { count: 0 },
    hasGate: false,
    hold: true,
  };
  await startRollout(db, planned, { drift: 'overwrite', settings });
  await promoteRollout(db, prefix, { force: true });
}

beforeEach(async () => {
  cluster = await startVirtualCluster({ regions: { north: 1 } });
  db = await cluster.connect();
  await apply(db, await planOf(['a', 'b']));
  await db.expire('shop/a', 1_000);
});

describe.each([
  ['an apply', (planned: Plan) => apply(db, planned, { drift: 'overwrite' })],
  ['a rollout', rollOut],
])('%s', (_, write) => {
  test.each([
    ['has a deadline', 0, { stored: { expiresAtMs: expect.any(Number) } }],
    ['has expired', 2_000, { stored: null, expired: true }],
  ])('treats a key that %s as drift, and makes it permanent again', async (_name, ms, entry) => {
    await cluster.advance(ms);
    const planned = await planOf(['a', 'b']);
    expect(planned.entries).toMatchObject([{ key: 'shop/a', action: 'drift', ...entry }]);
    await cluster.finish<unknown>(write(planned));
    await cluster.advance(2_000);
    expect((await planOf(['a', 'b'])).entries).toEqual([]);
  });

  test('prunes a hidden value, which is an orphan until then', async () => {
    await db.set('shop/other', 'v', { expiresInMs: 1_000 });
    await cluster.advance(2_000);
    expect(await planOf(['b'])).toMatchObject({ entries: [{ key: 'shop/a', action: 'orphan' }], unmanaged: 0 });
    await cluster.finish<unknown>(write(await planOf(['b'], true)));
    expect((await db.list(prefix, { withExpired: true })).entries).toMatchObject([
      { key: 'shop/b' },
      { key: 'shop/other' },
    ]);
  });
});
