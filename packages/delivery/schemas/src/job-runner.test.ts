import type { ValueFormat, Violation } from '@skerry/protocol';
import { describe, expect, test } from 'vitest';
import { JobRunner, type RunnerOptions } from './job-runner.ts';
import type { JobValue, ValidateJob } from './jobs.ts';
import { starved, timedOut } from './time-limit.ts';

const limits = { compileMs: 1, parseMs: 2, workMs: 3 };

function runnerWith(options: Partial<RunnerOptions> = {}): JobRunner {
  return new JobRunner({ cachedCharactersMax: 1e6, runWithin: (_, work) => work(), nowMs: () => 0, ...options });
}

/** Each schema's text is also its name and its ID. */
function jobOf(schemas: string[], text: string, { format = 'yaml' as ValueFormat, secret = false } = {}): ValidateJob {
  const checks = schemas.map((name) => ({ name, format, schemaId: name }));
  const value: JobValue = { key: 'key', bytes: Buffer.from(text), checks, secret };
  return { kind: 'validate', values: [value], texts: new Map(schemas.map((each) => [each, each])), limits };
}

function violationsOf(...job: Parameters<typeof jobOf>): readonly Violation[] {
  return runnerWith().validate(jobOf(...job)).violations[0] ?? [];
}

const tagged =
  'oneOf: [{properties: {kind: {const: a}, n: {type: string}}}, {properties: {kind: {const: b}, n: {minimum: 1}}}]';

describe('messages:', () => {
  test('a violation names the schema, the place, the line and the rule, in every document', () => {
    const schema = 'properties: {timeoutMs: {type: integer}}';
    expect(violationsOf([schema], 'timeoutMs: 1\n---\na: 1\ntimeoutMs: fast')).toEqual([
      { schema, path: '/timeoutMs', line: 4, rule: 'type', message: '/timeoutMs must be an integer' },
    ]);
  });

  test.each([
    ['required: [a]', '{}', 'the value must have the property "a"'],
    ['additionalProperties: false', 'a/b: 1', '/a~1b is not an allowed property'],
    ['unevaluatedProperties: false', 'a: 1', '/a is not an allowed property'],
    ['items: {enum: [a, 1, null]}', '[b]', '/0 must be "a", 1 or null'],
    ['uniqueItems: true', '[a, b, a]', '/2 repeats item 0, but the items must be unique'],
    ['contains: {const: 1}', '[2, 3]', 'the value must have at least 1 item matching "contains"'],
    ['propertyNames: {maxLength: 1}', 'ab: 1', '/ab has a name that must have at most 1 character'],
    ['not: {required: [a, b]}', '{a: 1, b: 1}', 'the value must not have "a" together with "b"'],
    ['{if: {required: [a]}, then: {required: [b]}}', 'a: 1', 'the value must have the property "b"'],
    ['anyOf: [{type: string}, {type: array}, {const: 1}]', '2', 'the value must be a string, an array or 1'],
    ['anyOf: [{type: string}, {items: {maximum: 1}}]', '[2]', '/0 must be at most 1'],
    ['anyOf: [{required: [a]}, {required: [b]}]', '{}', 'the value must have the property "a" or "b"'],
    [
      'anyOf: [{minimum: 5}, {maximum: 1}]',
      '3',
      'the value must be at least 5, or another alternative of "anyOf" must match',
    ],
    ['oneOf: [true, true]', '1', 'the value must match one alternative of "oneOf", but matches 2'],
    [tagged, '{kind: b, n: 0}', '/n must be at least 1'],
    [tagged, '{kind: c, n: 0}', '/kind must be "a" or "b"'],
    ['additionalProperties: false', '"\\e[2J\\n": 1', '/\\u001b[2J\\u000a is not an allowed property'],
    ['true', 'a: 1\na: 2', 'the value has a duplicate key: "a"'],
    ['$ref: "#"', '1', 'the schema cannot be used: line 1: the schema refers to itself without end'],
  ])('%s and %j give one message', (schema, value, message) => {
    expect(violationsOf([schema], value).map((each) => each.message)).toEqual([message]);
  });

  test('a syntax error is reported once, and each schema reports its own violations', () => {
    const schemas = ['type: string', 'minimum: 2'];
    expect(violationsOf(schemas, '[').map(({ rule }) => rule)).toEqual(['syntax']);
    expect(violationsOf(schemas, '1').map(({ schema }) => schema)).toEqual(schemas);
  });

  test('the number and the length of violations are bounded', () => {
    const names = Array.from({ length: 100 }, (_, i) => `${i}${'x'.repeat(i * 5)}`);
    const value = JSON.stringify(Object.fromEntries(names.toReversed().map((name) => [name, 1])));
    const violations = violationsOf([`additionalProperties: {enum: ${JSON.stringify(names)}}`, 'false'], value);
    expect(violations).toHaveLength(10);
    expect(Math.max(...violations.map(({ message }) => message.length))).toBeLessThan(500);
  });
});

