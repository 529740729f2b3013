import { describe, expect, it } from 'vitest';
import type { Causality } from '@skerry/api';
import { header } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { put, read, txn, valuesOf } from '../../testing/spanning.ts';
import { goes, isSplit, manyKeys, stays } from '../../testing/splits.ts';
import { add, alone, readAs, shownBy } from '../../testing/typed-steps.ts';
import { get, set, valueOf } from '../../testing/world.ts';

function regions(linkHasLog = false, nodes = [3, 1]): RegionsWorld {
  const all = new RegionsWorld({ nodes, linkHasLog });
  all.awaitLeaders();
  // Let the regions exchange their features.
  all.run(3_000);
  return all;
}

const mismatches = (all: RegionsWorld): number[] =>
  all.regions.flatMap((region) =>
    all.world(region).names.map((name) => all.world(region).core(name).status.metrics()['region_exchanges_total']!),
  );

/** r1 splits while r2 receives no write from it. The link opens only for the report that the first split needs. */
function splitApart(all: RegionsWorld, count: number): void {
  all.passes = (from, _, { kind }) => from === 'r2' || kind === 'positionsAsk' || kind === 'pull';
  all.heal();
  const done = all.call('r1', { kind: 'splitPartitions', count }, { client: 'operator' });
  all.until(() => header(all, 'r1').split.wanted === count);
  all.cut('r1', 'r2');
  all.passes = () => true;
  expect(all.settle(done)).toEqual({ kind: 'done' });
  expect(isSplit(all.world('r2'), 1)).toBe(true);
}

describe('regions whose partitions split', () => {
  it.each([false, true])(
    "adopt each other's splits, and continue replicating from their logs (link with a log: %s)",
    (linkHasLog) => {
      const all = regions(linkHasLog);
      all.cut('r1', 'r2');
      const write = (value: string): void => {
        for (const region of ['r1', 'r2'])
          for (const key of manyKeys) all.ask(region, set(`${key}/${region}/${value}`, value));
      };
      write('before');
      splitApart(all, 4);
      write('after');
      all.heal();
      all.until(() => isSplit(all.world('r2'), 4) && all.isConverged());
      expect(all.states().get('r2/n1')!.split('\n')).toHaveLength(4 * manyKeys.length);
      all.run(3_000);
      // The digests of both halves are correct, so no region needed anti-entropy.
      expect(mismatches(all)).toEqual([0, 0, 0, 0]);
    },
  );

  it('adopt a split while one of their nodes is down', () => {
    const all = regions();
    all.world('r1').crash('n3');
    expect(all.ask('r2', { kind: 'splitPartitions', count: 2 })).toEqual({ kind: 'done' });
    all.ask('r2', set(goes, 'x'));
    all.until(() => isSplit(all.world('r1'), 2) && all.isConverged());
  });

  it('adopt a split within half of the reserve of a full disk, and then take the deletes that free it', () => {
    const all = regions();
    const full = all.world('r2');
    all.ask('r1', set(goes, 'x'));
    all.until(() => all.isConverged());
    const disk = full.core('n1').replicasForTests[0]!.nodeContext.store.durableSource;
    full.linkEvent('n1', (core, now) => core.setStorageFull(true, now, false));
    Object.assign(disk, { isReserveLow: true });
    expect(all.ask('r1', { kind: 'splitPartitions', count: 2 })).toEqual({ kind: 'done' });
    all.ask('r1', { kind: 'delete', key: goes, consistent: true });
    all.run(2_000);
    expect(full.core('n1').replicasForTests).toHaveLength(1);

    Object.assign(disk, { isReserveLow: false });
    all.until(() => isSplit(full, 2));
    all.run(3_000);
    expect(all.ask('r2', { kind: 'get', key: goes, consistent: true })).toMatchObject({ valid: true, value: null });
  });

  it('refuse another region if session tokens could not hold the positions of all partitions', () => {
    const all = new RegionsWorld({ nodes: [1, 1], joined: 1 });
    all.awaitLeaders();
    expect(all.ask('r1', { kind: 'splitPartitions', count: 32 })).toEqual({ kind: 'done' });
    const added = all.ask('r1', { kind: 'addRegion', region: all.regions[1]!, urls: ['ws://r2'] });
    expect(added).toMatchObject({ code: 'LIMIT_EXCEEDED' });
  });

  it('show a transaction from before the split atomically in both halves', () => {
    const all = regions();
    all.cut('r1', 'r2');
    all.ask('r1', txn([put(stays, 'new'), put(goes, 'new')]));
    splitApart(all, 2);
    // Hash range number 2 is partition 1 of 2.
    all.passes = (_, __, message, number) => message.kind !== 'entries' || number !== 2;
    all.heal();
    all.until(() => isSplit(all.world('r2'), 2));
    all.run(3_000);
    expect(valuesOf(all.ask('r2', read(stays, goes)))).toEqual([null, null]);
    all.passes = () => true;
    all.until(() => all.isConverged());
    expect(valuesOf(all.ask('r2', read(stays, goes)))).toEqual(['new', 'new']);
  });

  it('do not take a newer write for the increment of a transaction from before the split', () => {
    const all = regions(false, [1, 1]);
    all.cut('r1', 'r2');
    all.ask('r1', txn([put(stays, 'paid'), add(goes, 1)]));
    splitApart(all, 2);
    all.ask('r2', alone(add(goes, 10)));
    all.passes = (_, __, message, number) => message.kind !== 'entries' || number !== 2;
    all.heal();
    all.until(() => isSplit(all.world('r2'), 2));
    all.run(3_000);
    const both = txn([readAs(stays, 'register'), readAs(goes, 'counter')]);
    expect(shownBy(all.ask('r2', both))).toEqual([null, '10']);
    all.passes = () => true;
    all.until(() => all.isConverged());
    expect(shownBy(all.ask('r2', both))).toEqual(['paid', '11']);
  });

  it.each([true, false])(
    'let a session read a write that it saw in another region, or report `behind` (written before the split: %s)',
    (isBefore) => {
      const all = regions();
      all.cut('r1', 'r2');
      if (!isBefore) splitApart(all, 2);
      all.ask('r1', set(goes, 'seen'));
      const [{ positions }] = all.world('r1').core('n1').status.seen().partitions as unknown as [Causality];
      if (isBefore) splitApart(all, 2);
      const readAfter = (key: string) =>
        all.settle(
          all.world('r2').callAfter('n1', get(key, false), { after: { positions, dots: [] }, timeoutMs: 500 }),
        );
      expect(readAfter(goes)).toMatchObject({ behind: true });
      all.passes = (_, __, message, number) => message.kind !== 'entries' || number !== 2;
      all.heal();
      all.until(() => isSplit(all.world('r2'), 2));
      all.run(2_000);
      // Both keys are `behind`, because a client would otherwise conclude that the node has caught up on the whole
      // initial partition.
      for (const key of [stays, goes]) expect(readAfter(key)).toMatchObject({ behind: true });
      all.passes = () => true;
      all.until(() => all.isConverged());
      expect(readAfter(stays)).not.toHaveProperty('behind');
      expect(valueOf(readAfter(goes))).toBe('seen');
      const [shown] = all.world('r2').core('n1').status.seen().partitions;
      for (const { origin, sequence } of positions.filter((one) => one.sequence > 0))
        expect(shown!.positions.find((one) => one.origin === origin)!.sequence).toBeGreaterThanOrEqual(sequence);
    },
  );
});
