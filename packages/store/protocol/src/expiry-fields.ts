/* Converts responses for a client that has not announced the feature `expiry`, and would reject its fields. */
import { mapList, type Answer } from '@skerry/api';

/** Returns the response as a client of 0.6 or earlier can read it. An expiry then looks like any other delete. */
export function withoutDeadlines<A extends Answer>(answer: A): A {
  switch (answer.kind) {
    case 'key':
      return answer.expiresAtMs === undefined ? answer : (plainItem(answer) as A);
    case 'watch':
      return answer.events.some(hasExpiryField) ? { ...answer, events: plainItems(answer.events) } : answer;
    case 'txn':
      return answer.results.some(hasExpiryField) ? { ...answer, results: plainItems(answer.results) } : answer;
    case 'list':
    case 'history':
    case 'range':
    case 'conflicts':
      return answer.entries.some(hasExpiryField) ? { ...answer, entries: plainItems(answer.entries) } : answer;
    case 'status': {
      const { timeMs: _, acceptsDeadlines: __, ...status } = answer.status;
      return { ...answer, status };
    }
    default:
      return answer;
  }
}

interface Item {
  readonly expiresAtMs?: number;
  readonly loserExpiresAtMs?: number;
  readonly expired?: true;
  readonly current?: Item;
  readonly leased?: true;
}

function hasExpiryField({ expiresAtMs, loserExpiresAtMs, expired, current }: Item): boolean {
  return (expiresAtMs ?? loserExpiresAtMs ?? expired ?? current?.expiresAtMs) !== undefined;
}

/** The copy of a shared list is shared too, so it is encoded once for all older clients, apart from the original. */
function plainItems(items: readonly Item[]): readonly Item[] {
  return mapList(items, 'without deadlines', plainItem);
}

function plainItem({ expiresAtMs, loserExpiresAtMs: _, expired: __, ...known }: Item): Item {
  if (known.current === undefined) return known;
  // An older client would roll back to this value without its deadline. Its prefix rollback skips a leased value.
  return { ...known, current: plainItem(known.current), ...(expiresAtMs !== undefined && { leased: true }) };
}
