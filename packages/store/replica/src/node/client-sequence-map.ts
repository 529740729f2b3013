import { NumberTable, type ClientId } from '@skerry/base';

interface Id {
  readonly client: ClientId;
  readonly sequence: number;
}

/** A map keyed by client and sequence number. It uses two lookups, to avoid allocating a combined key. */
export class ClientSequenceMap<T extends object | number | true> {
  readonly #clients: Map<ClientId, NumberTable<T>> = new Map();
  /** The empty table of the last removed client, which the next client reuses with its capacity. */
  #spare: NumberTable<T> | null = null;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get({ client, sequence }: Id): T | undefined {
    return this.#clients.get(client)?.get(sequence);
  }

  set({ client, sequence }: Id, value: T): void {
    let sequences = this.#clients.get(client);
    if (sequences === undefined) {
      this.#clients.set(client, (sequences = this.#spare ?? new NumberTable()));
      this.#spare = null;
    }
    if (!sequences.has(sequence)) this.#size++;
    sequences.set(sequence, value);
  }

  delete({ client, sequence }: Id): void {
    const sequences = this.#clients.get(client);
    if (sequences === undefined || !sequences.delete(sequence)) return;
    this.#size--;
    if (sequences.size > 0) return;
    this.#clients.delete(client);
    this.#spare = sequences;
  }

  clear(): void {
    this.#clients.clear();
    this.#size = 0;
  }

  /** Yields the values client by client, in order of sequence number. */
  *values(): Generator<T, void, undefined> {
    for (const sequences of this.#clients.values()) {
      for (const [, value] of sequences.entries().sort(([a], [b]) => a - b)) yield value;
    }
  }
}
