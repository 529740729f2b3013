import { describe, expect, it } from 'vitest';
import { planFromJson, planToJson } from './framework/plan-json.ts';
import { drawPlan } from './options.ts';
import type { Plan } from './plan.ts';
import { runPlan } from './runner.ts';

const shortened = (plan: Plan): Plan => ({ ...plan, safetyMs: 2_000 });

describe('running a plan twice gives the same trace', () => {
  it('with several regions, also after the plan was stored as JSON', async () => {
    const trace = async (plan: Plan): Promise<{ traceHash: string; lines: string[] }> => {
      const lines: string[] = [];
      const { traceHash } = await runPlan(plan, { sink: (line) => lines.push(line) });
      return { traceHash, lines };
    };
    const plan = shortened(drawPlan(1, ['keys', 'history']));
    const first = await trace(plan);
    expect(plan.others.length).toBeGreaterThan(0);
    expect(first.lines.length).toBeGreaterThan(1_000);
    expect(await trace(planFromJson(planToJson(plan)))).toEqual(first);
    expect((await trace({ ...plan, seed: 2 })).traceHash).not.toBe(first.traceHash);
  });

  it('with real clients, whether or not the run may stop early', async () => {
    const trace = async (stopsEarly: boolean): Promise<string> => {
      const { traceHash, operations } = await runPlan(shortened(drawPlan(5, ['users'])), { stopsEarly });
      expect(operations).toBeGreaterThan(20);
      return traceHash;
    };
    expect(await trace(false)).toBe(await trace(true));
  });
});
