import type { Client } from '@skerry/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { removeTestDirectory } from '../../support/directories.mjs';
import { Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import type { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { lateMsMax, sessionPrefix, SessionReader, type Session } from './session-reader.ts';

const timing = { tombstoneKeepMs: 1_000, globalLockTtlMsMax: 1_000 };
const hourMs = 3_600_000;
const sessionCount = 10_000;
const batchSize = 1_000;
const transactionSize = 100;
/** The deadlines of a batch are spread evenly over this time. */
const spreadMs = 150;

const untilTime = (timeMs: number): Promise<true> => until('a time', () => Date.now() > timeMs, hourMs);

async function writeBatch(db: Client, prefix: string, firstMs: number): Promise<Session[]> {
  const sessions = Array.from({ length: batchSize }, (_, index) => ({
    key: `${prefix}${String(index).padStart(3, '0')}`,
    expiresAtMs: firstMs + Math.floor((spreadMs * index) / batchSize),
  }));
  // Transactions cost cold nodes half the CPU time of single writes.
  const writes = Array.from({ length: batchSize / transactionSize }, (_, at) => {
    const part = sessions.slice(at * transactionSize, (at + 1) * transactionSize);
    const then = part.map(({ key, expiresAtMs }) => ({ set: key, value: key, expiresAtMs }));
    return db.txn({ then }, { regions: 'majority' });
  });
  for (const { replicatedTo } of await Promise.all(writes)) expect(replicatedTo?.length).toBeGreaterThanOrEqual(2);
  return sessions;
}

/**
 * Writes sessions that expire soon after the faults, and first a batch that lasts for an hour. Each batch estimates the
 * remaining time from the one before it, so a machine that slows down moves the later deadlines.
 */
async function writeSessions(db: Client): Promise<{ lasting: Session[]; sessions: Session[] }> {
  let startMs = Date.now();
  const lasting = await writeBatch(db, 'lasting/', startMs + hourMs);
  const sessions: Session[] = [];
  for (let batch = 0; sessions.length < sessionCount; batch++) {
    // Cold nodes take about twice as long.
    const batchMs = (Date.now() - startMs) / (batch === 0 ? 2 : 1);
    startMs = Date.now();
    const writesMs = (batchMs * (sessionCount - sessions.length)) / batchSize;
    const faultsMs = 5_000 + 2 * batchMs;
    const firstMs = Math.max(Math.ceil(startMs + writesMs + faultsMs), sessions.at(-1)?.expiresAtMs ?? 0);
    sessions.push(...(await writeBatch(db, `${sessionPrefix}${batch}`, firstMs)));
  }
  return { lasting, sessions };
}

async function cutOff(region: Region, follower: RegionNode): Promise<void> {
  const others = region.others(follower);
  await Promise.all([follower.cut(others.map(({ name }) => name)), ...others.map((node) => node.cut([follower.name]))]);
  await until('the loss of the quorum', async () => (await follower.status())?.partitions[0]?.quorum === false);
}

/** Declares the test of expiry across three regions of real processes. */
export function testExpiryAcrossRegions(link: LinkKind): void {
  // NATS needs a real nats-server.
  describe.skipIf(link === 'nats' && !hasNatsServer)(`I34: over the link ${link} (skipped without nats-server)`, () => {
    let cluster: Cluster;

    beforeAll(async () => {
      cluster = await Cluster.start({ link, sizes: [1, 3, 1], settings: { timing } });
      for (const region of cluster.regions) await region.finalized();
    });
    afterAll(async () => {
      await cluster.stop();
      for (const region of cluster.regions) region.requireNoCrash();
      cluster.remove();
    });

    test('10,000 sessions outlive their destroyed and evicted region, and expire on time even without a quorum', async () => {
      const [lost, large, small] = cluster.regions as [Region, Region, Region];
      const alone = large.others(await large.leader())[0]!;
      const local = await large.pinned(alone);
      const survivors = [await large.client(large.others(alone), { discover: false }), await small.client()];
      const { lasting, sessions } = await writeSessions(await lost.client());

      await lost.stop();
      removeTestDirectory(lost.folder);
      await survivors[1]!.evictRegion(lost.name);
      // Only one survivor had to confirm each write.
      await cluster.level();
      await cutOff(large, alone);
      const readers = [
        ...survivors.map((db) => new SessionReader(db, sessions, { consistent: true })),
        new SessionReader(local, sessions, { consistent: false }),
      ];

      await untilTime(sessions[0]!.expiresAtMs - 1_500);
      await Promise.all(readers.map((reader) => reader.readUntil(sessions.at(-1)!.expiresAtMs + lateMsMax)));
      expect(readers.map(({ violations }) => violations.slice(0, 3))).toEqual([[], [], []]);
      for (const { get, list } of readers.map(({ judged }) => judged)) {
        expect(Math.min(get.alive, get.expired, list.alive), 'reads on both sides of a deadline').toBeGreaterThan(0);
        expect(list.expired).toBeGreaterThanOrEqual(sessionCount);
      }
      for (const node of [...large.others(alone), ...small.nodes])
        expect((await node.status(30_000))?.regions.find(({ region }) => region === lost.name)?.state).toBe('evicted');
      expect((await alone.status(30_000))?.partitions[0]?.quorum).toBe(false);
      for (const db of survivors)
        expect((await db.list('lasting/', { limit: batchSize })).entries).toMatchObject(lasting);
    });
  });
}
