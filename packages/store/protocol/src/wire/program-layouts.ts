import {
  programLimits,
  stepFailureReasons,
  type BranchStep,
  type Condition,
  type IntervalRead,
  type KeyInterval,
  type Operand,
  type ProgramAnswer,
  type ProgramOperation,
  type ProgramStep,
  type StepFailure,
  type StepResult,
} from '@skerry/api';
import { keyStateLayout, selectionFields } from './interval-layouts.ts';
import {
  binary,
  bool,
  integer,
  keyText,
  list,
  nullable,
  oneOf,
  optional,
  record,
  Refusal,
  text,
  union,
  yes,
  type Field,
  type KindAlternatives,
  type RecordField,
  type UnionField,
} from './layout.ts';

const uint = integer(0);
const intervalFields = { key: keyText, end: optional(keyText) };
const interval = record<KeyInterval>('interval', intervalFields);
const read = record<IntervalRead>('interval read', { ...intervalFields, revision: optional(uint), ...selectionFields });

export const operandLayout: UnionField<Operand> = union<Operand>('operand', {
  value: [0, { value: binary }],
  createRevision: [1, { number: integer() }],
  modRevision: [2, { number: integer() }],
  changeCount: [3, { number: integer() }],
  leaseNumber: [4, { decimal: text }],
  session: [5, { session: text }],
});

const condition = record<Condition>('condition', {
  interval,
  relation: oneOf('=', '!=', '<', '>'),
  operand: operandLayout,
  ifEmpty: optional(bool),
});

/**
 * The wire form of a step. A frame allows only a few levels of nested arrays, so a branch stores the number of its
 * steps, and they follow it in one flat list.
 */
type FlatStep =
  | Exclude<ProgramStep, BranchStep>
  | (Pick<BranchStep, 'kind' | 'conditions'> & { readonly thenCount: number; readonly otherwiseCount: number });

export const stepLayout: UnionField<FlatStep> = union<FlatStep>('step', {
  read: [0, { read }],
  put: [
    1,
    {
      key: keyText,
      value: nullable(binary),
      lease: optional(text),
      keepLease: optional(yes),
      flags: optional(text),
      onlyIf: optional(condition),
      report: optional(oneOf('previous', 'written')),
    },
  ],
  delete: [2, { interval, onlyIf: optional(condition), report: optional(oneOf('previous')) }],
  branch: [3, { conditions: list(condition), thenCount: uint, otherwiseCount: uint }],
  assert: [4, { condition }],
  lock: [5, { action: oneOf('acquire', 'release'), key: keyText, value: binary, flags: optional(text), session: text }],
});

function flatten(steps: readonly ProgramStep[]): FlatStep[] {
  return steps.flatMap((step): FlatStep[] => {
    if (step.kind !== 'branch') return [step];
    const { kind, conditions, then, otherwise } = step;
    const head = { kind, conditions, thenCount: then.length, otherwiseCount: otherwise.length };
    return [head, ...flatten(then), ...flatten(otherwise)];
  });
}

function nest(flat: readonly FlatStep[]): ProgramStep[] {
  if (flat.length > programLimits.stepsMax)
    throw new Refusal('TXN_TOO_LARGE', `the transaction has more than ${programLimits.stepsMax} steps and conditions`);
  let next = 0;
  const take = (depth: number): ProgramStep => {
    const step = flat[next++];
    if (step === undefined) throw new Refusal('BAD_REQUEST', 'a branch counts more steps than follow it');
    if (step.kind !== 'branch') return step;
    if (depth === programLimits.depthMax)
      throw new Refusal('TXN_TOO_LARGE', `branches are nested more than ${programLimits.depthMax} deep`);
    const then = takeSome(step.thenCount, depth + 1);
    return { kind: 'branch', conditions: step.conditions, then, otherwise: takeSome(step.otherwiseCount, depth + 1) };
  };
  const takeSome = (count: number, depth: number): ProgramStep[] => {
    const steps: ProgramStep[] = [];
    while (steps.length < count) steps.push(take(depth));
    return steps;
  };
  const all: ProgramStep[] = [];
  while (next < flat.length) all.push(take(0));
  return all;
}

const flatSteps = list(stepLayout);
const steps: Field<readonly ProgramStep[]> = {
  name: flatSteps.name,
  write: (value) => flatSteps.write(flatten(value)),
  read: (wire) => nest(flatSteps.read(wire)),
};

export const stepResultLayout: UnionField<StepResult> = union<StepResult>('step result', {
  entries: [0, { entries: list(keyStateLayout), count: uint, more: bool }],
  branch: [1, { succeeded: bool }],
});

const failure = record<StepFailure>('step failure', {
  step: uint,
  reason: oneOf(...stepFailureReasons),
  found: nullable(keyStateLayout),
});

export const programRecords: readonly Pick<RecordField<never>, 'name' | 'fields'>[] = [
  interval,
  read,
  condition,
  failure,
];

export const programOperations: KindAlternatives<ProgramOperation> = { program: [60, { steps, consistent: bool }] };

export const programAnswers: KindAlternatives<ProgramAnswer> = {
  program: [
    50,
    {
      timeout: bool,
      outcome: oneOf('applied', 'refused', 'notApplied', 'undecided'),
      revision: uint,
      term: uint,
      results: list(stepResultLayout),
      failures: list(failure),
      ticket: optional(text),
      behind: optional(yes),
    },
  ],
};
