import { test } from 'vitest';
import { compileTestProgram } from '../../../infra/lib/build.mjs';
import { aging } from '../../scenarios/age/aging/scenario.ts';
import { runCheck } from './run-check.ts';

test(
  'real nodes serve every API and expire leases after a day, a week and a month',
  { timeout: 900_000 },
  async (context) => {
    // The scenario runs in a process of its own, which cannot load TypeScript.
    await compileTestProgram('scenarios');
    await runCheck(context, aging, 1);
  },
);
