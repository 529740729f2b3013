import { crc32, mixHash } from '@skerry/base';
import type { StorageSource } from '../ports/storage.ts';
import { stateKindLength } from './keys.ts';

/** Below this size, the call of a native CRC-32 costs more than it saves. */
const nativeBytesMin = 128;

/**
 * The kinds of records whose writes are not a function of the log (see `keys.ts`). All other kinds are hashed, so a new
 * kind must either be written in the same way by every replica, or be listed here.
 *
 * - `c`, `t`: retry records and receipts are cached, and written or deleted depending on when the node last saved.
 * - `f`: the feed begins where the node's own log does.
 */
const unhashedKinds = 'ctf';
const isUnhashed: readonly boolean[] = Array.from({ length: 128 }, (_, code) =>
  unhashedKinds.includes(String.fromCharCode(code)),
);

/** True if the storage key belongs to a kind of state record that replicas compare. */
export function isHashedRecord(key: string): boolean {
  return isUnhashed[key.charCodeAt(stateKindLength - 1)] !== true;
}

/** Hashes the records that one log entry writes. The result does not depend on the order of the writes. */
export class WriteHash {
  /** CRC-32, by the fastest way for the size. */
  readonly checksum: (bytes: Uint8Array) => number;
  #isOpen = false;
  #sum = 0;

  constructor({ crc32: native = crc32 }: Pick<StorageSource, 'crc32'>) {
    this.checksum = (bytes) => (bytes.length < nativeBytesMin ? crc32(bytes) : native(bytes)) | 0;
  }

  begin(): void {
    this.#isOpen = true;
    this.#sum = 0;
  }

  /** Returns the hash of the writes since {@link begin}. */
  end(): number {
    this.#isOpen = false;
    return this.#sum;
  }

  /** Adds a write of the applied state. `value` is null for a delete. */
  addRecord(key: string, value: Uint8Array | null): void {
    if (this.#isOpen && isHashedRecord(key)) this.add(this.hashOf(key, value));
  }

  /** The hash begins at the kind of record, because replicas keep their states under different generations. */
  hashOf(key: string, value: Uint8Array | null): number {
    let hash = value === null ? 1 : this.checksum(value);
    for (let at = stateKindLength - 1; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x0100_0193);
    return hash;
  }

  /** Adds the hash of a change that has not been encoded. */
  add(hash: number): void {
    this.#sum = (this.#sum + mixHash(hash, 0)) | 0;
  }
}
