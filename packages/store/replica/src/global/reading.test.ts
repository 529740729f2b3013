import { describe, expect, it } from 'vitest';
import { replicaId } from '@skerry/base';
import type { LinkMessage } from '../regions/frames/link-message.ts';
import { connectOnly, evict, hasRecord, healed, syncPair } from '../testing/evictions.ts';
import {
  beginRead,
  beginWrite,
  carriesCommit,
  catchUpR2,
  deliver,
  isolate,
  leaveR2Behind,
  markOf,
  partitionOf,
  prefixes,
  readGlobally,
  readLocally,
  runToStep,
  startedWithHolder,
  writeGlobally,
} from '../testing/global.ts';
import { firstPageOnly, RegionsWorld } from '../testing/regions-world.ts';
import { k1, k2, partitionCount, put, txn } from '../testing/spanning.ts';
import { get, largeSet, set, swap, valueOf } from '../testing/world.ts';

describe('history 7: a read sees a commit that only a minority has', () => {
  const dropsReports: RegionsWorld['passes'] = (_from, _to, message) =>
    message.kind !== 'positions' || message.purpose !== 'globalRead';

  /** Begins a read, and keeps back the reports for it. The returned function delivers them. */
  function beginDelayedRead(world: RegionsWorld, reader: string) {
    const reports: { from: string; message: LinkMessage }[] = [];
    world.passes = (from, _, message) => message.kind !== 'positions' || reports.push({ from, message }) < 0;
    const read = beginRead(world, reader);
    world.run(50);
    expect([reports.length, read.answer]).toEqual([world.regions.length - 1, undefined]);
    world.passes = dropsReports;
    const deliverReports = (): void => {
      world.passes = dropsReports;
      for (const { from, message } of reports) deliver(world, message, { from, to: reader });
    };
    return { read, deliverReports };
  }

  it.each([
    ['a write', 3, 'r1'],
    ['a write', 5, 'r2'],
    ['a delete', 3, 'r1'],
    ['a collected delete', 3, 'r1'],
    ['a collected delete', 5, 'r2'],
  ])('it returns %s only after a majority of %i regions has it, in %s', (change, count, reader) => {
    const isCollected = change === 'a collected delete';
    const world = startedWithHolder(count, isCollected ? {} : { timing: {} });
    writeGlobally(world, 'r1', set('k', 'old'));
    world.until(() => world.isConverged());
    const { read, deliverReports } = beginDelayedRead(world, reader);
    const value = change === 'a write' ? 'new' : null;
    beginWrite(world, 'r1', swap('k', value, 'old'));
    runToStep(world, 'r1', 'committed');
    connectOnly(world);
    if (isCollected) {
      evict(world, 'r1', ...world.regions.slice(1));
      world.run(2_000);
    }
    if (reader === 'r2' && isCollected) catchUpR2(world);
    else if (reader === 'r2') syncPair(world, 'r1', 'r2');
    expect([readLocally(world, reader), hasRecord(world, reader, 'k')]).toEqual([value, !isCollected]);
    expect(prefixes(world).filter((prefix) => prefix === 3)).toHaveLength(reader === 'r1' ? 1 : 2);

    deliverReports();
    world.run(300);
    // A read of the other regions would still return the old value.
    expect(read.answer).toBeUndefined();
    world.heal();
    expect(valueOf(world.settle(read))).toBe(value);
    expect(2 * prefixes(world).filter((prefix) => prefix === 3).length).toBeGreaterThan(count);
  });

  it('the write is acknowledged only after a majority has it, so that a majority read finds it', () => {
    const world = startedWithHolder(3);
    world.passes = (_from, _to, message) => !carriesCommit(message);
    const write = beginWrite(world, 'r1', set('k', 'a'));
    world.run(500);
    expect([prefixes(world), write.answer]).toEqual([[2, 1, 1], undefined]);
    world.passes = (_, to, message) => to !== 'r3' || !carriesCommit(message);
    expect([write.settle(), prefixes(world)]).toEqual(['applied', [2, 2, 1]]);
    isolate(world, 'r1');
    world.passes = () => true;
    expect(valueOf(world.ask('r3', get('k'), { regions: 'majority' }))).toBe('a');
  });
});

