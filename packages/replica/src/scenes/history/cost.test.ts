import { nodeId, partitionId, regionId, replicaId, utf8Encode, type ClientId } from '@skerry/base';
import type { Answer } from '@skerry/api';
import { simpleConfig } from '@skerry/raft';
import { expect, it } from 'vitest';
import type { StorageSource } from '../../ports/storage.ts';
import type { HistoryQuery } from '../../reads/history-pages.ts';
import { answerQuery } from '../../reads/history-queries.ts';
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
    const { id, writes } = this.#store.takeBatch()!;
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
    const steps = answerQuery(new StateMachine(new StagedStore(source), options), query, 1);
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
