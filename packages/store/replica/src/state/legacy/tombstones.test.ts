import { partitionId, replicaId } from '@skerry/base';
import { stampZero, type Stamp, type Value } from '@skerry/crdt';
import { expect, it } from 'vitest';
import { stateKeys } from '../../store/keys.ts';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import { LegacyTombstones, legacyTombstonesMax } from './tombstones.ts';
import type { LegacyTombstoneFacts } from './records.ts';

const replica = replicaId(9);
const stamp = (wallMs: number): Stamp => ({ wallMs, counter: 0, replica });
const deleted = (wallMs: number): Value => ({
  parts: [{ type: 'register', stamp: stamp(wallMs), dot: { replica, sequence: wallMs }, value: null, replaces: null }],
});

function start(): { legacyTombstones: LegacyTombstones; facts: LegacyTombstoneFacts } {
  const facts: LegacyTombstoneFacts = { count: 0, floor: stampZero };
  const store = new StagedStore(new MemoryStorage());
  return {
    legacyTombstones: new LegacyTombstones({
      keys: stateKeys(partitionId(0), 0),
      store,
      header: { legacyTombstones: facts },
    }),
    facts,
  };
}

it('legacy tombstones keep the latest delete of each register', () => {
  const { legacyTombstones, facts } = start();
  legacyTombstones.add('a', deleted(2));
  legacyTombstones.add('a', deleted(5));
  legacyTombstones.add('a', deleted(3));
  legacyTombstones.add('b', deleted(1));
  expect([
    legacyTombstones.deletedUpTo('a'),
    legacyTombstones.deletedUpTo('b'),
    legacyTombstones.deletedUpTo('c'),
  ]).toEqual([stamp(5), stamp(1), stampZero]);
  expect(facts.count).toBe(2);
  expect([legacyTombstones.keysAfter('', 1), legacyTombstones.keysAfter('a', 9)]).toEqual([['a'], ['b']]);
});

it('legacy tombstones ignore a deleted set, because timestamps do not decide its conflicts', () => {
  const { legacyTombstones, facts } = start();
  const adds = { entries: new Map(), context: undefined as never };
  legacyTombstones.add('a', { parts: [{ type: 'set', adds, writtenAt: stamp(1), deletedAt: stamp(2) } as never] });
  expect([facts.count, legacyTombstones.canDrop]).toEqual([0, false]);
});

it('legacy tombstones are limited in number, cover further deletes with a timestamp floor, and can all be dropped', () => {
  const { legacyTombstones, facts } = start();
  for (let n = 1; n <= legacyTombstonesMax; n++) legacyTombstones.add(`k${n}`, deleted(n));
  expect(facts).toEqual({ count: legacyTombstonesMax, floor: stampZero });
  legacyTombstones.add('one more', deleted(7));
  legacyTombstones.add('k1', deleted(9));
  expect(facts).toEqual({ count: legacyTombstonesMax, floor: stamp(7) });
  expect(
    ['one more', 'never deleted', 'k2', 'k1', 'k8'].map((key) => legacyTombstones.deletedUpTo(key).wallMs),
  ).toEqual([7, 7, 7, 9, 8]);
  legacyTombstones.drop(legacyTombstonesMax - 1);
  expect([facts, legacyTombstones.canDrop]).toEqual([{ count: 1, floor: stampZero }, true]);
  legacyTombstones.drop(legacyTombstonesMax);
  expect([facts.count, legacyTombstones.canDrop, legacyTombstones.keysAfter('', 1)]).toEqual([0, false, []]);
});
