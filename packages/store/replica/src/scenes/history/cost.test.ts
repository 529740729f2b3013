import { nodeId, partitionId, regionId, replicaId, utf8Decode, utf8Encode, type ClientId } from '@skerry/base';
import { prefixInterval, type Answer, type KeyInterval } from '@skerry/api';
import { simpleConfig } from '@skerry/raft';
import { expect, it } from 'vitest';
import type { StorageSource } from '../../ports/storage.ts';
import type { HistoryQuery } from '../../history/history-pages.ts';
import { answerQuery } from '../../history/history-queries.ts';
import { SuccessorHints } from '../../history/successor-hints.ts';
import type { Command } from '../../state/command.ts';
import { StateMachine } from '../../state/state-machine.ts';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import { answerOf, historyQuery, rangeQuery } from '../../testing/history.ts';

const initial = { config: simpleConfig([nodeId('n1')]), applied: 1, term: 1 };
const options = { region: regionId('r'), partition: partitionId(0), generation: 0, initial };
const client = 'a'.repeat(32) as ClientId;

/** One partition's state machine on a storage that counts what is read and written. */
class Counted {
  readonly #storage = new MemoryStorage();
  readonly #store = new StagedStore(this.#storage);
  readonly #state = new StateMachine(this.#store, options);
  readonly #hints = new SuccessorHints();
  #sequence = 0;

  constructor(isEnabled: boolean) {
    if (isEnabled) this.#apply([{ kind: 'historySwitch', generation: 1, isEnabled, bytesMax: 2 ** 30 }]);
  }

  /** Sets the keys in one Raft entry. */
  set(keys: readonly string[], value: string): void {
    const bytes = utf8Encode(value);
    this.#apply(
      keys.map((key) => {
        const id = { client, sequence: ++this.#sequence, answeredBelow: this.#sequence };
        return { kind: 'set', id, key, value: bytes, lease: null };
      }),
    );
  }

  /** Deletes the intervals in one revision, in this order. */
  delete(intervals: readonly KeyInterval[]): void {
    const id = { client, sequence: ++this.#sequence, answeredBelow: this.#sequence };
    this.#apply([{ kind: 'program', id, steps: intervals.map((interval) => ({ kind: 'delete', interval })) }]);
  }

  /** Records changes of other keys without the rest of a write, which would take ten times as long. */
  addOtherChanges(count: number): void {
    const { log, meta } = this.#state.values.history;
    for (let i = 0; i < count; i++)
      log.append({
        key: 'other',
        revision: ++meta.revision,
        region: null,
        writer: null,
        note: null,
        deletedAs: null,
        previous: null,
      });
    log.flush();
  }

  /** Saves the state, and returns the amount written since the last call. */
  save(): { records: number; bytes: number } {
    this.#state.save();
    this.#store.saveDeferred();
    const batch = this.#store.takeBatch();
    if (batch === null) return { records: 0, bytes: 0 };
    const { id, writes } = batch;
    const written = { records: writes.length, bytes: writes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0) };
    this.#storage.enqueue(writes.map(({ key, value }) => ({ key, value })));
    this.#storage.flushOne();
    this.#store.onDurable(id);
    return written;
  }

  /** Serves the query from a state that has nothing in memory. */
  read(query: HistoryQuery): { answer: Answer; records: number } {
    this.save();
    const storage = this.#storage;
    let records = 0;
    const source: StorageSource = {
      view: () => storage.view(),
      get: (key) => (records++, storage.get(key)),
      *scan(range) {
        for (const record of storage.scan(range)) yield (records++, record);
      },
    };
    const steps = answerQuery(new StateMachine(new StagedStore(source), options), query, {
      partitionCount: 1,
      hints: this.#hints,
    });
    records = 0;
    for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return { answer: step.value, records };
  }

  #apply(commands: Command[]): void {
    const header = { wallMs: 1, clampMs: 1, clusterMs: 1, replica: replicaId(7), valueBytesMax: 1_000 };
    this.#state.apply(this.#state.applied + 1, 1, { ...header, commands });
  }
}

it("a query for one key's history reads as many storage records among a million other changes as among a thousand", () => {
  const [few, many] = [1_000, 1_000_000].map((others) => {
    const partition = new Counted(true);
    for (let i = 0; i < 10; i++) {
      partition.set(['k'], `${i}`);
      partition.addOtherChanges(others / 10);
    }
    const { answer, records } = partition.read(historyQuery('k'));
    expect(answerOf(answer, 'history').entries).toHaveLength(10);
    return records;
  });
  expect(many).toBe(few);
});

