import { compareText } from '@skerry/base';
import { stateKindLength } from './keys.ts';

/**
 * Remembers where the first record of each *queue* is: a range of the state whose records are removed from its start, such
 * as an index by expiry time. A scan from the start would pass over every deletion that is not durable yet, so removing n
 * records in steps would take quadratic time. The heads affect no result.
 */
export class QueueHeads {
  /** By kind of record, and then by the start of the queue: no record lies between that start and this key. */
  readonly #heads: Map<string, Map<string, string>> = new Map();

  /** The key at which a scan of the queue that starts at `from` may begin. */
  get(from: string): string {
    return this.#heads.get(from.slice(0, stateKindLength))?.get(from) ?? from;
  }

  set(from: string, head: string): void {
    const kind = from.slice(0, stateKindLength);
    const heads = this.#heads.get(kind);
    if (heads === undefined) this.#heads.set(kind, new Map([[from, head]]));
    else heads.set(from, head);
  }

  /** Call it for every record that is written. */
  onWrite(key: string): void {
    const heads = this.#heads.get(key.slice(0, stateKindLength));
    if (heads === undefined) return;
    for (const [from, head] of heads)
      if (compareText(key, head) < 0 && compareText(key, from) >= 0) heads.set(from, key);
  }
}
