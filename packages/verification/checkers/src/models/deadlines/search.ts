import type { DeadlineCall, DeadlineHistory } from './history.ts';
import type { ModelWrite } from './merge.ts';
import { regionIn, Steps, type ModelState } from './steps.ts';

const statesMax = 200_000;
/** The number of times that one key may be deleted for good with an effect that a caller can see. */
const deletionsMax = 2;

export type Explanation =
  | { readonly verdict: 'explained' | 'unknown' }
  /** No execution of the model gets past the end of `call`. */
  | { readonly verdict: 'violated'; readonly call: DeadlineCall };

/**
 * Searches for an execution of the model that gives every response, except those of local reads. As in a check of
 * linearizability, each call takes effect at one instant between its start and its end. The search also chooses when
 * writes reach other regions, which of two concurrent timestamps is later, and what the clocks show within their bounds.
 */
export function explain(history: DeadlineHistory): Explanation {
  const calls = history.calls
    .filter(({ consistent, action }) => consistent || action.kind !== 'read')
    .sort((a, b) => a.toMs - b.toMs);
  const search = new Search(history, calls);
  const start = { writes: [], regions: history.clocks.map(() => ({ known: [], timeMs: -Infinity, reader: null })) };
  for (let deletions = 0; deletions <= deletionsMax; deletions++)
    if (search.canFinish(start, calls, deletions)) return { verdict: 'explained' };
  return search.isExhausted ? { verdict: 'unknown' } : { verdict: 'violated', call: search.furthest };
}

class Search {
  furthest: DeadlineCall;
  readonly #steps: Steps;
  readonly #numbers: ReadonlyMap<DeadlineCall, number>;
  readonly #visited: Set<string> = new Set();

  constructor(history: DeadlineHistory, calls: readonly DeadlineCall[]) {
    this.#steps = new Steps(history);
    this.#numbers = new Map(calls.map((call, at) => [call, at]));
    this.furthest = calls[0] as DeadlineCall;
  }

  get isExhausted(): boolean {
    return this.#visited.size >= statesMax;
  }

  /** `open` has the calls that have not taken effect, in the order of their ends. */
  canFinish(state: ModelState, open: readonly DeadlineCall[], deletions: number): boolean {
    const [first] = open;
    if (first === undefined || first.outcome === 'unknown') return true;
    if (first.toMs > this.furthest.toMs) this.furthest = first;
    const ready = open.filter(({ fromMs }) => fromMs < first.toMs);
    const without = (call: DeadlineCall): DeadlineCall[] => open.filter((other) => other !== call);
    const name = `${deletions} ${ready.map((call) => this.#numbers.get(call)).join()} ${nameOf(state)}`;
    if (this.isExhausted || this.#visited.has(name)) return false;
    this.#visited.add(name);
    for (const call of ready.filter(({ action }) => action.kind === 'read')) {
      // A read that needs no change of its region rules out nothing, so no other order has to be tried.
      const [next] = this.#steps.serve(state, call);
      if (next !== undefined && isUnchanged(state, next, call)) return this.canFinish(next, without(call), deletions);
    }
    for (const call of ready)
      for (const next of this.#steps.serve(state, call))
        if (this.canFinish(next, without(call), deletions)) return true;
    for (const region of deletions > 0 ? state.regions.keys() : [])
      for (const next of this.#steps.deleteForGood(state, region, first.toMs))
        if (this.canFinish(next, open, deletions - 1)) return true;
    return false;
  }
}

function isUnchanged(state: ModelState, next: ModelState, { region }: DeadlineCall): boolean {
  const [before, after] = [regionIn(state, region), regionIn(next, region)];
  return before.known.length === after.known.length && before.timeMs === after.timeMs;
}

/** Equal states have equal names, in whichever order the regions took their turns. */
function nameOf(state: ModelState): string {
  const writes = state.writes.toSorted((a, b) => a.region - b.region);
  const bits = (some: readonly ModelWrite[] = []): number =>
    some.reduce((sum, write) => sum + 2 ** writes.indexOf(write), 0);
  return [
    ...writes.map(({ region, item, clears, givenMs, rank, saw, found }) => {
      const place = writes.filter((other) => other.rank < rank).length;
      return [region, item, Number(clears), givenMs, place, bits(saw), found?.deadlineMs];
    }),
    ...state.regions.map(({ known, timeMs, reader }) => [bits(known), timeMs, reader?.call.toMs, bits(reader?.known)]),
  ].join(' ');
}
