import type { StorageRecord } from '../../ports/storage.ts';
import { stateKeys, type StateKeys } from '../../store/keys.ts';
import { Digests } from '../values/digests.ts';
import { requestScrub } from '../history/meta.ts';
import { HeaderWriter } from '../stored-header.ts';
import { decodeKeyRecord } from '../values/key-record.ts';
import { conflictKey } from '../values/ledger.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';
import { halvesOf, hasKey, type Slice } from './slice.ts';
import type { StateMachine } from '../state-machine.ts';

/** The limits of one step, which takes 1 to 2 ms. */
const stepRecordsMax = 256;
const stepBytesMax = 256 * 1_024;

/**
 * The kinds of records that both halves keep (see `store/keys.ts`): retry records, idempotency keys, global calls, leases, lock delays,
 * receipts, region logs, the history and the records of deletes. The feed, members and placement stay
 * with the half that keeps the partition ID.
 */
const sharedRecordKinds: ReadonlySet<string> = new Set('GHIJKLMNPTYcrxzeytagvdw');

/**
 * The storage generation in which the new partition's state is built. Generation 0 has a partition's initial, empty
 * state.
 */
export const splitGeneration = 1;

/**
 * The user key of a record that moves with its key, otherwise null. `name` is the storage key without partition and
 * generation.
 */
function userKeyOf(name: string): string | null {
  if (name.startsWith('k/')) return name.slice(2);
  return /^[qEX]\//.test(name) ? name.slice(name.indexOf('/', 2) + 1) : null;
}

/** Copies of the next records of a range, up to the limits of one step. */
function nextRecords({ store }: StateMachine, from: string, to: string): StorageRecord[] {
  const records: StorageRecord[] = [];
  let bytes = 0;
  for (const { key, value } of store.scan({ from, to, limit: stepRecordsMax })) {
    records.push({ key, value: value.slice() });
    bytes += value.length;
    if (bytes >= stepBytesMax) break;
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
  readonly #newSlice: Slice;
  readonly #targetKeys: StateKeys;
  readonly #storesCopy: boolean;
  /** The storage keys that may have been written since they were copied. */
  readonly #changed: Set<string> = new Set();
  /** Stops tracking changes to the original state. */
  readonly stop: () => void;
  /** The digests of the copied keys; null while the leftovers of an earlier attempt are being deleted. */
  #digests: Digests | null = null;
  /** The storage key at which the next step begins; null when the scan is complete. */
  #cursor: string | null;

  /**
   * If `storesCopy` is false, this node already has the new partition from another source, so only its digests are
   * computed. The state must not change during the copy in that case.
   */
  constructor(state: StateMachine, storesCopy: boolean) {
    this.#state = state;
    this.#storesCopy = storesCopy;
    this.#newSlice = halvesOf({ id: state.partition, modulus: state.header.split.modulus })[1];
    // No partition uses generation 2, so that key range is empty.
    this.#targetKeys = stateKeys(this.#newSlice.id, storesCopy ? splitGeneration : 2);
    this.#cursor = this.#targetKeys.from;
    this.stop = state.store.trackChanges({ prefix: state.keys.from, changed: this.#changed });
  }

  get isReady(): boolean {
    return this.#cursor === null;
  }

  step(): void {
    const { store, keys } = this.#state;
    this.#copyChanged();
    if (this.#cursor === null) return;
    const records = nextRecords(this.#state, this.#cursor, this.#digests === null ? this.#targetKeys.to : keys.to);
    for (const { key, value } of records)
      if (this.#digests === null) store.deferDelete(key);
      else this.#copy(key, value);
    const last = records.at(-1);
    if (last !== undefined) this.#cursor = `${last.key}\0`;
    else if (this.#digests !== null) this.#cursor = null;
    else {
      this.#digests = new Digests(this.#targetKeys, store);
      this.#cursor = keys.from;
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
    header.split = { ...header.split, modulus: this.#newSlice.modulus, stage: 'none', cuts };
    // Each half drops the other one's changes from its copy of the history.
    if (header.history.isEnabled) requestScrub(header.history);
    new HeaderWriter(store, keys).write(header);
    store.defer(keys.splitCleanup, new Uint8Array(0));
    const movedCount = this.#moveConflicts();
    if (!this.#storesCopy) return;
    digests.save({ isNew: true });
    const overrides = {
      split: { ...header.split, wanted: 0 },
      conflicts: { first: 0, next: movedCount },
      feedFirst: header.applied + 1,
      voters: undefined,
      roles: undefined,
    };
    new HeaderWriter(store, this.#targetKeys).write({ ...header, ...overrides });
  }

  /** A purge reaches only the partition of its key, so the key's conflicts must move with it. Returns how many have moved. */
  #moveConflicts(): number {
    const { store, header, keys } = this.#state;
    if (!isAtLeast(header.clusterVersion, 9)) return 0;
    const moved: StorageRecord[] = [];
    for (const { key, value } of store.scan(keys.range('o')))
      if (hasKey(this.#newSlice, conflictKey(value))) moved.push({ key, value: value.slice() });
    for (const [number, { key, value }] of moved.entries()) {
      store.deferDelete(key);
      if (this.#storesCopy) store.defer(this.#targetKeys.conflict(number), value);
    }
    return moved.length;
  }

  #copyChanged(): void {
    if (this.#digests !== null) for (const name of this.#changed) this.#copy(name, null);
    this.#changed.clear();
  }

  /** Copies one record if the new partition needs it. `known` is its value, or null to read it from storage. */
  #copy(name: string, known: Uint8Array | null): void {
    const { store, keys } = this.#state;
    const rest = name.slice(keys.from.length);
    const key = userKeyOf(rest);
    if (key === null ? !sharedRecordKinds.has(rest.charAt(0)) : !hasKey(this.#newSlice, key)) return;
    const value = known ?? store.get(name)?.slice();
    const target = this.#targetKeys.from + rest;
    if (key !== null && rest.startsWith('k/')) {
      const [before, after] = [store.get(target), value].map((one) =>
        one === undefined ? null : decodeKeyRecord(one).value,
      );
      this.#digests?.replace(key, before ?? null, after ?? null);
    }
    if (!this.#storesCopy) return;
    if (value === undefined) store.deferDelete(target);
    else store.defer(target, value);
  }
}

/** Deletes, in steps, the records of keys that a split moved to another partition. Reads skip them in the meantime. */
export class MovedKeySweep {
  readonly #state: StateMachine;
  /** The storage key at which the next step begins; null if nothing is left to delete. */
  #cursor: string | null;

  constructor(state: StateMachine) {
    this.#state = state;
    this.#cursor = state.store.get(state.keys.splitCleanup) === undefined ? null : state.keys.userFrom;
  }

  get isDone(): boolean {
    return this.#cursor === null;
  }

  step(): void {
    if (this.#cursor === null) return;
    const { store, keys, owns } = this.#state;
    const records = nextRecords(this.#state, this.#cursor, keys.range('q').to);
    for (const { key: name } of records) {
      const key = userKeyOf(name.slice(keys.from.length));
      if (key !== null && !owns(key)) store.deferDelete(name);
    }
    const last = records.at(-1);
    this.#cursor = last === undefined ? null : `${last.key}\0`;
    if (last === undefined) store.deferDelete(keys.splitCleanup);
  }
}
