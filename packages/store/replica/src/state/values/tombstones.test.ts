import { partitionId, replicaId, type ReplicaId } from '@skerry/base';
import { mergeValues, operationDelta, valueStamp, type Dot, type Value } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import { stateKeys } from '../../store/keys.ts';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import { KeyRecords } from './key-records.ts';
import { Tombstones } from './tombstones.ts';
import type { Positions } from '../regions/region-record.ts';

const keys = stateKeys(partitionId(0), 0);
const [reached, waitedFor] = [replicaId(1), replicaId(2)];
const stable: Positions = new Map([[reached, 5]]);

class Deleted {
  readonly #store = new StagedStore(new MemoryStorage());
  readonly records: KeyRecords = new KeyRecords(keys, this.#store, { owns: () => true, header: {} });
  tombstones: Tombstones = new Tombstones(keys, this.#store, this.records);
  #number = 0;

  /** Adds a tombstone that arrived through anti-entropy, `wallMs` after the start. */
  exchanged(key: string, wallMs: number, positions: Positions): void {
    const replica = replicaId(9);
    const number = ++this.#number;
    const value: Value = {
      parts: [
        {
          type: 'register',
          stamp: { wallMs, counter: 0, replica },
          dot: { replica, sequence: number },
          value: null,
          replaces: null,
        },
      ],
    };
    this.records.put(key, { value, lease: null, given: null });
    this.tombstones.addExchanged(key, value, { positions, number, clusterMs: wallMs });
  }

  /** Adds a tombstone that entry `sequence` of the log `origin` created. */
  add(
    key: string,
    value: Value,
    { positions, ...at }: { readonly origin: ReplicaId; readonly sequence: number; readonly positions?: Positions },
  ): void {
    this.records.put(key, { value, lease: null, given: null });
    this.tombstones.add(key, value, { ...at, clusterMs: 0, positions: () => positions ?? new Map() });
  }

  /** Rebuilds the index from storage, as a restart does. */
  reopen(): void {
    this.tombstones = new Tombstones(keys, this.#store, this.records);
  }

  left(...names: string[]): string[] {
    return names.filter((key) => this.records.read(key) !== null);
  }
}

describe('tombstones that came by state exchange', () => {
  it.each([false, true])('are collected even if older ones still wait for other regions (reopened: %s)', (reopens) => {
    const deleted = new Deleted();
    for (const n of [1, 2, 3]) deleted.exchanged(`waits-${n}`, n, new Map([[waitedFor, 1]]));
    deleted.exchanged('due-1', 4, new Map([[reached, 5]]));
    deleted.exchanged('waits-4', 5, new Map([[reached, 6]]));
    deleted.exchanged('due-2', 6, new Map([[reached, 4]]));
    deleted.exchanged('young', 20, new Map());
    if (reopens) deleted.reopen();
    const all = ['waits-1', 'waits-2', 'waits-3', 'due-1', 'waits-4', 'due-2', 'young'];
    expect(deleted.tombstones.firstCollectable(stable, 3)).toBeNull();
    expect(deleted.tombstones.firstCollectable(stable, 10)).not.toBeNull();
    // Tombstones that are not stable yet do not count toward the limit.
    expect(deleted.tombstones.collect(stable, { untilMs: 10, limit: 2 }, () => {})).toMatchObject({ wallMs: 6 });
    expect(deleted.left(...all)).toEqual(['waits-1', 'waits-2', 'waits-3', 'waits-4', 'young']);
    expect(deleted.tombstones.firstCollectable(stable, 10)).toBeNull();
    expect(deleted.tombstones.collect(stable, { untilMs: 10, limit: 2 }, () => {})).toBeNull();
    // Another tombstone arrives, and the awaited position becomes stable.
    deleted.exchanged('due-3', 21, new Map());
    const later = new Map([...stable, [waitedFor, 1] as const]);
    expect(deleted.tombstones.firstCollectable(later, 10)).not.toBeNull();
    deleted.tombstones.collect(later, { untilMs: 30, limit: 100 }, () => {});
    expect(deleted.left(...all, 'due-3')).toEqual(['waits-4']);
  });

  it('are collected in batches of at most the limit', () => {
    const deleted = new Deleted();
    const names = ['a', 'b', 'c', 'd', 'e'];
    names.forEach((key, index) => deleted.exchanged(key, index, new Map([[reached, index < 2 ? 1 : 2]])));
    const left = [2, 2, 2].map((limit) => {
      deleted.tombstones.collect(stable, { untilMs: 10, limit }, () => {});
      return deleted.left(...names).length;
    });
    expect(left).toEqual([3, 1, 0]);
  });
});

describe('a tombstone of a set that was deleted twice', () => {
  const observed = (sequence: number): Dot => ({ replica: replicaId(9), sequence });
  const deletedSet = (dots: readonly Dot[], wallMs: number): Value =>
    operationDelta({
      dot: observed(wallMs),
      stamp: { wallMs, counter: 0, replica: replicaId(9) },
      body: { type: 'delete', parts: [{ type: 'set', observed: dots }] },
    });

  it('waits for the later log entry although that has the earlier timestamp, because other regions may still have the elements (I11)', () => {
    const deleted = new Deleted();
    const first = deletedSet([observed(1)], 8);
    deleted.add('k', first, { origin: reached, sequence: 5 });
    const both = mergeValues(first, deletedSet([observed(2)], 3)).state;
    expect(valueStamp(both)).toEqual(valueStamp(first));
    deleted.add('k', both, { origin: waitedFor, sequence: 1 });
    deleted.tombstones.collect(stable, { untilMs: 10, limit: 10 }, () => {});
    expect(deleted.left('k')).toEqual(['k']);
    deleted.tombstones.collect(new Map([[waitedFor, 1]]), { untilMs: 10, limit: 10 }, () => {});
    expect(deleted.left('k')).toEqual([]);
  });

  it('waits for all entries applied before it, because those may have removed the other elements (I11)', () => {
    const deleted = new Deleted();
    const at = { origin: reached, sequence: 5 };
    const positions = new Map([[reached, 4] as const, [waitedFor, 1] as const]);
    deleted.add('k', deletedSet([observed(1)], 8), { ...at, positions });
    deleted.add('later', deletedSet([observed(2)], 9), { ...at, positions: new Map([[reached, 4]]) });
    const before = new Map([...stable, [waitedFor, 0] as const]);
    expect(deleted.tombstones.firstCollectable(before, 10)).toBeNull();
    deleted.tombstones.collect(before, { untilMs: 10, limit: 10 }, () => {});
    expect(deleted.left('k', 'later')).toEqual(['k', 'later']);
    const later = new Map([...stable, [waitedFor, 1] as const]);
    expect(deleted.tombstones.firstCollectable(later, 10)).not.toBeNull();
    deleted.tombstones.collect(later, { untilMs: 10, limit: 10 }, () => {});
    expect(deleted.left('k', 'later')).toEqual([]);
  });

  it('does not wait for a log that was dropped when the region was re-seeded', () => {
    const deleted = new Deleted();
    const positions = new Map([[reached, 4] as const, [replicaId(7), 3] as const]);
    deleted.add('k', deletedSet([observed(1)], 8), { origin: reached, sequence: 5, positions });
    deleted.tombstones.collect(stable, { untilMs: 10, limit: 10 }, () => {});
    expect(deleted.left('k')).toEqual([]);
  });
});
