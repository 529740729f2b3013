import { programAccesses, type KeyState, type ProgramAnswer, type ProgramOperation } from '@skerry/protocol';
import { intervalRefusal } from './intervals.ts';
import type { Rights } from '../callers/rights.ts';

/**
 * Why the caller may not run the program (a multi-step etcd or Consul transaction), or null. The rules must cover every
 * branch, since the one that runs reveals state.
 */
export function programRefusal({ steps }: ProgramOperation, rights: Rights): string | null {
  const missing = programAccesses(steps).find(({ action, interval }) => !rights.covers(action, interval));
  return missing === undefined ? null : intervalRefusal(missing.action, missing.interval);
}

/**
 * Removes the entries that the caller may not see. A ticket or a reused write ID can return the result of another
 * caller's program.
 */
export function visiblePartOf(answer: ProgramAnswer, rights: Rights): ProgramAnswer {
  if (rights.may('read', '')) return answer;
  const visible = (entry: KeyState): KeyState[] => {
    if (rights.may('read', entry.key)) return [entry];
    return rights.may('write', entry.key) ? [{ ...entry, value: null }] : [];
  };
  return {
    ...answer,
    results: answer.results.map((result) =>
      result.kind === 'entries' ? { ...result, entries: result.entries.flatMap(visible) } : result,
    ),
    failures: answer.failures.map(({ found, ...failure }) => ({
      ...failure,
      found: found && (visible(found)[0] ?? null),
    })),
  };
}
