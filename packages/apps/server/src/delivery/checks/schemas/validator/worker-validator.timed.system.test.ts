import { afterEach, expect, test } from 'vitest';
import { expectTimeBelow } from '../../../../../../../../test/support/timing.ts';
import { defaultClientLimits } from '../../../../../../node/src/clients/limits.ts';
import { backtracking, candidate } from '../../../../testing/candidates.ts';
import type { Candidate } from '../../../../../../node/src/delivery/checks/schemas/schema.ts';
import { WorkerValidator, type ValidationLimits } from './worker-validator.ts';

let validator: WorkerValidator;
afterEach(() => validator.stop());

function start(limits: Partial<ValidationLimits> = {}): void {
  validator = new WorkerValidator({ ...defaultClientLimits, ...limits });
}

const options = { caller: 'a', isWanted: (): boolean => true };

/** The message of each candidate's first violation, or the code of the error. */
async function validate(candidates: Candidate[], caller = 'a'): Promise<(string | null)[] | string> {
  const result = await validator.validate(candidates, { ...options, caller });
  return result.kind === 'done' ? result.violations.map(([first]) => first?.message ?? null) : result.code;
}

const small = candidate('a.yaml', 'type: integer', '1');

test('the worker validator returns results in input order for values of mixed sizes and schemas, and rejects an invalid schema', async () => {
  start();
  const numbers = Array.from({ length: 200 }, (_, i) => i);
  const candidates = numbers.map((i) => candidate('a', `maximum: ${i % 7}`, '3'.padEnd(i % 50 === 9 ? 40_000 : 1)));
  expect(await validate(candidates)).toEqual(
    numbers.map((i) => (i % 7 < 3 ? `the value must be at most ${i % 7}` : null)),
  );
  expect(await validator.compile('type: string', options)).toEqual({ kind: 'done', problem: null });
  expect(await validator.compile('type: 1', options)).toMatchObject({
    problem: expect.stringContaining('/type must be'),
  });
  expect(await validator.validate([small], { ...options, isWanted: () => false })).toMatchObject({
    code: 'OVERLOADED',
  });
});

test("a caller's slow values do not hold up another caller, and stopping ends them", async () => {
  start({ validationWorkMsMax: 600_000 });
  await validate([small]);
  const slow = Array.from({ length: 100 }, () => validate([backtracking]));
  for (let i = 0; i < 3; i++) {
    const startMs = performance.now();
    expect(await validate([small], 'b')).toEqual([null]);
    expectTimeBelow(performance.now() - startMs, 400);
  }
  validator.stop();
  expect(new Set(await Promise.all(slow))).toEqual(new Set(['STOPPING']));
});

test('a validation that exceeds the memory limit is stopped, and the next one gets a new worker', async () => {
  start({ validationMemoryBytesMax: 32 * 2 ** 20, validationParseMsMax: 600_000 });
  const large = candidate('a.yaml', null, `[${'[],'.repeat(170_000)}]`);
  expect(await validate([large, candidate('a', null, '1'.padEnd(40_000))])).toEqual([
    expect.stringContaining('raise clientLimits.validationMemoryBytesMax'),
    null,
  ]);
});
