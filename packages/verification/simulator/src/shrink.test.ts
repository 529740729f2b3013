import { SeededRandom } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { drawPlan, type Plan } from './plan.ts';
import { planFromJson, planToJson } from './plan-json.ts';
import type { runSeed, RunResult } from './run-seed.ts';
import { parseRegression, replay, shrinkSeed } from './shrink.ts';

/** Returns a fake `runSeed` that reports a violation for the plans that `isBroken` selects. */
function runOf(isBroken: (plan: Plan) => boolean): { run: typeof runSeed; seen: Plan[] } {
  const seen: Plan[] = [];
  const run = async (seed: number, options: Parameters<typeof runSeed>[1] = {}): Promise<RunResult> => {
    const drawn = drawPlan(seed, new SeededRandom(seed));
    const plan = options.adjust?.(drawn) ?? drawn;
    seen.push(plan);
    const violations = isBroken(plan) ? [{ invariant: 'I4', message: `lost with ${plan.nodeCount} nodes\nmore` }] : [];
    return { seed, plan, violations, unknown: [], traceHash: '', operations: 0, simulatedMs: 0, sometimes: {} };
  };
  return { run, seen };
}

const never = { isOver: () => false };

describe('shrinking a failing seed', () => {
  it('removes everything from the plan that the violation does not need', async () => {
    const { run } = runOf(
      ({ faults, nodeCount, callsMax, operations, limits }) =>
        faults.has('crash') &&
        nodeCount >= 3 &&
        callsMax >= 17 &&
        operations.includes('swap') &&
        limits.logKeepEntries === 4,
    );
    let seed = 1;
    while ((await run(seed)).violations.length === 0) seed++;
    const found = await shrinkSeed(seed, { ...never, run });
    expect(found).toMatchObject({
      invariant: 'I4',
      message: 'lost with 3 nodes',
      plan: {
        faults: { set: ['crash'] },
        operations: ['swap'],
        nodeCount: 3,
        callsMax: 17,
        clientCount: 1,
        keyCount: 1,
        partitionCount: 1,
        safetyMs: 50,
        limits: { logKeepEntries: 4 },
        timing: {},
        others: [],
        types: [],
      },
    });
  });

  it('starts from the simulation plan that the option "adjust" returns, not from the plan that the seed generated', async () => {
    const { run } = runOf(({ nodeCount }) => nodeCount > 20);
    expect(await shrinkSeed(1, { ...never, run })).toBeNull();
    const found = await shrinkSeed(1, { ...never, run, adjust: (plan) => ({ ...plan, nodeCount: 22 }) });
    expect(found?.plan).toMatchObject({ nodeCount: 21 });
  });

  it('preserves the invariant that was originally violated', async () => {
    const { run } = runOf(() => true);
    const other: typeof runSeed = async (seed, options) => {
      const result = await run(seed, options);
      return result.plan.nodeCount < 3
        ? { ...result, violations: [{ invariant: 'I9', message: 'something else' }] }
        : result;
    };
    let seed = 1;
    while ((await other(seed)).plan.nodeCount < 3) seed++;
    expect(await shrinkSeed(seed, { ...never, run: other })).toMatchObject({ invariant: 'I4', plan: { nodeCount: 3 } });
  });

  it('stops at its time limit, and returns the smallest plan so far', async () => {
    const { run, seen } = runOf(() => true);
    expect(await shrinkSeed(1, { isOver: () => seen.length >= 3, run })).not.toBeNull();
    expect(seen.length).toBe(3);
  });

  it('returns null for a seed without a violation', async () => {
    expect(await shrinkSeed(1, { ...never, run: runOf(() => false).run })).toBeNull();
  });

  it('returns a regression that can be serialized, parsed and replayed', async () => {
    const { run, seen } = runOf(({ faults }) => faults.size > 1);
    let seed = 1;
    while ((await run(seed)).violations.length === 0) seed++;
    const found = await shrinkSeed(seed, { ...never, run });
    if (found === null) throw new Error('it is broken');
    const again = await replay(parseRegression(JSON.stringify(found)), {}, run);
    expect(again.violations).toHaveLength(1);
    expect(seen.at(-1)?.faults.size).toBe(2);
    expect(planToJson(again.plan)).toEqual(found.plan);
  });

  it('uses the seed to fill in the fields that an older regression file lacks', async () => {
    const drawn = drawPlan(1, new SeededRandom(1));
    const { keyCount: _, ...older } = planToJson({ ...drawn, nodeCount: 7 });
    expect(planFromJson(older, drawn)).toEqual({ ...drawn, nodeCount: 7 });
  });

  it('rejects a file that is not a regression', async () => {
    expect(() => parseRegression('{"seed":1}')).toThrow('not a regression');
  });
});
