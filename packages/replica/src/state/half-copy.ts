import type { StorageRecord } from '../ports/storage.ts';
import { stateKeys, type StateKeys } from '../store/keys.ts';
import { Digests } from './values/digests.ts';
import { requestScrub } from './history/facts.ts';
import { encodeHeader } from './header.ts';
import { decodeKeyRecord } from './values/key-record.ts';
import { halvesOf, hasKey, type Slice } from './slice.ts';
import type { StateMachine } from './state-machine.ts';

/** Of one step: a millisecond or two. */
const stepRecords = 256;
const stepBytes = 256 * 1_024;

/**
 * Records that both halves go on with (see `store/keys.ts`): sessions, idempotency keys, leases, lock delays, receipts, region logs,
 * the history, and what is known of deletes. The ledger, the feed, members and places stay with the half that keeps the number.
 */
const shared: ReadonlySet<string> = new Set('HIJKLMNPcrxzeytagvdw');

/** The generation in which the half that goes is put together; the other one has what a partition has before it is told anything. */
export const halfGeneration = 1;

/** The key that a record is about, if it goes with that key; `name` without partition and generation. */
function keyOf(name: string): string | null {
  if (name.startsWith('k/')) return name.slice(2);
  return name.startsWith('q/') ? name.slice(name.indexOf('/', 2) + 1) : null;
}

/** The next records of a range, as copies. */
function stepOf({ store }: StateMachine, from: string, to: string): StorageRecord[] {
  const records: StorageRecord[] = [];
  let bytes = 0;
  for (const { key, value } of store.scan({ from, to, limit: stepRecords })) {
    records.push({ key, value: value.slice() });
    bytes += value.length;
    if (bytes >= stepBytes) break;
  }
  return records;
}

/**
 * The half of a state that a split takes away, made by each holder for itself while the state goes on changing. Nothing of it counts before
 * {@link finish}; after a restart it is made anew.
 */
export class HalfCopy {
  readonly #state: StateMachine;
  readonly #half: Slice;
  readonly #keys: StateKeys;
  readonly #isKept: boolean;
  /** Names in storage that were written since they were copied, or may have been. */
  readonly #changed: Set<string> = new Set();
  readonly stop: () => void;
  /** null while what an earlier attempt left is deleted. */
  #digests: Digests | null = null;
  /** Where the next step begins; null: all was gone through. */
  #next: string | null;

  /** `isKept` false: this node has the half from elsewhere, and needs its sums alone. Then the state must stand still. */
  constructor(state: StateMachine, isKept: boolean) {
    this.#state = state;
    this.#isKept = isKept;
    this.#half = halvesOf({ id: state.partition, modulus: state.header.split.modulus })[1];
    // No partition has a third generation.
    this.#keys = stateKeys(this.#half.id, isKept ? halfGeneration : 2);
    this.#next = this.#keys.from;
    this.stop = state.store.follow({ prefix: state.keys.from, changed: this.#changed });
  }

  get isReady(): boolean {
    return this.#next === null;
  }

  step(): void {
    const { store, keys } = this.#state;
    this.#copyChanged();
    if (this.#next === null) return;
    const records = stepOf(this.#state, this.#next, this.#digests === null ? this.#keys.to : keys.to);
    for (const { key, value } of records)
      if (this.#digests === null) store.deferDelete(key);
      else this.#copy(key, value);
    const last = records.at(-1);
    if (last !== undefined) this.#next = `${last.key}\0`;
    else if (this.#digests !== null) this.#next = null;
    else {
      this.#digests = new Digests(this.#keys, store);
      this.#next = keys.from;
    }
  }

  /** Both halves are in the deferred writes, each with its header. The state is of no use afterwards. */
  finish(): void {
    const state = this.#state;
    const { store, header, keys } = state;
    state.save();
    this.#copyChanged();
    this.stop();
    const digests = this.#digests as Digests;
    state.values.digests.subtract(digests);
    state.values.digests.save();
    const cuts = [...header.split.cuts, { modulus: header.split.modulus, index: header.applied, term: header.term }];
    header.split = { ...header.split, modulus: this.#half.modulus, stage: 'none', cuts };
    // Each half drops the other one's changes from its copy of the history.
    if (header.history.isEnabled) requestScrub(header.history);
    store.defer(keys.header, encodeHeader(header));
    store.defer(keys.unswept, new Uint8Array(0));
    if (!this.#isKept) return;
    digests.save({ isNew: true });
    const own = {
      split: { ...header.split, wanted: 0 },
      conflicts: { first: 0, next: 0 },
      feedFirst: header.applied + 1,
      voters: undefined,
    };
    store.defer(this.#keys.header, encodeHeader({ ...header, ...own }));
  }

  #copyChanged(): void {
    if (this.#digests !== null) for (const name of this.#changed) this.#copy(name, null);
    this.#changed.clear();
  }

  /** `known` null: the record is to be read. */
  #copy(name: string, known: Uint8Array | null): void {
    const { store, keys } = this.#state;
    const rest = name.slice(keys.from.length);
    const key = keyOf(rest);
    if (key === null ? !shared.has(rest.charAt(0)) : !hasKey(this.#half, key)) return;
    const value = known ?? store.get(name)?.slice();
    const target = this.#keys.from + rest;
    if (key !== null && rest.startsWith('k/')) {
      const [before, after] = [store.get(target), value].map((one) =>
        one === undefined ? null : decodeKeyRecord(one).value,
      );
      this.#digests?.replace(key, before ?? null, after ?? null);
    }
    if (!this.#isKept) return;
    if (value === undefined) store.deferDelete(target);
    else store.defer(target, value);
  }
}

/** Deletes the records of keys that a split took away, a few at a time. Nobody is shown them meanwhile. */
export class Sweep {
  readonly #state: StateMachine;
  /** null: there are none. */
  #next: string | null;

  constructor(state: StateMachine) {
    this.#state = state;
    this.#next = state.store.get(state.keys.unswept) === undefined ? null : state.keys.userFrom;
  }

  get isDone(): boolean {
    return this.#next === null;
  }

  step(): void {
    if (this.#next === null) return;
    const { store, keys, owns } = this.#state;
    const records = stepOf(this.#state, this.#next, keys.range('q').to);
    for (const { key: name } of records) {
      const key = keyOf(name.slice(keys.from.length));
      if (key !== null && !owns(key)) store.deferDelete(name);
    }
    const last = records.at(-1);
    this.#next = last === undefined ? null : `${last.key}\0`;
    if (last === undefined) store.deferDelete(keys.unswept);
  }
}
