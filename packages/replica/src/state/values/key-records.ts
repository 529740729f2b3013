import { Slab } from '@skerry/base';
import type { Cached } from '../../store/cache-budget.ts';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { DecodedRecords } from './decoded-records.ts';
import { DeletedRanges } from './deleted-ranges.ts';
import { bytesToDecode, encodeKeyRecord, viewKeyRecord, type KeyRecord } from './key-record.ts';

/** What a cached register takes on the heap, about, in addition to its key and record. */
const registerOverheadBytes = 320;
/** A cached record keeps its slab alive, so it shares one only with records that the cache's budget counts. */
const cachedSlab = new Slab();

/** The record of a key that holds only a register. */
class Register implements Cached {
  readonly #table: Map<string, Register>;
  readonly #key: string;
  /** The key's name in storage. */
  readonly name: string;
  /** Decoded, it would be a dozen objects, which cost more to collect and to fetch from memory than to make again. */
  encoded: Uint8Array;
  epoch = 0;

  constructor(table: Map<string, Register>, { key, name }: { key: string; name: string }, encoded: Uint8Array) {
    this.#table = table;
    this.#key = key;
    this.name = name;
    this.encoded = encoded;
  }

  evict(): void {
    if (this.#table.get(this.#key) === this) this.#table.delete(this.#key);
  }
}

/**
 * The records of the keys of one partition. Registers in frequent use stay in memory, so that a read takes one lookup.
 * Values of the other types have a cache of their own.
 */
export class KeyRecords {
  readonly deleted: DeletedRanges = new DeletedRanges();
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #owns: (key: string) => boolean;
  readonly #registers: Map<string, Register> = new Map();
  readonly #decoded = new DecodedRecords();
  /** The last key that was not cached, since a command uses a key several times in a row. `record` undefined: it is not known. */
  #last: { readonly key: string; readonly name: string; record: KeyRecord | null | undefined };

  constructor(keys: StateKeys, store: StagedStore, owns: (key: string) => boolean) {
    this.#owns = owns;
    this.#keys = keys;
    this.#store = store;
    this.#last = { key: '', name: keys.user(''), record: undefined };
  }

  read(key: string): KeyRecord | null {
    const cached = this.#registers.get(key);
    return cached === undefined ? (this.#decoded.get(key) ?? this.#load(key)) : viewKeyRecord(cached.encoded);
  }

  /** How much {@link read} would have to take apart; 0: nothing, as for a register, or what is decoded already. */
  bytesToDecode(key: string): number {
    if (this.#registers.has(key) || this.#decoded.has(key)) return 0;
    const bytes = this.#stored(key);
    return bytes === undefined ? 0 : bytesToDecode(bytes);
  }

  /** As it is stored; 0: there is none. */
  storedBytes(key: string): number {
    return this.#stored(key)?.length ?? 0;
  }

  put(key: string, record: KeyRecord): void {
    const cached = this.#registers.get(key);
    const name = cached?.name ?? this.#nameOf(key);
    this.deleted.written(name, record.value);
    if (!isLoneRegister(record)) return this.#putTyped(key, record);
    if (cached === undefined) {
      this.#forget(key);
      return this.#store.defer(name, encodeKeyRecord(record));
    }
    cached.encoded = encodeKeyRecord(record, cachedSlab);
    this.#store.cache.charge(cached.encoded.length);
    cached.epoch = this.#store.cache.epoch;
    this.#store.defer(name, cached.encoded);
  }

  delete(key: string): void {
    this.#forget(key);
    this.#store.deferDelete(this.#nameOf(key));
  }

  /** The value is encoded when somebody reads it from the store, or when it is saved: once for many changes. */
  #putTyped(key: string, record: KeyRecord): void {
    this.#forget(key);
    this.#decoded.put(key, withOwnRegister(record));
    this.#store.deferMade(this.#nameOf(key), () => encodeKeyRecord(record));
  }

  #forget(key: string): void {
    this.#registers.delete(key);
    this.#decoded.delete(key);
    this.#last.record = undefined;
  }

  #load(key: string): KeyRecord | null {
    if (!this.#owns(key)) return null;
    const name = this.#nameOf(key);
    if (this.#last.record !== undefined) return this.#last.record;
    const held = this.#store.getHeld(name);
    const bytes = held === undefined ? this.#store.get(name) : (held ?? undefined);
    if (bytes === undefined) return (this.#last.record = null);
    const { cache } = this.#store;
    cache.charge(registerOverheadBytes + 2 * key.length + bytes.length);
    const isAdmitted = cache.admits(key);
    // Storage reuses the memory that it does not hold, and a view of the rest would keep a whole batch alive.
    const own = held === undefined || isAdmitted ? bytes.slice() : bytes;
    const record = viewKeyRecord(own);
    if (!isLoneRegister(record)) this.#decoded.put(key, record);
    else if (!isAdmitted) this.#last.record = record;
    else {
      const register = new Register(this.#registers, this.#last, own);
      register.epoch = cache.epoch;
      this.#registers.set(key, register);
      cache.add(register);
    }
    return record;
  }

  #stored(key: string): Uint8Array | undefined {
    return this.#owns(key) ? this.#store.get(this.#nameOf(key)) : undefined;
  }

  #nameOf(key: string): string {
    if (key !== this.#last.key) this.#last = { key, name: this.#keys.user(key), record: undefined };
    return this.#last.name;
  }
}

function isLoneRegister({ value }: KeyRecord): boolean {
  return value.parts.length === 1 && value.parts[0]?.type === 'register';
}

/** A hidden register, or one that hides others: a view of it would keep the whole log entry in memory. */
function withOwnRegister(record: KeyRecord): KeyRecord {
  const [first, ...others] = record.value.parts;
  if (first?.type !== 'register' || first.value === null || first.value.length === first.value.buffer.byteLength)
    return record;
  return { ...record, value: { parts: [{ ...first, value: first.value.slice() }, ...others] } };
}
