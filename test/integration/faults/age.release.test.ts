import { describe, test } from 'vitest';
import { compileTestProgram } from '../../../infra/lib/build.mjs';
import { aging } from '../../faults/aging/scenario.ts';
import { churn } from '../../faults/churn/scenario.ts';
import { runCheck } from './run-check.ts';

describe('real nodes', { timeout: 900_000 }, () => {
  test('serve every API and expire leases after a day, a week and a month', async (context) => {
    // The scenario runs in a process of its own, which cannot load TypeScript.
    await compileTestProgram('faults');
    await runCheck(context, aging, 1);
  });
  test('do not accumulate descriptors under churn', (context) => runCheck(context, churn, 1));
});
