import { utf8Decode } from '@skerry/base';
import type { Client } from '@skerry/client';
import { bindConfig, followPrefix, type StandardSchema } from '@skerry/config';
import { reportLeaseMs } from '@skerry/delivery-records';
import { election, lock } from '@skerry/recipes';
import { expect, test } from 'vitest';
import { ScriptedCluster } from './testing/scripted-cluster.ts';

/** Every retention period of these clusters is at most this long. */
const retentionMs = 2_000;
const ttlMs = 3_000;

function clusterWithShortRetention(): ScriptedCluster {
  return new ScriptedCluster(2, {
    isNew: true,
    timing: {
      tickMs: 50,
      sessionIdleMs: retentionMs / 2,
      sessionIdleQuorumlessMs: retentionMs,
      tombstoneKeepMs: retentionMs,
    },
    limits: { historyAgeMs: retentionMs, ledgerAgeMs: retentionMs, logKeepEntries: 4, receiptCountMax: 1 },
  });
}

/** Follows `app/` as an instance, and records its values and problems. */
function instanceOf(db: Client) {
  const seen = { values: [] as (string | null)[], problems: [] as string[] };
  followPrefix(db, {
    prefix: 'app/',
    instance: 'one',
    activate: ({ values }) => void seen.values.push(...Array.from(values.values(), (value) => utf8Decode(value))),
    onProblem: ({ message }) => seen.problems.push(message),
  });
  return seen;
}

test('leases, locks, election leaders and application instances outlast 10 retention periods, and expire when their client is disconnected', async () => {
  const cluster = clusterWithShortRetention();
  const [holder, rival] = await cluster.clients([1, 1]);
  const lease = await cluster.finish(holder.lease(ttlMs, { key: 'leased' }));
  await cluster.finish(holder.set('leased', 'v', { lease: lease.id }));
  const regional = await cluster.finish(lock(holder, 'regional', { ttlMs, scope: 'region' }));
  const global = await cluster.finish(lock(holder, 'global', { ttlMs }));
  const leader = await cluster.finish(election(holder, 'leader', 'first').campaign({ ttlMs }));
  const instance = instanceOf(holder);
  const acquired: string[] = [];
  const next = [
    lock(rival, 'regional', { ttlMs, scope: 'region' }),
    lock(rival, 'global', { ttlMs, scope: 'global' }),
    election(rival, 'leader', 'second').campaign({ ttlMs }),
  ];
  for (const hold of next) void hold.then(({ token }) => acquired.push(token));
  await cluster.run(retentionMs);
  const leaseCount = cluster.leaseCount(1);

  // This is also longer than the lease of an instance's report.
  await cluster.run(Math.max(10 * retentionMs, reportLeaseMs + retentionMs));
  expect([lease, regional, global, leader].map(({ held }) => held)).toEqual([true, true, true, true]);
  expect([acquired, instance.problems]).toEqual([[], []]);
  expect((await cluster.finish(rival.get('leased'))).value).toBe('v');
  expect(cluster.leaseCount(1)).toBe(leaseCount);

  cluster.disconnect(holder);
  const successors = await cluster.finish(Promise.all(next), 3 * ttlMs);
  expect([regional, global, leader].map(({ token }, at) => token < successors[at]!.token)).toEqual([true, true, true]);
  expect([lease, regional, global, leader].map(({ lost }) => lost.aborted)).toEqual([true, true, true, true]);
  await cluster.finish(Promise.all(successors.map((hold) => hold.release())));
  await cluster.run(reportLeaseMs);
  expect((await cluster.finish(rival.get('leased'))).value).toBeNull();
  expect(cluster.leaseCount(1)).toBe(0);
});

test.each(['stayed connected', 'was disconnected'])(
  'a client that %s for 10 retention periods can still write, and its watch and its bound configuration catch up',
  async (state) => {
    const cluster = clusterWithShortRetention();
    const [idle, busy] = await cluster.clients([1, 2]);
    await cluster.finish(idle.set('app/a', '1'));
    await cluster.finish(idle.set('app/gone', '1', { consistent: false }));
    await cluster.run(500);
    const schema: StandardSchema<unknown> = {
      '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) },
    };
    const config = await cluster.finish(bindConfig(idle, { prefix: 'app/', schema, format: 'text' }));
    const watched = new Map<string, string>();
    const watch = async (): Promise<void> => {
      for await (const { events, resetBegins } of idle.watch('app/', { prefix: true, cursor: '' })) {
        if (resetBegins === true) watched.clear();
        for (const { key, value } of events)
          if (value == null) watched.delete(key);
          else watched.set(key, value);
      }
    };
    void watch();
    await cluster.run(100);
    const reconnect = state === 'was disconnected' ? cluster.disconnect(idle) : null;
    await cluster.finish(busy.delete('app/gone'));
    for (let count = 0; count < 40; count++) {
      await cluster.finish(busy.set(`other/${count}`, 'v'));
      await cluster.run(retentionMs / 4);
    }
    reconnect?.();

    expect(await cluster.finish(idle.swap('app/a', '2', '1'))).toMatchObject({ outcome: 'applied' });
    expect(await cluster.finish(idle.set('app/b', '3', { consistent: false }))).toMatchObject({ valid: true });
    expect((await cluster.finish(idle.counter('count').add(1))).value).toBe(1n);
    await cluster.run(3_000);
    expect(Object.fromEntries(watched)).toEqual({ 'app/a': '2', 'app/b': '3' });
    expect(config.value).toEqual({ a: '2', b: '3' });
    expect((await cluster.finish(busy.get('app/b'))).value).toBe('3');
  },
);
