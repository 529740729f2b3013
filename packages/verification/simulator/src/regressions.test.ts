import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { planFromJson } from './framework/plan-json.ts';
import { runPlan } from './runner.ts';

const folder = new URL('../../../../regressions/', import.meta.url);
const files = readdirSync(folder).filter((name) => name.endsWith('.json'));

describe('the plans in regressions/', () => {
  it('include at least one file', () => {
    expect(files.length).toBeGreaterThan(0);
  });

  for (const file of files)
    it(`${file} no longer violates an invariant`, async () => {
      const { violations, unknown } = await runPlan(
        planFromJson(JSON.parse(readFileSync(new URL(file, folder), 'utf8')).plan),
      );
      expect({ violations, unknown }).toEqual({ violations: [], unknown: [] });
    });
});
