import { describe, expect, it } from 'vitest';
import type { PlanJson, StoredPlan } from '../support/stored-plans.ts';
import { plan } from './lib/bug.ts';
import { unneededPlans, withPlan } from './lib/entries.ts';
import { optionsOfName, planNameOf } from './lib/plan-names.ts';
import { PlanSearch, type Scope } from './lib/plan-search.ts';
import type { Simulate, Simulation } from './lib/simulation.ts';

type Script = (plan: PlanJson) => Partial<Simulation>;

const scope: Scope = { options: ['bank'], tier: 'ci', previous: null };
const violated = { violations: [{ invariant: 'I3', message: 'not linearizable' }] };

function storedPlan(seed: number, rest: Partial<StoredPlan> = {}): StoredPlan {
  return { tier: 'ci', name: `bank-${seed}`, reaches: [], plan: { seed, options: ['bank'] }, ...rest };
}

function simulating(script: Script): Simulate {
  return async (source) => {
    const json = 'plan' in source ? source.plan : source;
    return { plan: json, violations: [], unknown: [], sometimes: {}, ...script(json) };
  };
}

/** The search has time for ten runs, and its fresh seeds count from 1. */
function searchIn(
  initial: readonly StoredPlan[],
  script: Script = () => ({}),
): { search: PlanSearch; plans: Map<string, StoredPlan>; lines: string[] } {
  const plans = new Map(initial.map((stored) => [stored.name, stored]));
  const lines: string[] = [];
  let [nowMs, seed] = [0, 0];
  const search = new PlanSearch({
    store: {
      list: (tiers) => [...plans.values()].filter(({ tier }) => tiers?.includes(tier)),
      save: (stored) => void plans.set(stored.name, stored),
    },
    simulate: simulating(script),
    timeMs: 10,
    nowMs: () => nowMs++,
    freshSeed: () => ++seed,
    print: (line) => lines.push(line),
  });
  return { search, plans, lines };
}

describe('the search for a plan that catches a mutation', () => {
  const always = simulating(() => violated);

  it('prefers a plan with the same options that CI already runs', async () => {
    const others = [storedPlan(70, { tier: 'soak' }), storedPlan(80, { plan: { seed: 80, options: ['load'] } })];
    const { search, plans } = searchIn([...others, storedPlan(90)]);
    expect(await search.catch(always, scope)).toMatchObject({ name: 'bank-90', by: 'I3' });
    expect(plans.size).toBe(3);
  });

  it('reports and skips runs that fail or are undecided without the mutation', async () => {
    const { search, plans, lines } = searchIn([], ({ seed }) => [violated, { unknown: ['I3'] }][seed - 1] ?? {});
    await search.catch(always, scope);
    expect([...plans.values()]).toEqual([storedPlan(3)]);
    expect(lines).toEqual([1, 2].map((seed) => expect.stringContaining(`npm run sim -- --seed ${seed} --bank`)));
  });

  it('tries the shape of the previous plan with other seeds', async () => {
    const shape = { seed: 90, options: ['bank'], nodeCount: 7 };
    const previous = storedPlan(90, { plan: shape });
    const { search, plans } = searchIn([previous]);
    const rare = simulating((json) => ('nodeCount' in json && json.seed !== 90 ? violated : {}));
    await search.catch(rare, { ...scope, previous });
    expect(plans.get('bank-1')?.plan).toEqual({ seed: 1, options: ['bank'], nodeCount: 7 });
  });

  it('takes no TypeError for a catch, and ends at its time limit', async () => {
    const { search, plans } = searchIn([]);
    const broken = simulating(() => ({ violations: [{ invariant: 'crash', message: 'TypeError: no function' }] }));
    expect([await search.catch(broken, scope), plans.size]).toEqual([null, 0]);
  });
});

describe('the search for plans that reach events', () => {
  const script: Script = ({ seed }) => ({
    sometimes: { even: 1 - (seed % 2), four: Number(seed === 4), five: Number(seed === 5), never: 0 },
  });
  const reachesIn = (plans: Map<string, StoredPlan>): object =>
    Object.fromEntries([...plans].map(([name, { reaches }]) => [name, reaches]));

  it('covers the events with few plans, and returns the rest', async () => {
    const { search, plans } = searchIn([], script);
    expect(await search.reach(['even', 'four', 'five', 'never'], scope)).toEqual(['never']);
    expect(reachesIn(plans)).toEqual({ 'bank-4': ['even', 'four'], 'bank-5': ['five'] });
  });

  it('takes an event from a plan only if another plan reaches it', async () => {
    const previous = storedPlan(90, { reaches: ['even', 'five', 'never'] });
    const { search, plans } = searchIn([previous], script);
    expect(await search.repair(previous)).toEqual(['never']);
    expect(reachesIn(plans)).toEqual({ 'bank-90': ['even', 'never'], 'bank-5': ['five'] });
  });

  it('rejects a misspelled event', async () => {
    await expect(searchIn([], script).search.reach(['for'], scope)).rejects.toThrow('"for" is not an event');
  });
});

it("an update changes only the mutation's own entry", () => {
  const source = "name: 'a', caughtBy: test('t'), name: 'b', caughtBy: plan('x'), name: 'c', caughtBy: plan('x')";
  expect(withPlan(source, 'b', 'y')).toBe(source.replace("'x'", "'y'"));
  expect(withPlan(source, 'a', 'y')).toBeNull();
});

it('a plan is needed for its events, its note or a mutation', () => {
  const plans = [storedPlan(1, { reaches: ['even'] }), storedPlan(2, { note: 'I3' }), storedPlan(3), storedPlan(4)];
  expect(unneededPlans(plans, [{ name: 'a', what: '', edits: [], caughtBy: plan('bank-3') }])).toEqual([storedPlan(4)]);
});

it('the name of a plan holds its options', () => {
  const options = ['slow-links', 'bank'];
  expect(optionsOfName(planNameOf({ seed: 17, options }))).toEqual(options);
});
