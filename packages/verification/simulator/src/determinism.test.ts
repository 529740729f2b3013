import { describe, expect, it } from 'vitest';
import { withUsers } from './draw-users.ts';
import type { Plan } from './plan.ts';
import { runSeed } from './run-seed.ts';

const shortened = (plan: Plan): Plan => ({ ...plan, safetyMs: 3_000 });

describe('running a seed twice gives the same trace', () => {
  it('with several regions', async () => {
    const trace = async (): Promise<{ traceHash: string; lines: string[] }> => {
      const lines: string[] = [];
      const { traceHash, plan } = await runSeed(4_177, { adjust: shortened, sink: (line) => lines.push(line) });
      expect(plan.others.length).toBeGreaterThan(0);
      return { traceHash, lines };
    };
    const first = await trace();
    expect(first.lines.length).toBeGreaterThan(1_000);
    expect(await trace()).toEqual(first);
    expect((await runSeed(5, { adjust: shortened })).traceHash).not.toBe(first.traceHash);
  });

  it('with real clients', async () => {
    const trace = async (): Promise<string> => {
      const { traceHash, operations } = await runSeed(5, { adjust: (plan) => shortened(withUsers(plan)) });
      expect(operations).toBeGreaterThan(20);
      return traceHash;
    };
    expect(await trace()).toBe(await trace());
  });
});
