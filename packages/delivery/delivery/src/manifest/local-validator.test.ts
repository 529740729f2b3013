import { utf8Encode } from '@skerry/base';
import { JobRunner } from '@skerry/schemas';
import { afterEach, expect, test, vi } from 'vitest';
import { LocalValidator, type CompiledText, type LocalCheck } from './local-validator.ts';

afterEach(() => vi.restoreAllMocks());

const valueOf = (text: string) => ({ key: 'key', bytes: utf8Encode(text), secret: false });
const checkOf = (name: string, schema: CompiledText): LocalCheck[] => [{ name, format: 'text', schema }];

test('a schema text is compiled once, and equal content is checked once under any name', () => {
  const [compile, validate] = [vi.spyOn(JobRunner.prototype, 'compile'), vi.spyOn(JobRunner.prototype, 'validate')];
  const validator = new LocalValidator();
  for (const name of ['first', 'second']) {
    const checks = checkOf(name, validator.compile('maxLength: 1'));
    expect(validator.check(valueOf('ab'), checks)).toMatchObject([{ schema: name, rule: 'maxLength' }]);
    expect(validator.check(valueOf('a'), checks)).toEqual([]);
  }
  expect([compile.mock.calls.length, validate.mock.calls.length]).toEqual([1, 2]);
});

test('after a schema exceeds the time limit on one value, further values fail without running that schema again', () => {
  const validate = vi.spyOn(JobRunner.prototype, 'validate');
  const validator = new LocalValidator({ compileMs: 60_000, parseMs: 60_000, workMs: 20 });
  const checks = checkOf('slow', validator.compile('pattern: ^(a+)+$'));
  for (const length of [60, 61, 62])
    expect(validator.check(valueOf(`${'a'.repeat(length)}!`), checks)).toMatchObject([
      { schema: 'slow', rule: 'limit', message: expect.stringContaining('backtracks') },
    ]);
  expect(validate).toHaveBeenCalledOnce();
});
