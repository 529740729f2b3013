import {
  sortTargets,
  stepFailureReasons,
  type Condition,
  type IntervalRead,
  type KeyInterval,
  type KeyState,
  type Operand,
  type ProgramAnswer,
  type ProgramStep,
  type StepFailure,
  type StepResult,
} from '@skerry/api';
import {
  undefinable,
  bool,
  bytes,
  count,
  list,
  oneOf,
  optional,
  record,
  text,
  union,
  type Field,
  type Fields,
} from '../../encoding/record.ts';
import { isPlainPut } from './shape.ts';

/** A property that is either true or absent. */
const flag: Field<true | undefined> = {
  write: (w, value) => w.bool(value === true),
  read: (r) => r.bool() || undefined,
};

const signed: Field<number> = {
  write: (w, value) => w.bool(value < 0).varint(Math.abs(value)),
  read: (r) => (r.bool() ? -r.varint() : r.varint()),
};

const intervalFields: Fields<KeyInterval> = { key: text, end: undefinable(text) };
const interval = record<KeyInterval>(intervalFields);

const read = record<IntervalRead>({
  ...intervalFields,
  revision: undefinable(count),
  limit: undefinable(count),
  keysOnly: flag,
  countOnly: flag,
  sortBy: undefinable(oneOf('sort target', sortTargets)),
  descending: flag,
  minModRevision: undefinable(count),
  maxModRevision: undefinable(count),
  minCreateRevision: undefinable(count),
  maxCreateRevision: undefinable(count),
});

const condition = record<Condition>({
  interval,
  relation: oneOf('relation', ['=', '!=', '<', '>']),
  operand: union<Operand>('operand', {
    value: [0, { value: bytes }],
    createRevision: [1, { number: signed }],
    modRevision: [2, { number: signed }],
    changeCount: [3, { number: signed }],
    leaseNumber: [4, { decimal: text }],
    session: [5, { session: text }],
  }),
  ifEmpty: undefinable(bool),
});

/** A put without options is the most common step, and has a short form under this tag. */
const plainPutTag = 6;

export const stepsLayout: Field<readonly ProgramStep[]> = list<ProgramStep>({
  write(w, step) {
    if (isPlainPut(step)) w.u8(plainPutTag).text(step.key).bytes(step.value);
    else anyStep.write(w, step);
  },
  read: (r) => (r.skipU8(plainPutTag) ? { kind: 'put', key: r.text(), value: r.bytes() } : anyStep.read(r)),
});

const anyStep: Field<ProgramStep> = union<ProgramStep>('step', {
  read: [0, { read }],
  put: [
    1,
    {
      key: text,
      value: optional(bytes),
      lease: undefinable(text),
      keepLease: flag,
      flags: undefinable(text),
      onlyIf: undefinable(condition),
      report: undefinable(oneOf('report', ['previous', 'written'] as const)),
    },
  ],
  delete: [
    2,
    { interval, onlyIf: undefinable(condition), report: undefinable(oneOf('report', ['previous'] as const)) },
  ],
  branch: [3, { conditions: list(condition), then: stepsLayout, otherwise: stepsLayout }],
  assert: [4, { condition }],
  lock: [
    5,
    {
      action: oneOf('action', ['acquire', 'release']),
      key: text,
      value: bytes,
      flags: undefinable(text),
      session: text,
    },
  ],
});

const keyState = record<KeyState>({
  key: text,
  value: optional(bytes),
  createRevision: count,
  modRevision: count,
  changeCount: count,
  lease: undefinable(text),
  flags: undefinable(text),
  lockIndex: undefinable(count),
});

/** How a program ended. It has written nothing if there are failures. */
export type ProgramResult = Pick<ProgramAnswer, 'kind' | 'revision' | 'term' | 'results' | 'failures'>;

export const programResultFields: Fields<Omit<ProgramResult, 'kind'>> = {
  revision: count,
  term: count,
  results: list(
    union<StepResult>('step result', {
      entries: [0, { entries: list(keyState), count, more: bool }],
      branch: [1, { succeeded: bool }],
    }),
  ),
  failures: list(
    record<StepFailure>({ step: count, reason: oneOf('failure', stepFailureReasons), found: optional(keyState) }),
  ),
};