it('reading an old revision of a key does not walk through all of its later changes', () => {
  const partition = new Counted(true);
  for (let i = 0; i < 2_000; i++) partition.set(['k'], `${i}`);
  const { answer, records } = partition.read(rangeQuery('k', { revision: 2 }));
  expect(answerOf(answer, 'range').entries).toMatchObject([{ value: utf8Encode('0') }]);
  expect(records).toBeLessThan(140);
});

it("paging through a prefix's history costs the same per change for ten times as many changes of its keys", () => {
  const keys = Array.from({ length: 10 }, (_, i) => `k/${i}`);
  const [few, many] = [12, 120].map((rounds) => {
    const partition = new Counted(true);
    for (let round = 0; round < rounds; round++) partition.set(keys, `${round}`);
    const values: (Uint8Array | null)[] = [];
    let total = 0;
    for (let before: string | null = ''; before !== null;) {
      const { answer, records } = partition.read(
        historyQuery('k/', { prefix: true, limit: 25, ...(before && { before }) }),
      );
      values.push(...answerOf(answer, 'history').entries.map(({ value }) => value));
      total += records;
      before = answerOf(answer, 'history').next;
    }
    expect(values.map((value) => utf8Decode(value!))).toEqual(
      values.map((_, at) => `${rounds - 1 - Math.floor(at / 10)}`),
    );
    return total / (rounds * keys.length);
  });
  expect(many).toBeLessThan(1.25 * few!);
});

/** Writes keys whose values are so large that the deletion of each 15 fills a chunk. */
function withLargeValues(count: number): { partition: Counted; keys: string[]; values: Uint8Array[] } {
  const partition = new Counted(true);
  const keys = Array.from({ length: count }, (_, i) => `k/${String(i).padStart(4, '0')}`);
  const texts = keys.map((key) => key.padEnd(1_000));
  for (const [i, key] of keys.entries()) partition.set([key], texts[i]!);
  return { partition, keys, values: texts.map((text) => utf8Encode(text)) };
}

it('reading the state before the deletion of a prefix costs about the same per key for ten times as many keys', () => {
  const [few, many] = [100, 1_000].map((count) => {
    const { partition, values } = withLargeValues(count);
    partition.delete([prefixInterval('k/')]);
    const { answer, records } = partition.read(rangeQuery('k/', { prefix: true, revision: count + 1 }));
    expect(answerOf(answer, 'range').entries.map(({ value }) => value)).toEqual(values);
    return records / count;
  });
  expect(many).toBeLessThan(1.25 * few!);
});

it('a large revision is read correctly if its changes are not in key order', () => {
  const { partition, keys, values } = withLargeValues(200);
  partition.delete(keys.map((_, i) => ({ key: keys[(i * 77) % keys.length]! })));
  const { answer } = partition.read(rangeQuery('k/', { prefix: true, revision: keys.length + 1 }));
  expect(answerOf(answer, 'range').entries.map(({ value }) => value)).toEqual(values);
});

it('finding the keys that were created after a time costs about as much as after a revision', () => {
  const keys = Array.from({ length: 200 }, (_, i) => `k/${i}`);
  const [byTime, byRevision] = [{ timeMs: 0 }, { revision: 1 }].map((past) => {
    const partition = new Counted(true);
    partition.set(keys, 'v');
    const { answer, records } = partition.read(rangeQuery('k/', { prefix: true, changedOnly: true, ...past }));
    expect(answerOf(answer, 'range').entries).toHaveLength(keys.length);
    return records;
  });
  expect(byTime).toBeLessThan(byRevision! + 20);
});

it('the history stores a batch of writes in one record per 16 KiB, and stores each replaced value once', () => {
  const keys = Array.from({ length: 256 }, (_, i) => `key-${i}`);
  const [off, on] = [false, true].map((isEnabled) => {
    const partition = new Counted(isEnabled);
    partition.set(keys, 'a'.repeat(100));
    const created = partition.save();
    partition.set(keys, 'b'.repeat(100));
    return { created, replaced: partition.save() };
  });
  expect(on!.created.bytes - off!.created.bytes).toBeLessThan(256 * 20);
  expect(on!.replaced.bytes - off!.replaced.bytes).toBeLessThan(256 * (100 + 40));
  expect(on!.replaced.records - off!.replaced.records).toBeLessThanOrEqual(3);
});
