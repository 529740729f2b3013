import { assert, ByteReader, ByteWriter, DecodeError, replicaId, type ClientId, type ReplicaId } from '@skerry/base';
import type { Dot, Stamp } from '@skerry/crdt';
import type { StateKeys } from '../../store/keys.ts';
import type { ReceiptState } from '@skerry/api';
import type { StagedStore } from '../../store/staged-store.ts';
import { client, list, optional, stamp, text, encoded, decoded } from '../encoding/record.ts';

/**
 * The final outcome of a quorum-less write. {@link ReceiptState} defines the states; `merged` means that an update of a
 * type other than a register took effect, and implies no conflict.
 */
export interface ReceiptRecord {
  readonly state: Exclude<ReceiptState, 'accepted' | 'unknown'>;
  /** The timestamp of the key's resulting value: that of this write, or of the write that superseded it. */
  readonly stamp: Stamp | null;
  readonly reason: string | null;
}

/**
 * Identifies a client's write. If the client retries it at several nodes, each copy has its own dot but the same ID.
 */
export interface ClientWriteId {
  readonly client: ClientId;
  readonly sequence: number;
}

/** A stored receipt. */
export interface SettledReceipt {
  /** The unique ID that the accepting node gave the write: a writer ID and a sequence number. */
  readonly dot: Dot;
  readonly receipt: ReceiptRecord;
  /** The client's write that was promoted under this dot. Null for a duplicate and for a rejected write. */
  readonly write: ClientWriteId | null;
}

const stampOrNone = optional(stamp);
const reasonOrNone = optional(text);
/**
 * The user key of each receipt on a page, in the same order. The keys are in a separate storage record, because the
 * stored format of a page has no room for them.
 */
const keysLayout = list(optional(text));

const states = ['promoted', 'merged', 'superseded', 'rejected'] as const;

/** The number of receipts in one storage record. */
export const receiptsPerPage = 256;

/** The range of sequence numbers that each replica and client has on a page, so that a lookup reads few pages. */
interface PageIndex {
  readonly replicas: Map<ReplicaId, Range>;
  readonly clients: Map<ClientId, Range>;
}

interface Found {
  readonly settled: SettledReceipt;
  readonly page: number;
  readonly position: number;
}

interface Range {
  from: number;
  to: number;
}

/**
 * The receipts of one partition's settled quorum-less writes, stored in pages of {@link receiptsPerPage}. A write is
 * *settled* once the Raft log has decided its outcome, even if that is a rejection. Receipts are numbered in that
 * order, so that the oldest can be dropped.
 */
export class Receipts {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  /**
   * The range of retained receipt numbers. This object belongs to the partition's `StateHeader`, and is saved with it.
   * `first` is always the start of a page.
   */
  readonly #numbers: { first: number; next: number };
  readonly #index: Map<number, PageIndex> = new Map();
  /** The last page, which is not full yet. */
  #lastPage: SettledReceipt[] = [];
  #lastPageKeys: (string | null)[];
  #isLastPageDirty = false;

  constructor(keys: StateKeys, store: StagedStore, numbers: { first: number; next: number }) {
    this.#keys = keys;
    this.#store = store;
    this.#numbers = numbers;
    const lastPage = pageOf(numbers.next);
    for (let page = pageOf(numbers.first); page <= lastPage; page++) {
      const receipts = this.#read(page);
      for (const entry of receipts) this.#addToIndex(page, entry);
      if (page === lastPage) this.#lastPage = receipts;
    }
    const known = this.#readKeys(lastPage);
    this.#lastPageKeys = this.#lastPage.map((_, position) => known[position] ?? null);
  }

  get count(): number {
    return this.#numbers.next - this.#numbers.first;
  }