describe('history 8: r2 has a commit that its positions do not show, and r3 reads with r2 as its majority', () => {
  it.each(['global', 'majority'] as const)(
    'a %s read finds a commit that overtook a held part of a transaction',
    (regions) => {
      const world = startedWithHolder(3, { partitionCount });
      writeGlobally(world, 'r1', set(k1, 'old'));
      expect(markOf(world, 'r1', 1).promised?.region).toBe('r1');
      world.until(() => world.isConverged());
      connectOnly(world, 'r1r2');
      world.passes = (_from, _to, { kind }, partition) => kind !== 'entries' || partition !== 2;
      world.ask('r1', txn([put(k1, 'part'), put(k2, 'part')]));
      const { arrivals } = partitionOf(world, 'r2', 1).regions;
      world.until(() => !arrivals.isEmpty);
      expect(writeGlobally(world, 'r1', set(k1, 'new'))).toBe('applied');

      connectOnly(world, 'r2r3');
      expect([readLocally(world, 'r2', k1), arrivals.isEmpty, readLocally(world, 'r3', k1)]).toEqual([
        'new',
        false,
        'old',
      ]);
      expect(valueOf(world.ask('r3', get(k1), { regions }))).toBe('new');
      expect(readGlobally(world, 'r2', k1)).toBe('new');
      healed(world);
      expect([readGlobally(world, 'r1', k1), readLocally(world, 'r3', k2)]).toEqual(['new', 'part']);
    },
  );

  it.each(['has ended', 'has not ended'])('a read finds a commit that came by an anti-entropy that %s', (state) => {
    const world = startedWithHolder(3);
    // These values fill more than one page.
    leaveR2Behind(world, () => ['x', 'y', 'z'].forEach((key) => world.ask('r1', largeSet(key, true))));
    beginWrite(world, 'r1', set('k', 'a'));
    runToStep(world, 'r1', 'committed');
    if (state === 'has ended') catchUpR2(world);
    else {
      connectOnly(world, 'r1r2');
      world.passes = firstPageOnly('r2');
      world.until(() => hasRecord(world, 'r2', 'k'));
    }
    connectOnly(world, 'r2r3');
    world.passes = () => true;
    expect([readLocally(world, 'r2'), prefixes(world)]).toEqual(['a', [2, state === 'has ended' ? 2 : 1, 1]]);
    expect(valueOf(world.settle(beginRead(world, 'r2'), 60_000))).toBe('a');
    expect(readGlobally(world, 'r3')).toBe('a');
  });
});

describe('a global read of a session that has seen more than its region has', () => {
  it("times out without a majority, and is not answered from the region's own state", () => {
    const world = startedWithHolder(3);
    isolate(world, 'r2');
    writeGlobally(world, 'r1', set('k', 'a'));
    const positions = [{ origin: replicaId(1), sequence: 1_000 }];
    const after = { waitMs: null, partitions: [{ partition: 0, positions, dots: [] }] };
    const read = world.call('r2', get('k'), { regions: 'global', timeoutMs: 500, after });
    expect(world.settle(read)).toMatchObject({ kind: 'key', valid: false, timeout: true });
  });
});

describe('a global read that a node forwards', () => {
  it('is not started again while the leader waits for other regions', () => {
    const world = new RegionsWorld({ nodes: [4, 1], partitionCount, replication: 3 });
    world.awaitLeaders();
    readGlobally(world, 'r1', k1);
    const region = world.world('r1');
    const hosts = (node: string): boolean => region.core(node).replicasForTests[1]!.hasState;
    world.until(() => !region.names.every(hosts));
    world.passes = (_, to, message) => to !== 'r1' || message.kind !== 'entries';
    world.ask('r2', set(k1, 'a'));
    const read = world.call('r1', get(k1), { node: region.names.find((name) => !hosts(name))!, regions: 'global' });
    world.run(500);
    // A new attempt would ask for the positions again, and wait for later writes too.
    const rounds = new Set<number>();
    const { passes } = world;
    world.passes = (from, to, message, at) => {
      if (message.kind === 'positionsAsk' && message.purpose === 'globalRead') rounds.add(message.round);
      return passes(from, to, message, at);
    };
    world.run(5_000);
    expect([read.answer, rounds.size]).toEqual([undefined, 0]);
    // A former leader may have lost its links, so the call follows the leadership.
    const successor = region.names.find((name) => hosts(name) && name !== region.leader(1))!;
    world.ask(
      'r1',
      { kind: 'transferLeadership', partition: 1, to: successor },
      { client: 'operator', node: successor },
    );
    world.until(() => region.leader(1) === successor);
    world.until(() => rounds.size > 0, 3_000, 'a new attempt');
    world.passes = () => true;
    expect(valueOf(world.settle(read))).toBe('a');
  });
});
