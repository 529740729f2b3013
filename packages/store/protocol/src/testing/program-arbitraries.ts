import { stepFailureReasons, type ProgramAnswer, type ProgramOperation, type ProgramStep } from '@skerry/api';
import fc from 'fast-check';

const text = fc.string({ maxLength: 6 });
const bytes = fc.uint8Array({ maxLength: 6 });
const uint = fc.maxSafeNat();
const yes = fc.constant(true as const);
const few = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(of, { maxLength: 2 });
const kind = <const K extends string>(...names: K[]): fc.Arbitrary<K> => fc.constantFrom(...names);

const interval = fc.record({ key: text, end: text }, { requiredKeys: ['key'] });
const operand = fc.oneof(
  fc.record({ kind: kind('value'), value: bytes }),
  fc.record({ kind: kind('createRevision', 'modRevision', 'changeCount'), number: fc.maxSafeInteger() }),
  fc.record({ kind: kind('leaseNumber'), decimal: text }),
  fc.record({ kind: kind('session'), session: text }),
);
const condition = fc.record(
  { interval, relation: kind('=', '!=', '<', '>'), operand, ifEmpty: fc.boolean() },
  { requiredKeys: ['interval', 'relation', 'operand'] },
);
const read = fc.record({ key: text, end: text, revision: uint, keysOnly: yes }, { requiredKeys: ['key'] });

const simpleStep: fc.Arbitrary<ProgramStep> = fc.oneof(
  fc.record({ kind: kind('read'), read }),
  fc.record(
    {
      kind: kind('put'),
      key: text,
      value: fc.option(bytes),
      lease: text,
      keepLease: yes,
      flags: text,
      onlyIf: condition,
      report: kind('previous', 'written'),
    },
    { requiredKeys: ['kind', 'key', 'value'] },
  ),
  fc.record(
    { kind: kind('delete'), interval, onlyIf: condition, report: kind('previous') },
    { requiredKeys: ['kind', 'interval'] },
  ),
  fc.record({ kind: kind('assert'), condition }),
  fc.record({ kind: kind('lock'), action: kind('acquire', 'release'), key: text, value: bytes, session: text }),
);

function stepsOf(depth: number): fc.Arbitrary<ProgramStep[]> {
  if (depth === 0) return few(simpleStep);
  const inner = stepsOf(depth - 1);
  const branch = fc.record({ kind: kind('branch'), conditions: few(condition), then: inner, otherwise: inner });
  return few(fc.oneof(simpleStep, branch));
}

export const programOperation: fc.Arbitrary<ProgramOperation> = fc.record({
  kind: kind('program'),
  steps: stepsOf(2),
  consistent: fc.boolean(),
});

const entry = fc.record({
  key: text,
  value: fc.option(bytes),
  createRevision: uint,
  modRevision: uint,
  changeCount: uint,
});

export const programAnswer: fc.Arbitrary<ProgramAnswer> = fc.record({
  kind: kind('program'),
  timeout: fc.boolean(),
  outcome: kind('applied', 'refused', 'notApplied', 'undecided'),
  revision: uint,
  term: uint,
  results: few(
    fc.oneof(
      fc.record({ kind: kind('entries'), entries: few(entry), count: uint, more: fc.boolean() }),
      fc.record({ kind: kind('branch'), succeeded: fc.boolean() }),
    ),
  ),
  failures: few(fc.record({ step: uint, reason: kind(...stepFailureReasons), found: fc.option(entry) })),
});
