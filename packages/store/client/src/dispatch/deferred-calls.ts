import type { ControlOperation, Operation } from '@skerry/protocol';

export interface WithOperation {
  readonly request: { readonly operation: Operation | ControlOperation };
}

/**
 * The calls of one queue that are set aside while too many calls wait for other regions, so that an outage elsewhere
 * does not block the rest of the queue. A later call on one of their keys is deferred too, which keeps each key's calls
 * in order.
 */
export class DeferredCalls<Entry extends WithOperation> {
  /** Oldest first. */
  readonly entries: Set<Entry> = new Set();
  /** How many of the entries name each key. */
  readonly #counts: Map<string, number> = new Map();

  sharesKeyWith(entry: Entry): boolean {
    return this.entries.size > 0 && keysOf(entry).some((key) => this.#counts.has(key));
  }

  add(entry: Entry): void {
    this.entries.add(entry);
    for (const key of keysOf(entry)) this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
  }

  delete(entry: Entry): void {
    if (this.entries.size === 0 || !this.entries.delete(entry)) return;
    for (const key of keysOf(entry)) {
      const count = (this.#counts.get(key) ?? 0) - 1;
      if (count > 0) this.#counts.set(key, count);
      else this.#counts.delete(key);
    }
  }
}

function keysOf({ request: { operation } }: WithOperation): readonly string[] {
  if (operation.kind !== 'txn') return 'key' in operation && operation.key != null ? [operation.key] : [];
  return [...operation.compares, ...operation.then, ...operation.otherwise].map(({ key }) => key);
}
