import { isExpired, isTombstone } from '@skerry/crdt';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { DecodedRecords } from './decoded-records.ts';
import { DeletedRanges } from './deleted-ranges.ts';
import { bytesToDecode, encodeKeyRecord, viewKeyRecord, writeKeyRecord, type KeyRecord } from './key-record.ts';
import { ValueSums } from '../integrity/value-sums.ts';
import type { MachineParts } from '../machine-parts.ts';

interface Scope extends Pick<MachineParts, 'owns'> {
  readonly header: Pick<MachineParts['header'], 'expiry'>;
}

/** The records of the keys of one partition. The store caches registers, and values of the other types are cached here, decoded. */
export class KeyRecords {
  readonly deletedRanges: DeletedRanges = new DeletedRanges();
  /** Also covers the expiries that are not published yet, so that listings read them only once when many keys expire together. */
  readonly expiredRanges: DeletedRanges;
  readonly sums: ValueSums;
  /** Called for every record that is written or deleted. */
  onChange: ((key: string) => void) | null = null;
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #owns: (key: string) => boolean;
  readonly #decoded = new DecodedRecords();
  /** The most recently used key and its storage key, cached because a command uses a key several times in a row. */
  #lastKey = '';
  #lastStorageKey: string;
  /** True if `#lastKey` is known to have no record. */
  #isAbsent = false;
  /** The last register that was read, because a command reads its key several times before it writes it. */
  #lastRegisterKey: string | null = null;
  #lastRegister: KeyRecord | null = null;

  constructor(keys: StateKeys, store: StagedStore, { owns, header }: Scope) {
    this.expiredRanges = new DeletedRanges(
      ({ value }) => isTombstone(value) || isExpired(value, header.expiry?.timeMs ?? 0),
    );
    this.sums = new ValueSums(keys, store, owns);
    this.#owns = owns;
    this.#keys = keys;
    this.#store = store;
    this.#lastStorageKey = keys.user('');
  }

  read(key: string): KeyRecord | null {
    if (key === this.#lastRegisterKey) return this.#lastRegister;
    const decoded = this.#decoded.get(key);
    if (decoded !== undefined) return decoded;
    const storageKey = this.#storageKeyOf(key);
    const bytes = this.#isAbsent || !this.#owns(key) ? undefined : this.#store.getCached(storageKey, isRegister);
    this.#isAbsent = bytes === undefined;
    if (bytes === undefined) return null;
    const record = viewKeyRecord(bytes);
    if (isLoneRegister(record)) {
      this.#lastRegisterKey = key;
      this.#lastRegister = record;
    } else this.#decoded.put(key, record);
    return record;
  }

  /** The number of bytes that {@link read} would have to decode: 0 for a register or an already decoded value. */
  bytesToDecode(key: string): number {
    const bytes = this.#decoded.has(key) ? undefined : this.#readBytes(key);
    return bytes === undefined ? 0 : bytesToDecode(bytes);
  }

  /** The size of the stored record, or 0 if there is none. */
  storedBytes(key: string): number {
    return this.#readBytes(key)?.length ?? 0;
  }

  put(key: string, record: KeyRecord): void {
    this.#updateSums(key, record);
    const storageKey = this.#storageKeyOf(key);
    this.#isAbsent = false;
    this.onChange?.(key);
    this.deletedRanges.onWrite(storageKey, record);
    this.expiredRanges.onWrite(storageKey, record);
    if (!isLoneRegister(record)) return this.#putTyped(key, record);
    this.#decoded.delete(key);
    this.#store.deferRegister(storageKey, writeKeyRecord(record).borrow());
  }

  delete(key: string): void {
    this.#updateSums(key, null);
    this.onChange?.(key);
    this.#decoded.delete(key);
    this.#store.deferDelete(this.#storageKeyOf(key));
  }

  #updateSums(key: string, after: KeyRecord | null): void {
    const before = this.read(key);
    this.#lastRegisterKey = this.#lastRegister = null;
    this.sums.replace(key, before, after);
  }

  /** Defers encoding until the record is read from the store or saved, so that many changes share one encoding. */
  #putTyped(key: string, record: KeyRecord): void {
    this.#decoded.put(key, withOwnRegister(record));
    this.#store.deferLazy(this.#storageKeyOf(key), () => encodeKeyRecord(record));
  }

  /** Caches a register, because the leader measures the records of a command shortly before it applies it. */
  #readBytes(key: string): Uint8Array | undefined {
    return this.#owns(key) ? this.#store.peekCached(this.#storageKeyOf(key), isRegister) : undefined;
  }

  #storageKeyOf(key: string): string {
    if (key === this.#lastKey) return this.#lastStorageKey;
    this.#lastKey = key;
    this.#isAbsent = false;
    return (this.#lastStorageKey = this.#keys.user(key));
  }
}

function isRegister(record: Uint8Array): boolean {
  return bytesToDecode(record) === 0;
}

function isLoneRegister({ value }: KeyRecord): boolean {
  return value.parts.length === 1 && value.parts[0]?.type === 'register';
}

/**
 * Copies the bytes of a register that shares its key with other types. A view would keep the whole log entry in memory.
 */
function withOwnRegister(record: KeyRecord): KeyRecord {
  const [first, ...others] = record.value.parts;
  if (first?.type !== 'register' || first.value === null || first.value.length === first.value.buffer.byteLength)
    return record;
  return { ...record, value: { parts: [{ ...first, value: first.value.slice() }, ...others] } };
}
