import {
  sortTargets,
  type Answer,
  type ChangeEvent,
  type ControlOperation,
  type KeyState,
  type Operation,
  type RangeSummary,
  type Selection,
} from '@skerry/api';
import {
  binary,
  bool,
  checkedText,
  integer,
  keyText,
  list,
  nullable,
  oneOf,
  optional,
  record,
  text,
  yes,
  type Field,
  type KindAlternatives,
  type OptionalField,
  type RecordField,
} from './layout.ts';

type FieldsOf<T> = {
  readonly [Name in keyof T]-?: object extends Pick<T, Name> ? OptionalField<NonNullable<T[Name]>> : Field<T[Name]>;
};

const uint = integer(0);
const flag = optional(yes);

export const keyStateFields: FieldsOf<KeyState> = {
  key: text,
  value: nullable(binary),
  createRevision: uint,
  modRevision: uint,
  changeCount: uint,
  lease: optional(text),
  flags: optional(text),
  lockIndex: optional(uint),
};
export const keyStateLayout: RecordField<KeyState> = record<KeyState>('key state', keyStateFields);

export const selectionFields: FieldsOf<Selection> = {
  limit: optional(integer(1)),
  keysOnly: flag,
  countOnly: flag,
  sortBy: optional(oneOf(...sortTargets)),
  descending: flag,
  minModRevision: optional(uint),
  maxModRevision: optional(uint),
  minCreateRevision: optional(uint),
  maxCreateRevision: optional(uint),
};
export const selectionLayout: RecordField<Selection> = record<Selection>('selection', selectionFields);

export const summaryLayout: RecordField<RangeSummary> = record<RangeSummary>('range summary', {
  count: uint,
  more: bool,
  revision: uint,
  term: uint,
  hasLeader: bool,
  stalenessMs: optional(uint),
  lastChange: optional(uint),
});

const event = record<ChangeEvent>('change event', {
  ...keyStateFields,
  deleted: flag,
  previous: optional(keyStateLayout),
});

export const intervalRecords: readonly Pick<RecordField<never>, 'name' | 'fields'>[] = [
  keyStateLayout,
  selectionLayout,
  summaryLayout,
  event,
];

type Kind = 'changes' | 'compact' | 'compacted';

export const intervalOperations: KindAlternatives<Extract<Operation | ControlOperation, { kind: Kind }>> = {
  changes: [
    45,
    {
      key: keyText,
      end: optional(keyText),
      fromRevision: optional(uint),
      previous: flag,
      keysOnly: flag,
      progressEveryMs: optional(integer(1)),
      filtered: flag,
      within: optional(list(keyText)),
    },
  ],
  compact: [46, { key: checkedText<''>('empty text', (value) => value === ''), revision: uint }],
};

export const intervalAnswers: KindAlternatives<Extract<Answer, { kind: Kind }>> = {
  changes: [
    33,
    { events: list(event), revision: uint, latestRevision: uint, term: uint, progress: flag, behind: flag },
  ],
  compacted: [34, { compactRevision: uint, latestRevision: uint, term: uint }],
  compact: [
    35,
    {
      timeout: bool,
      outcome: oneOf('applied', 'refused', 'notApplied', 'undecided'),
      revision: uint,
      ticket: optional(text),
    },
  ],
};
