import type { Violation } from './facts.ts';

/** A Raft log entry on one node. Entries are compared by the hash of their bytes. */
export interface LoggedEntry {
  readonly partition: number;
  readonly index: number;
  readonly hash: number;
  readonly node: string;
}

/**
 * Checks I2: logs that agree on an index and term agree up to that index, and a committed entry is never lost or
 * replaced. The caller reports every entry that a node writes, and the result of every entry that a node applies.
 */
export class LogChecker {
  readonly #entries: Map<string, { readonly hash: number; readonly node: string }> = new Map();
  readonly #applied: Map<string, { readonly hash: number; readonly node: string }> = new Map();

  /** Checks log matching: entries with the same index and term are identical on all nodes. */
  entry(entry: LoggedEntry & { readonly term: number }): Violation | null {
    const name = `${entry.partition}/${entry.index}/${entry.term}`;
    const other = known(this.#entries, name, entry);
    if (other === null || other.hash === entry.hash) return null;
    return {
      invariant: 'I2',
      message: `${entry.node} and ${other.node} have different entries at partition/index/term ${name}`,
    };
  }

  /**
   * Forgets all entries after a sole-survivor recovery. The survivor removes membership changes from its log, and the
   * other nodes' logs are lost with their disks.
   */
  standsAlone(): void {
    this.#entries.clear();
  }

  /**
   * Checks state machine safety: all nodes apply the same entry at an index. Returns `first` if no node had applied
   * that index before.
   */
  applied(entry: LoggedEntry): 'first' | 'known' | Violation {
    const name = `${entry.partition}/${entry.index}`;
    const other = known(this.#applied, name, entry);
    if (other === null) return 'first';
    if (other.hash === entry.hash) return 'known';
    return { invariant: 'I2', message: `${entry.node} and ${other.node} applied different changes at ${name}` };
  }
}

function known(
  map: Map<string, { readonly hash: number; readonly node: string }>,
  name: string,
  { hash, node }: LoggedEntry,
): { readonly hash: number; readonly node: string } | null {
  const other = map.get(name);
  if (other === undefined) map.set(name, { hash, node });
  return other ?? null;
}
