import { describe, expect, it } from 'vitest';
import { drawPlan } from './options.ts';
import { faultKinds, operationKinds, type Plan } from './plan.ts';
import { shrinkPlan, type ShrinkOptions } from './shrink.ts';

/** Returns options whose runs report a violation for the plans that `isBroken` selects. */
function failingIf(isBroken: (plan: Plan) => boolean): ShrinkOptions {
  return {
    isOver: () => false,
    run: async (plan) => ({
      violations: isBroken(plan) ? [{ invariant: 'I4', message: `lost with ${plan.nodeCount} nodes` }] : [],
    }),
  };
}

const large: Plan = {
  ...drawPlan(1, ['keys']),
  nodeCount: 7,
  others: [{ nodeCount: 3, spareCount: 0, clientCount: 2 }],
  faults: new Set(faultKinds),
  operations: operationKinds,
  limits: { logKeepEntries: 4, batchCommandsMax: 1 },
};

describe('shrinking a failing plan', () => {
  it('removes everything that the violation does not need', async () => {
    const options = failingIf(
      ({ faults, nodeCount, callsMax, operations, limits }) =>
        faults.has('crash') &&
        nodeCount >= 3 &&
        callsMax >= 17 &&
        operations.includes('swap') &&
        limits.logKeepEntries === 4,
    );
    const found = await shrinkPlan(large, options);
    expect(found).toMatchObject({ invariant: 'I4', message: 'lost with 3 nodes' });
    expect(found?.plan).toEqual(
      expect.objectContaining({
        faults: new Set(['crash']),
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
      }),
    );
  });

  it('removes the options that the violation does not need', async () => {
    const plan = drawPlan(1, ['keys', 'bank', 'splits', 'history', 'evictions']);
    const found = await shrinkPlan(
      plan,
      failingIf(({ splits, accounts = 0 }) => splits !== undefined && accounts > 0),
    );
    expect(found?.plan.options).toEqual(['splits', 'bank']);
  });

  it('preserves the invariant that was originally violated', async () => {
    const found = await shrinkPlan(large, {
      isOver: () => false,
      run: async ({ nodeCount }) => ({ violations: [{ invariant: nodeCount < 3 ? 'I9' : 'I4', message: '' }] }),
    });
    expect(found).toMatchObject({ invariant: 'I4', plan: { nodeCount: 3 } });
  });

  it('stops at its time limit, and returns the smallest plan so far', async () => {
    const seen: Plan[] = [];
    const found = await shrinkPlan(large, {
      ...failingIf((plan) => seen.push(plan) > 0),
      isOver: () => seen.length >= 3,
    });
    expect(seen).toHaveLength(3);
    expect(found?.plan).toEqual(seen[2]);
  });

  it('returns null for a plan without a violation', async () => {
    expect(
      await shrinkPlan(
        large,
        failingIf(() => false),
      ),
    ).toBeNull();
  });
});
