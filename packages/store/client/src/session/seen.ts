import { compareText } from '@skerry/base';

interface Seen {
  version: string;
  /** True if a quorum had this version. Otherwise, a node that reports "no such key" may not have received it yet. */
  committed: boolean;
}

/**
 * The newest version of each key that this client has read or written, which keeps local reads monotonic (I13). It is a
 * cache with two generations. When the younger one is full, the keys that are only in the older one are forgotten.
 */
export class SeenVersions {
  /** The maximum size of one generation, and so the minimum number of recent keys that are remembered. */
  readonly #countMax: number;
  #younger: Map<string, Seen> = new Map();
  #older: Map<string, Seen> = new Map();

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /**
   * Records the version of `key` in a response. A `committed` response comes from the region's quorum, so it replaces
   * older information, even if it reports a deletion.
   */
  note(key: string, version: string | null, committed: boolean): void {
    const young = this.#younger.get(key);
    const known = young ?? this.#older.get(key);
    if (version === null) {
      if (!committed || known?.committed !== true) return;
      this.#younger.delete(key);
      this.#older.delete(key);
      return;
    }
    if (known === undefined) {
      this.#remember(key, { version, committed });
      return;
    }
    // Most reads return the known version, and need no allocation.
    if (known.version === version) {
      known.committed ||= committed;
    } else if (compareText(known.version, version) < 0) {
      known.version = version;
      known.committed = committed;
    }
    if (young === undefined) this.#remember(key, known);
  }

  /** True if `version` is older than a version of the key that this client has already seen. */
  isBehind(key: string, version: string | null): boolean {
    const known = this.#younger.get(key) ?? this.#older.get(key);
    if (known === undefined || known.version === version) return false;
    return version === null || compareText(version, known.version) < 0;
  }

  #remember(key: string, seen: Seen): void {
    if (this.#younger.size >= this.#countMax) {
      this.#older = this.#younger;
      this.#younger = new Map();
    }
    this.#younger.set(key, seen);
  }
}