  add(settled: SettledReceipt, key: string): void {
    const page = pageOf(this.#numbers.next++);
    this.#addToIndex(page, settled);
    this.#lastPageKeys.push(key);
    this.#lastPage.push(settled);
    this.#isLastPageDirty = true;
    if (this.#lastPage.length < receiptsPerPage) return;
    this.save();
    this.#lastPage = [];
    this.#lastPageKeys = [];
  }

  /** The key that was written, which access control needs. Null if the receipt is unknown, or version 0.2 settled it. */
  keyOf(dot: Dot): string | null {
    const found = this.#searchDot(dot);
    if (found === null) return null;
    const keys = found.page === pageOf(this.#numbers.next) ? this.#lastPageKeys : this.#readKeys(found.page);
    return keys[found.position] ?? null;
  }

  find(dot: Dot): ReceiptRecord | null {
    return this.#searchDot(dot)?.settled.receipt ?? null;
  }

  /** The receipt of the copy of a retried write that was promoted first, or null if it is no longer retained. */
  findByWriteId({ client, sequence }: ClientWriteId): SettledReceipt | null {
    const found = this.#search(
      ({ clients }) => isWithin(clients.get(client), sequence),
      ({ write }) => write !== null && write.sequence === sequence && write.client === client,
    );
    return found?.settled ?? null;
  }

  /** True if at least `countMax` receipts would remain after the oldest page is dropped. */
  canTrim(countMax: number): boolean {
    return this.count >= countMax + receiptsPerPage;
  }

  /**
   * Drops the oldest pages while at least `countMax` receipts remain, and yields the dropped receipts. It stops once it
   * has dropped `limit`.
   */
  *trim(countMax: number, limit: number): Generator<SettledReceipt, void, undefined> {
    for (let left = limit; left > 0 && this.canTrim(countMax); left -= receiptsPerPage) {
      const page = pageOf(this.#numbers.first);
      yield* this.#read(page);
      this.#index.delete(page);
      this.#store.deferDelete(this.#keys.receipts(page));
      this.#store.deferDelete(this.#keys.receiptKeys(page));
      this.#numbers.first += receiptsPerPage;
    }
  }

  /** Stages the changed page in the store. Call it before the deferred writes enter a batch. */
  save(): void {
    if (!this.#isLastPageDirty) return;
    this.#isLastPageDirty = false;
    const page = pageOf(this.#numbers.next - 1);
    this.#store.defer(this.#keys.receipts(page), encodeReceipts(this.#lastPage));
    this.#store.defer(
      this.#keys.receiptKeys(page),
      encoded(keysLayout, this.#lastPageKeys, 32 * this.#lastPageKeys.length),
    );
  }

  #addToIndex(page: number, { dot, write }: SettledReceipt): void {
    let index = this.#index.get(page);
    if (index === undefined) this.#index.set(page, (index = { replicas: new Map(), clients: new Map() }));
    extendRange(index.replicas, dot.replica, dot.sequence);
    if (write !== null) extendRange(index.clients, write.client, write.sequence);
  }

  #searchDot({ replica, sequence }: Dot): Found | null {
    return this.#search(
      ({ replicas }) => isWithin(replicas.get(replica), sequence),
      ({ dot }) => dot.sequence === sequence && dot.replica === replica,
    );
  }

  /** Searches the pages, newest first. */
  #search(mayContain: (index: PageIndex) => boolean, matches: (entry: SettledReceipt) => boolean): Found | null {
    const lastPage = pageOf(this.#numbers.next);
    for (let page = lastPage; page >= pageOf(this.#numbers.first); page--) {
      const index = this.#index.get(page);
      if (index === undefined || !mayContain(index)) continue;
      const receipts = page === lastPage ? this.#lastPage : this.#read(page);
      const position = receipts.findIndex(matches);
      if (position >= 0) return { settled: receipts[position] as SettledReceipt, page, position };
    }
    return null;
  }

  #read(page: number): SettledReceipt[] {
    const record = this.#store.get(this.#keys.receipts(page));
    return record === undefined ? [] : decodeReceipts(record);
  }

  #readKeys(page: number): readonly (string | null)[] {
    return decoded(keysLayout, this.#store.get(this.#keys.receiptKeys(page))) ?? [];
  }
}

/**
 * Encodes a page. Each replica and client ID is written in full at its first occurrence, and as an index afterwards.
 */
export function encodeReceipts(receipts: readonly SettledReceipt[]): Uint8Array {
  assert(receipts.length <= receiptsPerPage, 'a page has room for all', { count: receipts.length });
  const writer = new ByteWriter(48 * receipts.length + 256);
  const replicas: Map<ReplicaId, number> = new Map();
  const clients: Map<ClientId, number> = new Map();
  for (const { dot, receipt, write } of receipts) {
    const replica = replicas.get(dot.replica);
    writer.varint(replica ?? replicas.size);
    if (replica === undefined) {
      replicas.set(dot.replica, replicas.size);
      writer.u48(dot.replica);
    }
    writer.varint(dot.sequence).u8(states.indexOf(receipt.state));
    stampOrNone.write(writer, receipt.stamp);
    reasonOrNone.write(writer, receipt.reason);
    writer.bool(write !== null);
    if (write === null) continue;
    const client = clients.get(write.client);
    writer.varint(client ?? clients.size);
    if (client === undefined) {
      clients.set(write.client, clients.size);
      writer.text(write.client);
    }
    writer.varint(write.sequence);
  }
  return writer.finish();
}

export function decodeReceipts(bytes: Uint8Array): SettledReceipt[] {
  const reader = new ByteReader(bytes);
  const replicas: ReplicaId[] = [];
  const clients: ClientId[] = [];
  const receipts: SettledReceipt[] = [];
  while (reader.remaining > 0) {
    const replica = readInterned(reader, replicas, () => replicaId(reader.u48()));
    const dot = { replica, sequence: reader.varint() };
    const state = states[reader.u8()];
    if (state === undefined) throw new DecodeError('unknown state of a receipt');
    const receipt = { state, stamp: stampOrNone.read(reader), reason: reasonOrNone.read(reader) };
    const write = reader.bool()
      ? { client: readInterned(reader, clients, () => client.read(reader)), sequence: reader.varint() }
      : null;
    receipts.push({ dot, receipt, write });
  }
  return receipts;
}

function readInterned<T>(reader: ByteReader, known: T[], read: () => T): T {
  const number = reader.varint();
  if (number > known.length) throw new DecodeError(`number ${number} of ${known.length} names`);
  if (number === known.length) known.push(read());
  return known[number] as T;
}

function pageOf(number: number): number {
  return Math.floor(number / receiptsPerPage);
}

function extendRange<K>(ranges: Map<K, Range>, name: K, sequence: number): void {
  const range = ranges.get(name);
  if (range === undefined) ranges.set(name, { from: sequence, to: sequence });
  else if (sequence > range.to) range.to = sequence;
  else if (sequence < range.from) range.from = sequence;
}

function isWithin(range: Range | undefined, sequence: number): boolean {
  return range !== undefined && sequence >= range.from && sequence <= range.to;
}
