import { judgeHistory } from '../check-history.ts';
import type { History } from '../history/events.ts';
import type { Limits } from '../limits.ts';
import type { Violation } from './facts.ts';

/**
 * Checks I3: the consistent operations of a region are linearizable. A promoted write counts as a write that ends at
 * its promotion. Returns `unknown` if the search reached a limit before it could find or rule out a violation.
 */
export function checkLinearizable(history: History, limits: Limits = {}): readonly Violation[] | 'unknown' {
  const result = judgeHistory(history, limits);
  switch (result.verdict) {
    case 'linearizable':
      return [];
    case 'unknown':
      return 'unknown';
    case 'violated': {
      const { explanation, text } = result.counterexample;
      const where = result.region === undefined ? '' : ` in ${result.region}`;
      return [{ invariant: 'I3', key: result.key, message: `not linearizable${where}: ${explanation}\n${text}` }];
    }
  }
}
