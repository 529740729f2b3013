import { expect, onTestFinished, test } from 'vitest';
import { defaultClientLimits } from '../../../../../../node/src/clients/limits.ts';
import { backtracking, candidate } from '../../../../testing/candidates.ts';
import { withThrottledWorkers } from '../../../../testing/throttle.ts';
import type { Candidate } from '../../../../../../node/src/delivery/checks/schemas/schema.ts';
import { WorkerValidator } from './worker-validator.ts';

/** The returned function resolves to the message of each candidate's first violation, or to the code of the error. */
function startValidator(validationWorkMsMax: number): (...candidates: Candidate[]) => Promise<unknown> {
  const validator = new WorkerValidator({ ...defaultClientLimits, validationWorkMsMax });
  onTestFinished(() => validator.stop());
  return async (...candidates) => {
    const result = await validator.validate(candidates, { caller: 'a', isWanted: () => true });
    return result.kind === 'done' ? result.violations.map(([first]) => first?.message ?? null) : result.code;
  };
}

test('a worker that gets little CPU time reports no violation', async () => {
  const validate = startValidator(500);
  // The first alternative backtracks for some tens of milliseconds.
  const costly = candidate('a.txt', 'pattern: ^(a+)+$|!', `${'a'.repeat(20)}!`);
  expect(await validate(costly, backtracking)).toEqual([null, expect.stringContaining('500 ms of CPU time')]);
  expect([[null], 'OVERLOADED']).toContainEqual(await withThrottledWorkers(200, () => validate(costly)));
});

test('a validation that gets too little CPU time to reach its limit may be retried', async () => {
  // The worker gives up after 30 times this limit.
  const validate = startValidator(100);
  expect(await validate(backtracking)).toEqual([expect.stringContaining('100 ms of CPU time')]);
  expect(await withThrottledWorkers(1_000, () => validate(backtracking))).toBe('OVERLOADED');
});
