/**
 * The log indexes at which a partition voted on and committed a cross-partition transaction; null for a step outside
 * the recording.
 */
export interface RecordedTransaction {
  readonly name: string;
  readonly voted: number | null;
  readonly committed: number | null;
}

/** A stored key record; null: the key has none. */
export type RecordedKey = readonly [key: string, record: Uint8Array | null];

/**
 * A short-lived, in-memory record of the changes that one replica applies. A backup uses it to roll a storage view
 * forward to a point at which no cross-partition transaction is partly applied.
 */
export class BackupRecording {
  readonly #recordOf: (key: string) => Uint8Array | null;
  readonly #entries: { readonly index: number; readonly keys: readonly RecordedKey[] }[] = [];
  readonly #transactions = new Map<string, RecordedTransaction & { readonly keys: readonly RecordedKey[] }>();

  constructor(recordOf: (key: string) => Uint8Array | null) {
    this.#recordOf = recordOf;
  }

  get transactions(): RecordedTransaction[] {
    return Array.from(this.#transactions.values(), ({ name, voted, committed }) => ({ name, voted, committed }));
  }

  recordVote(name: string, index: number): void {
    if (!this.#transactions.has(name)) this.#transactions.set(name, { name, voted: index, committed: null, keys: [] });
  }

  /** Call it before the next command, which may write the same keys in the same log entry. */
  recordCommit(name: string, index: number, keys: readonly string[]): void {
    const voted = this.#transactions.get(name)?.voted ?? null;
    this.#transactions.set(name, { name, voted, committed: index, keys: this.#read(keys) });
  }

  recordChanges(index: number, keys: readonly string[]): void {
    this.#entries.push({ index, keys: this.#read(keys) });
  }

  /**
   * The latest records of the keys that changed in the entries with `after` < index <= `upTo`, and then in the
   * transactions `completed`.
   */
  changes({ after, upTo, completed }: { after: number; upTo: number; completed: readonly string[] }): RecordedKey[] {
    const entries = this.#entries.filter(({ index }) => after < index && index <= upTo);
    const transactions = completed.flatMap((name) => this.#transactions.get(name) ?? []);
    return [...new Map([...entries, ...transactions].flatMap(({ keys }) => keys))];
  }

  #read(keys: readonly string[]): RecordedKey[] {
    return keys.map((key) => [key, this.#recordOf(key)]);
  }
}
