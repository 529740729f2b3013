import { assertPresent, crc32, equalBytes } from '@skerry/base';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { count, decoded, encoded } from '../encoding/record.ts';

/** A smaller value takes less space than the records that would share it. */
const sharedBytesMin = 256;

/**
 * The values that stored results contain, each stored once (`Iv/NAME`) with its number of references (`Ir/NAME`). The kind is `I` for the
 * results of idempotency keys, and `G` for those of global writes.
 */
export class SharedValues {
  readonly #store: StagedStore;
  readonly #valuePrefix: string;
  readonly #countPrefix: string;
  readonly #onResized: (addedBytes: number) => void;

  constructor(
    { keys, store }: { keys: StateKeys; store: StagedStore },
    kind: 'I' | 'G',
    onResized: (addedBytes: number) => void,
  ) {
    this.#store = store;
    this.#valuePrefix = keys.range(`${kind}v`).from;
    this.#countPrefix = keys.range(`${kind}r`).from;
    this.#onResized = onResized;
  }

  /**
   * Adds a reference and returns the value's name. Returns null if the value is small or its name collides with a
   * different value's. The caller then stores it inline.
   */
  retain(value: Uint8Array | null): string | null {
    if (value === null || value.length < sharedBytesMin) return null;
    const name = `${value.length}-${crc32(value)}`;
    const stored = this.#store.get(this.#valuePrefix + name);
    if (stored === undefined) {
      this.#store.defer(this.#valuePrefix + name, value.slice());
      this.#onResized(value.length);
    } else if (!equalBytes(stored, value)) return null;
    this.#store.defer(this.#countPrefix + name, encoded(count, this.#referenceCount(name) + 1));
    return name;
  }

  read(name: string): Uint8Array {
    return assertPresent(this.#store.get(this.#valuePrefix + name), `the shared value ${name} is stored`).slice();
  }

  release(name: string): void {
    const remaining = this.#referenceCount(name) - 1;
    if (remaining > 0) return this.#store.defer(this.#countPrefix + name, encoded(count, remaining));
    this.#store.deferDelete(this.#countPrefix + name);
    this.#store.deferDelete(this.#valuePrefix + name);
    // The name begins with the value's length.
    this.#onResized(-Number.parseInt(name, 10));
  }

  #referenceCount(name: string): number {
    return decoded(count, this.#store.get(this.#countPrefix + name)) ?? 0;
  }
}
