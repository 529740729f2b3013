import type { StorageRecord } from '../ports/storage.ts';
import { stateKeys, type StateKeys } from '../store/keys.ts';
import { Digests } from './values/digests.ts';
import { requestScrub } from './history/facts.ts';
import { encodeHeader } from './header.ts';
import { decodeKeyRecord } from './values/key-record.ts';
import { halvesOf, hasKey, type Slice } from './slice.ts';
import type { StateMachine } from './state-machine.ts';

/** The limits of one step, which takes 1 to 2 ms. */
const stepRecords = 256;
const stepBytes = 256 * 1_024;

/**
 * The kinds of records that both halves keep (see `store/keys.ts`): sessions, idempotency keys, leases, lock delays,
 * receipts, region logs, the history and the records of deletes. The conflict ledger, feed, members and placement stay
 * with the half that keeps the partition ID.
 */
const shared: ReadonlySet<string> = new Set('HIJKLMNPcrxzeytagvdw');

/**
 * The storage generation in which the new partition's state is built. Generation 0 has a partition's initial, empty
 * state.
 */
export const splitGeneration = 1;

/**
 * The user key of a record that moves with its key, otherwise null. `name` is the storage key without partition and
 * generation.
 */
function keyOf(name: string): string | null {
  if (name.startsWith('k/')) return name.slice(2);
  return name.startsWith('q/') ? name.slice(name.indexOf('/', 2) + 1) : null;
}

/** Copies of the next records of a range, up to the limits of one step. */
function nextRecords({ store }: StateMachine, from: string, to: string): StorageRecord[] {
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
 * Builds the state of the partition that a split creates. Each replica copies the departing half locally, in steps,
 * while the original state keeps changing. The copy has no effect until {@link finish}, and starts over after a
 * restart.
 */
export class SplitCopy {
  readonly #state: StateMachine;
  readonly #half: Slice;
  readonly #keys: StateKeys;
  readonly #isKept: boolean;
  /** The storage keys that may have been written since they were copied. */
  readonly #changed: Set<string> = new Set();
  /** Stops tracking changes to the original state. */
  readonly stop: () => void;
  /** The digests of the copied keys; null while the leftovers of an earlier attempt are being deleted. */
  #digests: Digests | null = null;
  /** The storage key at which the next step begins; null when the scan is complete. */
  #next: string | null;

  /**
   * If `isKept` is false, this node already has the new partition from another source, so only its digests are
   * computed. The state must not change during the copy in that case.
   */
  constructor(state: StateMachine, isKept: boolean) {
    this.#state = state;
    this.#isKept = isKept;
    this.#half = halvesOf({ id: state.partition, modulus: state.header.split.modulus })[1];
    // No partition uses generation 2, so that key range is empty.
    this.#keys = stateKeys(this.#half.id, isKept ? splitGeneration : 2);
    this.#next = this.#keys.from;
    this.stop = state.store.trackChanges({ prefix: state.keys.from, changed: this.#changed });
  }

  get isReady(): boolean {
    return this.#next === null;
  }

  step(): void {
    const { store, keys } = this.#state;
    this.#copyChanged();
    if (this.#next === null) return;
    const records = nextRecords(this.#state, this.#next, this.#digests === null ? this.#keys.to : keys.to);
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

  /**
   * Completes the split, and stages both halves with their headers as deferred writes. The state must be reopened
   * afterwards.
   */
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

  /** Copies one record if the new partition needs it. `known` is its value, or null to read it from storage. */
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

/** Deletes, in steps, the records of keys that a split moved to another partition. Reads skip them in the meantime. */
export class MovedKeySweep {
  readonly #state: StateMachine;
  /** The storage key at which the next step begins; null if nothing is left to delete. */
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
    const records = nextRecords(this.#state, this.#next, keys.range('q').to);
    for (const { key: name } of records) {
      const key = keyOf(name.slice(keys.from.length));
      if (key !== null && !owns(key)) store.deferDelete(name);
    }
    const last = records.at(-1);
    this.#next = last === undefined ? null : `${last.key}\0`;
    if (last === undefined) store.deferDelete(keys.unswept);
  }
}