describe('secret values:', () => {
  test.each<[string, ValueFormat, string]>([
    ['true', 'json', '{"hunter2": 1, "hunter2": 1}'],
    ['true', 'yaml', 'a: &hunter2 [*hunter2]'],
    ['true', 'yaml', 'a: |hunter2\n b'],
    ['true', 'yaml', 'a: !!int hunter2'],
    ['additionalProperties: false', 'toml', 'hunter2 = 1'],
    ['unevaluatedProperties: {items: false}', 'yaml', 'hunter2: [1]'],
    ['propertyNames: {maxLength: 1}', 'yaml', 'hunter2: 1'],
    ['not: {const: hunter2}', 'text', 'hunter2'],
    ['anyOf: [{const: hunter2}, {type: "null"}]', 'text', 'hunter2\n'],
  ])('%s quotes nothing of the %s %j', (schema, format, value) => {
    const textOf = (secret: boolean): string =>
      violationsOf([schema], value, { format, secret })
        .map(({ path, message }) => `${path} ${message}`)
        .join();
    expect(textOf(false)).toContain('hunter2');
    expect(textOf(true)).toMatch(/^(?!.*hunter).+$/);
  });

  test('the path of a violation shows array indices and properties that the schema names, and masks other properties', () => {
    const schema = 'properties: {users: {items: {additionalProperties: false}}}';
    expect(violationsOf([schema], 'users:\n- 1234: a', { secret: true })).toMatchObject([
      { path: '/users/0/*', line: 2 },
    ]);
  });
});

describe('jobs:', () => {
  const withoutTexts = (job: ValidateJob): ValidateJob => ({ ...job, texts: new Map() });

  test('a job must resend the text of a schema only after the cache has evicted that schema', () => {
    const runner = runnerWith({ cachedCharactersMax: 10_000 });
    const isMissing = (schema: string): boolean =>
      runner.validate(withoutTexts(jobOf([schema], '1'))).interruption !== null;
    for (const schema of ['const: 1', 'const: 2', 'const: 1', 'const: 3']) runner.validate(jobOf([schema], '1'));
    expect(['const: 1', 'const: 2', 'const: 3'].map(isMissing)).toEqual([false, true, false]);
  });

  test.each(['compileMs', 'parseMs', 'workMs'] as const)(
    'the time limit %s is enforced separately, and a later attempt can succeed',
    (limit) => {
      let nowMs = 0;
      const runner = runnerWith({
        nowMs: () => nowMs,
        runWithin: (limitMs, work) => (limitMs === limits[limit] && nowMs === 0 ? timedOut : work()),
      });
      expect(runner.validate(jobOf(['true'], '1')).interruption).toEqual({ kind: 'timedOut', limit, schema: 'true' });
      nowMs = 60_000;
      expect(runner.validate(jobOf(['true'], '1'))).toEqual({ violations: [[]], interruption: null });
    },
  );

  test('a job returns partial results when its time slice ends', () => {
    let nowMs = 0;
    const job = jobOf(['true'], '1');
    const values = Array.from({ length: 10 }, () => job.values).flat();
    expect(runnerWith({ nowMs: () => (nowMs += 10) }).validate({ ...job, values }).violations).toHaveLength(2);
  });
});

describe('on a busy machine,', () => {
  test.each(['compileMs', 'parseMs', 'workMs'] as const)(
    'CPU starvation within %s interrupts the job without a result, and is not cached',
    (limit) => {
      let isBusy = true;
      const runner = runnerWith({
        runWithin: (limitMs, work) => (isBusy && limitMs === limits[limit] ? starved : work()),
      });
      expect(runner.validate(jobOf(['true'], '1'))).toEqual({ violations: [], interruption: { kind: 'starved' } });
      isBusy = false;
      expect(runner.validate(jobOf(['true'], '1'))).toEqual({ violations: [[]], interruption: null });
    },
  );

  test('a check that runs twice reports its violations once', () => {
    const runner = runnerWith({ runWithin: (_, work) => [work(), work()][1] as never });
    expect(runner.validate(jobOf(['type: string'], '1')).violations[0]).toHaveLength(1);
  });
});
