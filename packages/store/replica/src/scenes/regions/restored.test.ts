import { partitionId, type RegionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { encodeLinkFrame, type LinkMessage } from '../../regions/frames/link-message.ts';
import type { StateHeader } from '../../state/header.ts';
import { addElement, del, elements, evict, hasRecord, connectOnly } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

describe('a region whose nodes were all restored from an old backup', () => {
  it.each([
    [2, 1, 'as soon as it is back'],
    [2, 3, 'as soon as it is back'],
    [3, 1, 'while it is alone'],
  ])(
    '%i regions, %i nodes: loses no write that it acknowledges %s, and restores no deleted key (I9, I11, I12)',
    (regionCount, nodeCount, when) => {
      const world = new RegionsWorld({
        nodes: Array.from({ length: regionCount }, (_, index) => (index === 0 ? nodeCount : 1)),
        timing: { tombstoneKeepMs: 100 },
      });
      const old = world.world('r1');
      world.awaitLeaders();
      world.run(1_000);
      for (const key of ['deleted', 'kept', 'changed']) world.ask('r1', set(key, '1'));
      world.until(() => world.isConverged());
      world.run(1_000);
      const backups = old.names.map((name) => [name, old.backup(name)] as const);
      for (let i = 0; i < 5; i++) world.ask('r1', set(`later${i}`, '1'));
      world.ask('r2', set('changed', '2'));
      world.ask('r2', { kind: 'delete', key: 'deleted', consistent: true });
      const isGone = (): boolean =>
        ['r1', 'r2'].every((region) =>
          [...world.world(region).core('n1').replicasForTests].every(({ state }) => state.read('deleted') === null),
        );
      world.until(() => isGone() && world.isConverged(), 30_000, 'collection');
      world.stopRegion('r1');
      if (when === 'while it is alone') for (const other of world.regions.slice(1)) world.cut('r1', other);
      for (const [name, records] of backups) old.restore(name, records);
      world.startRegion('r1');
      // The outcome `notApplied` is definite: nothing was acknowledged.
      const write = (): boolean => {
        const answer = world.ask('r1', set('new', 'mine'));
        return answer.kind === 'key' && answer.valid;
      };
      world.until(write, 20_000, 'a write is taken');
      world.run(1_000);
      world.heal();
      world.until(() => valueOf(world.ask('r2', get('new'))) === 'mine', 30_000, 'what it wrote arrives');
      world.until(() => world.isConverged(), 60_000, 'convergence');
      world.run(5_000);
      for (const region of world.regions) {
        expect(valueOf(world.ask(region, get('deleted')))).toBeNull();
        expect(valueOf(world.ask(region, get('kept')))).toBe('1');
        expect(valueOf(world.ask(region, get('changed')))).toBe('2');
        expect(valueOf(world.ask(region, get('later4')))).toBe('1');
        expect(valueOf(world.ask(region, get('new')))).toBe('mine');
      }
      const setBacks = old.names.reduce(
        (sum, name) => sum + (old.core(name).status.metrics()['region_set_back_total'] ?? 0),
        0,
      );
      expect(setBacks).toBeGreaterThan(0);
      // r1 replicates normally again.
      world.ask('r1', set('again', '1'));
      world.until(() => valueOf(world.ask('r2', get('again'))) === '1', 10_000, 'what it writes arrives');
      world.until(() => world.isConverged(), 10_000, 'convergence');
    },
  );
});

describe('a region whose nodes were all restored from a backup that predates its current region log', () => {
  const headers = (world: RegionsWorld, region: string): readonly StateHeader[] =>
    Array.from(world.world(region).core('n1').replicasForTests, ({ state }) => state.header);
  const origins = (world: RegionsWorld): readonly number[] => headers(world, 'r1').map(({ origin }) => origin);
  const isIn = (world: RegionsWorld, at: string): boolean =>
    headers(world, at).every(({ regions }) => regions.get('r1' as RegionId)!.outSince === null);
  /** True if r1 writes to none of `logs`, and every other region has readmitted it. */
  const isBackWithout = (world: RegionsWorld, logs: readonly number[]): boolean =>
    headers(world, 'r1').every(({ origin }) => !logs.includes(origin)) &&
    ['r2', 'r3'].every((region) => isIn(world, region));

  /**
   * r1 takes a backup that has its whole first log, loses its disks, and continues with a new log. r2 evicts it
   * after or before it has committed a report of the first log.
   */
  function rebuiltAfterBackup(
    nodeCount = 1,
    partitionCount = 1,
    evicts: 'after' | 'before' = 'after',
  ): { world: RegionsWorld; first: readonly number[]; restore: () => void } {
    const world = new RegionsWorld({ nodes: [nodeCount, 1, 1], partitionCount, timing: { tombstoneKeepMs: 100 } });
    const old = world.world('r1');
    world.awaitLeaders();
    world.run(1_000);
    for (const key of ['deleted', 'kept', 'changed']) world.ask('r1', set(key, '1'));
    world.until(() => world.isConverged());
    const isReported = (): boolean =>
      headers(world, 'r2').every(({ regions }) => regions.get('r1' as RegionId)!.report !== null);
    if (evicts === 'after') world.until(isReported);
    world.run(evicts === 'after' ? 1_000 : 200);
    expect(isReported()).toBe(evicts === 'after');
    const first = origins(world);
    const backups = old.names.map((name) => [name, old.backup(name)] as const);
    connectOnly(world, 'r2r3');
    evict(world, 'r2', 'r1');
    for (const name of old.names) old.wipe(name);
    world.startRegion('r1');
    world.ask('r2', del('deleted'));
    world.run(1_000);
    world.heal();
    world.until(() => isBackWithout(world, first) && world.isConverged(), 30_000, 'it is back');
    world.ask('r1', set('later', '1'));
    world.ask('r3', set('changed', '2'));
    world.until(() => world.isConverged() && !hasRecord(world, 'r2', 'deleted'), 30_000, 'collection');
    world.run(3_000);
    const restore = (): void => {
      world.stopRegion('r1');
      for (const [name, records] of backups) old.restore(name, records);
      world.startRegion('r1');
    };
    return { world, first, restore };
  }

  it.each([
    [1, 1, 'among the others'],
    [3, 1, 'among the others'],
    [1, 2, 'among the others'],
    [1, 1, 'while it is alone'],
  ])(
    '%i nodes, %i partitions: starts a new log automatically when it is restored %s (I9, I11, I12)',
    (nodes, partitions, where) => {
      const { world, first, restore } = rebuiltAfterBackup(nodes, partitions);
      const second = origins(world);
      if (where === 'while it is alone') connectOnly(world, 'r2r3');
      restore();
      const isTaken = (key: string): boolean => {
        const answer = world.ask('r1', set(key, 'mine'), { timeoutMs: 1_000 });
        return answer.kind === 'key' && answer.outcome === 'applied';
      };
      world.until(() => isTaken('new'), 30_000, 'a write is taken');
      world.ask('r1', addElement('set', 'x'));
      world.heal();
      world.until(() => isBackWithout(world, [...first, ...second]), 60_000, 'another log');
      world.until(() => world.isConverged(), 60_000, 'convergence');
      world.run(5_000);
      for (const region of world.regions) {
        expect([region, valueOf(world.ask(region, get('deleted')))]).toEqual([region, null]);
        expect([region, valueOf(world.ask(region, get('kept')))]).toEqual([region, '1']);
        expect([region, valueOf(world.ask(region, get('changed')))]).toEqual([region, '2']);
        expect([region, valueOf(world.ask(region, get('later')))]).toEqual([region, '1']);
        expect([region, valueOf(world.ask(region, get('new')))]).toEqual([region, 'mine']);
        expect([region, elements(world, region, 'set')]).toEqual([region, ['x']]);
      }
      // r1 replicates normally again: other regions receive its writes and accept its positions.
      world.ask('r1', set('again', '1'));
      world.until(() => valueOf(world.ask('r2', get('again'))) === '1', 10_000, 'what it writes arrives');
      world.ask('r2', del('kept'));
      world.until(() => world.regions.every((region) => !hasRecord(world, region, 'kept')), 60_000, 'collection');
    },
  );

  it.each(['after', 'before'] as const)(
    'is not wrongly inferred from delayed frames of an earlier log that was evicted %s its first report',
    (evicts) => {
      const { world, first } = rebuiltAfterBackup(1, 1, evicts);
      const before = origins(world);
      expect(before).not.toEqual(first);
      const old: LinkMessage = {
        kind: 'heartbeat',
        origin: first[0] as never,
        positions: [],
        digest: { high: 0, low: 0 },
        wallMs: 0,
        nodes: [],
        regions: [],
      };
      const late = [encodeLinkFrame(partitionId(0), old)];
      const deliver = (): void => {
        for (const frame of late)
          world.world('r2').linkEvent('n1' as never, (core, now) => core.receiveFrame('r1' as RegionId, frame, now));
      };
      let evictions = 0;
      const watch = (): void => {
        deliver();
        world.run(50);
        if (!isIn(world, 'r2')) evictions++;
      };
      for (let i = 0; i < 100; i++) watch();
      // r1 stays disconnected for a while.
      connectOnly(world, 'r2r3');
      for (let i = 0; i < 200; i++) watch();
      world.heal();
      for (let i = 0; i < 100; i++) watch();
      expect(evictions).toBe(0);
      expect(origins(world)).toEqual(before);
      world.until(() => world.isConverged(), 10_000, 'convergence');
      world.ask('r2', del('kept'));
      world.until(() => world.regions.every((region) => !hasRecord(world, region, 'kept')), 60_000, 'collection');
    },
  );
});
