import { keyStateBytes, programLimits, type KeyState } from '@skerry/api';
import { utf8Length } from '@skerry/base';

/** Ends the evaluation of a program. Nothing has been written at that point. */
export class BudgetExceeded extends Error {
  override readonly name = 'BudgetExceeded';
}

const { scannedKeysMax, deletedKeysMax, deletedKeyBytesMax } = programLimits;

/**
 * Counts the work and the result size of one program (an etcd or Consul transaction). For a program in the log, the
 * counts depend only on replicated state, so all replicas stop at the same step.
 */
export class Budget {
  /** The program only reads, and runs on one node. */
  readonly isLocal: boolean;
  readonly #resultBytesMax: number;
  #resultBytes = 0;
  #scannedKeys = 0;
  #deletedKeys = 0;
  #deletedKeyBytes = 0;

  constructor(resultBytesMax: number, { isLocal = false }: { readonly isLocal?: boolean } = {}) {
    this.isLocal = isLocal;
    this.#resultBytesMax = resultBytesMax;
  }

  chargeScan(keys = 1): void {
    this.#scannedKeys += keys;
    if (this.#scannedKeys > scannedKeysMax)
      throw new BudgetExceeded(
        `the transaction reads more than ${scannedKeysMax} keys or past values; use smaller ranges, or read outside the transaction`,
      );
  }

  /** Charges for keys that this node has counted with its index. Another replica may have to scan them. */
  chargeSkipped(keys: number): void {
    if (!this.isLocal) this.chargeScan(keys);
  }

  chargeDelete(key: string): void {
    this.#deletedKeyBytes += utf8Length(key);
    if (++this.#deletedKeys > deletedKeysMax)
      throw new BudgetExceeded(`the request deletes more than ${deletedKeysMax} keys at once; delete smaller ranges`);
    if (this.#deletedKeyBytes > deletedKeyBytesMax)
      throw new BudgetExceeded(
        `the names of the deleted keys have more than ${deletedKeyBytesMax} bytes; delete smaller ranges`,
      );
  }

  chargeResult(entry: KeyState): KeyState {
    this.#resultBytes += keyStateBytes(entry);
    this.requireRoom(0);
    return entry;
  }

  /** Fails unless the result can take this many more bytes. */
  requireRoom(bytes: number): void {
    if (this.#resultBytes + bytes > this.#resultBytesMax)
      throw new BudgetExceeded(
        `the response would have more than ${this.#resultBytesMax} bytes; ask for fewer keys, or for no values`,
      );
  }
}
