import { ByteReader, ByteWriter } from '@skerry/base';
import {
  compareStamps,
  decodeValue,
  encodeValue,
  stampMax,
  stampZero,
  valueStamp,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import type { StateHeader } from '../header.ts';

/** The limit per partition. Beyond it, only the highest timestamp is kept, and it applies to every key. */
export const legacyTombstonesMax = 65_536;

/**
 * The register deletes of tombstones that the legacy merge rule collected while a region was evicted. A register that
 * the region offers later is compared with them, so that a later delete still wins (I11). Reads, digests and
 * anti-entropy do not see them. Other types need none, because their deletes name the dots that they remove.
 * `commands.ts` explains why this directory exists.
 */
export class LegacyTombstones {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #header: Pick<StateHeader, 'legacyTombstones'>;

  constructor(parts: {
    readonly keys: StateKeys;
    readonly store: StagedStore;
    readonly header: Pick<StateHeader, 'legacyTombstones'>;
  }) {
    this.#keys = parts.keys;
    this.#store = parts.store;
    this.#header = parts.header;
  }

  /** Call when the tombstone of `key` is collected while a region is evicted. */
  add(key: string, tombstone: Value): void {
    const { legacyTombstones } = this.#header;
    const deleted = onlyRegister(tombstone);
    if (deleted === null) return;
    const before = this.read(key);
    if (before !== null && compareStamps(valueStamp(before), valueStamp(deleted)) >= 0) return;
    if (before === null && legacyTombstones.count >= legacyTombstonesMax) {
      legacyTombstones.floor = stampMax(legacyTombstones.floor, valueStamp(deleted));
      return;
    }
    const writer = new ByteWriter(32);
    encodeValue(writer, deleted);
    this.#store.defer(this.#keys.legacyTombstone(key), writer.finish());
    if (before === null) legacyTombstones.count++;
  }

  /** Adds the legacy tombstones of another region. */
  addAll(legacyTombstones: readonly { readonly key: string; readonly value: Uint8Array }[]): void {
    for (const { key, value } of legacyTombstones) this.add(key, decodeValue(new ByteReader(value.slice())));
  }

  /** The register part of the key's collected tombstone, or null if there is none. */
  read(key: string): Value | null {
    if (this.#header.legacyTombstones.count === 0) return null;
    const record = this.#store.get(this.#keys.legacyTombstone(key));
    return record === undefined ? null : decodeValue(new ByteReader(record.slice()));
  }

  /**
   * A write of the register with a timestamp up to this one may have been removed by a delete whose tombstone was
   * collected.
   */
  deletedUpTo(key: string): Stamp {
    const stored = this.read(key);
    const { floor } = this.#header.legacyTombstones;
    return stored === null ? floor : stampMax(floor, valueStamp(stored));
  }

  /** At most `limit` keys after `after` that have a legacy tombstone. */
  keysAfter(after: string, limit: number): string[] {
    if (this.#header.legacyTombstones.count === 0) return [];
    const { from, to } = this.#keys.range('d');
    const range = { from: after === '' ? from : `${this.#keys.legacyTombstone(after)}\0`, to, limit };
    return Array.from(this.#store.scan(range), ({ key }) => key.slice(from.length));
  }

  /**
   * Drops at most `limit` legacy tombstones. Call it only when no region is evicted, so that no more offers can arrive.
   */
  drop(limit: number): void {
    const { legacyTombstones } = this.#header;
    const names = this.keysAfter('', limit);
    for (const key of names) this.#store.deferDelete(this.#keys.legacyTombstone(key));
    legacyTombstones.count -= names.length;
    legacyTombstones.floor = stampZero;
  }

  /** True if {@link drop} would change anything. */
  get canDrop(): boolean {
    return this.#header.legacyTombstones.count > 0 || compareStamps(this.#header.legacyTombstones.floor, stampZero) > 0;
  }
}

function onlyRegister(value: Value): Value | null {
  const parts = value.parts.filter(({ type }) => type === 'register');
  return parts.length === 0 ? null : { parts };
}
