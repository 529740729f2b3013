import { pathOf, planTiers, type PlanStore, type PlanTier, type StoredPlan } from '../../support/stored-plans.ts';
import { planNameOf } from './plan-names.ts';
import type { Failure } from './result.ts';
import { OptionsError, problemOf, violationOf, type PlanSource, type Simulate, type Simulation } from './simulation.ts';

export interface SearchOptions {
  readonly store: Pick<PlanStore, 'list' | 'save'>;
  /** Runs a plan without any mutation. */
  readonly simulate: Simulate;
  /** The time after which one search starts no further run. */
  readonly timeMs: number;
  readonly nowMs: () => number;
  readonly freshSeed: () => number;
  readonly print: (line: string) => void;
}

/** Where a search looks. */
export interface Scope {
  /** The options of new plans. A stored plan must have at least these. */
  readonly options: readonly string[];
  /** The tier of new plans. A stored plan may also be in a tier that runs more often. */
  readonly tier: PlanTier;
  /** The plan that used to meet the goal. A rare state is far more likely with its shape than with a new one. */
  readonly previous: StoredPlan | null;
}

interface Candidate {
  readonly source: PlanSource;
  readonly stored: StoredPlan | null;
  /** The arguments of `npm run sim` that repeat the run. */
  readonly rerun: string;
}

interface Reach {
  readonly stored: StoredPlan;
  readonly events: readonly string[];
}

const progressEveryMs = 10_000;

/** Finds and stores plans that catch a mutation, or reach events. */
export class PlanSearch {
  readonly #options: SearchOptions;
  /** The names of the plans that have caught a mutation, the latest last. They pass without it, and often catch the next too. */
  readonly #catchers: string[] = [];

  constructor(options: SearchOptions) {
    this.#options = options;
  }

  /** Returns a stored plan that fails in `mutated` and passes without the mutation, or null at the time limit. */
  async catch(mutated: Simulate, scope: Scope): Promise<(Failure & { readonly name: string }) | null> {
    const { simulate, store, print } = this.#options;
    for (const candidate of this.#candidates(scope)) {
      try {
        const run = await mutated(candidate.source);
        const failure = violationOf(run);
        if (failure === null) continue;
        const stored = storedOf(candidate, run, scope);
        if (!this.#catchers.includes(stored.name) && !this.#passes(candidate, await simulate({ plan: run.plan })))
          continue;
        if (candidate.stored === null) store.save(stored);
        this.#catchers.push(stored.name);
        return { ...failure, name: stored.name };
      } catch (error) {
        if (error instanceof OptionsError) throw error;
        print(`  skipped ${candidate.rerun}: ${(error as Error).message}`);
      }
    }
    return null;
  }

  /**
   * Looks for one plan that reaches all events. At the time limit, it takes a few that reach them together. It records the
   * events in those plans, and returns the events that no run reached.
   */
  async reach(events: readonly string[], scope: Scope): Promise<readonly string[]> {
    const found: Reach[] = [];
    for (const candidate of this.#candidates(scope)) {
      const run = await this.#options.simulate(candidate.source);
      const unknown = events.find((event) => run.sometimes[event] === undefined);
      if (unknown !== undefined) throw new OptionsError(`"${unknown}" is not an event. npm run sim lists the events.`);
      if (!this.#passes(candidate, run)) continue;
      const reached = events.filter((event) => run.sometimes[event] !== 0);
      found.push({ stored: storedOf(candidate, run, scope), events: reached });
      if (reached.length === events.length) break;
    }
    return this.#cover(events, found);
  }

  /** Moves the events that a plan no longer reaches to other plans. Returns the events for which it found none. */
  async repair(previous: StoredPlan): Promise<readonly string[]> {
    const { simulate, store } = this.#options;
    const { sometimes } = await simulate({ plan: previous.plan });
    const lost = previous.reaches.filter((event) => (sometimes[event] ?? 0) === 0);
    if (lost.length === 0) return [];
    const missing = await this.reach(lost, { options: previous.plan.options, tier: previous.tier, previous });
    // The repair of another plan may have added events to this one.
    const { reaches } = store.list([previous.tier]).find(({ name }) => name === previous.name) ?? previous;
    store.save({ ...previous, reaches: reaches.filter((event) => !lost.includes(event) || missing.includes(event)) });
    return missing;
  }

  /** A greedy set cover. Stored plans come first in `found`, so they win ties. */
  #cover(missing: readonly string[], found: readonly Reach[]): readonly string[] {
    const [best] = found
      .map(({ stored, events }) => ({ stored, events: events.filter((event) => missing.includes(event)) }))
      .sort((a, b) => b.events.length - a.events.length);
    if (best === undefined || best.events.length === 0) return missing;
    const { stored, events } = best;
    this.#options.store.save({ ...stored, reaches: [...new Set([...stored.reaches, ...events])] });
    this.#options.print(`${pathOf(stored)} reaches: ${events.join('; ')}`);
    return this.#cover(
      missing.filter((event) => !events.includes(event)),
      found,
    );
  }

  #passes({ rerun }: Candidate, run: Simulation): boolean {
    const problem = problemOf(run);
    if (problem !== null) this.#options.print(`  FAILS WITHOUT A MUTATION: npm run sim -- ${rerun}   # ${problem}`);
    return problem === null;
  }

  /** Stored plans come first, because they add no time to CI. They get at most half of the time. */
  *#candidates(scope: Scope): Generator<Candidate, void, undefined> {
    const { nowMs, timeMs, print } = this.#options;
    const untried = this.#storedIn(scope);
    const startMs = nowMs();
    let reportMs = progressEveryMs;
    for (let count = 0, tookMs = 0; tookMs < timeMs; count++, tookMs = nowMs() - startMs) {
      if (tookMs >= reportMs) {
        print(`  tried ${count} runs in ${Math.round(tookMs / 1_000)} s`);
        reportMs = tookMs + progressEveryMs;
      }
      const stored = tookMs < timeMs / 2 ? untried.shift() : undefined;
      if (stored === undefined) yield this.#fresh(scope.options, count % 2 === 0 ? null : scope.previous);
      else yield { source: { plan: stored.plan }, stored, rerun: `--replay ${pathOf(stored)}` };
    }
  }

  #fresh(options: readonly string[], shape: StoredPlan | null): Candidate {
    const seed = this.#options.freshSeed();
    const flags = options.map((name) => `--${name}`).join(' ');
    if (shape === null) return { source: { seed, options }, stored: null, rerun: `--seed ${seed} ${flags}` };
    const rerun = `--replay ${pathOf(shape)} --seed ${seed}`;
    return { source: { plan: { ...shape.plan, seed } }, stored: null, rerun };
  }

  #storedIn({ options, tier, previous }: Scope): StoredPlan[] {
    const rankOf = ({ name }: StoredPlan): number =>
      name === previous?.name ? this.#catchers.length : this.#catchers.lastIndexOf(name);
    return this.#options.store
      .list(planTiers.slice(0, planTiers.indexOf(tier) + 1))
      .filter((stored) => options.every((name) => stored.plan.options.includes(name)))
      .sort((a, b) => rankOf(b) - rankOf(a) || a.plan.options.length - b.plan.options.length);
  }
}

function storedOf({ stored }: Candidate, { plan }: Simulation, { tier }: Scope): StoredPlan {
  return stored ?? { tier, name: planNameOf(plan), reaches: [], plan };
}
