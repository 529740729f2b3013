import type { Violation } from './facts.ts';

/** Evidence that a node acted as leader: it sent a message that only the leader of that term may send. */
export interface LeaderClaim {
  readonly partition: number;
  readonly term: number;
  readonly node: string;
}

/** Checks I1: each term of a partition has at most one leader. The caller must report every claim immediately. */
export class LeaderChecker {
  readonly #leaders: Map<string, string> = new Map();

  /** Records a claim. Returns `first` if the term had no known leader. */
  claims({ partition, term, node }: LeaderClaim): 'first' | 'known' | Violation {
    const name = `${partition}/${term}`;
    const leader = this.#leaders.get(name);
    if (leader === node) return 'known';
    if (leader !== undefined)
      return { invariant: 'I1', message: `${leader} and ${node} both lead partition ${partition} in term ${term}` };
    this.#leaders.set(name, node);
    return 'first';
  }
}
