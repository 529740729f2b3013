import type { RegionId } from '@skerry/base';
import type {
  Answer,
  ControlOperation,
  HistoryEntry,
  Operation,
  PartitionHistoryStatus,
  RangeEntry,
} from '@skerry/api';
import { keyStateFields, selectionLayout, summaryLayout } from './interval-layouts.ts';
import {
  added,
  binary,
  bool,
  integer,
  keyText,
  list,
  name,
  nullable,
  optional,
  record,
  text,
  yes,
  type KindAlternatives,
  type RecordField,
} from './layout.ts';

const uint = integer(0);
const limit = integer(1);
const bytesOrNil = nullable(binary);
const textOrNil = nullable(text);
const behind = optional(yes);
const expiresAtMs = added(uint);

const change = record<HistoryEntry>('change of a key', {
  key: text,
  revision: uint,
  partition: uint,
  timeMs: uint,
  region: nullable(name<RegionId>('region')),
  author: textOrNil,
  message: textOrNil,
  value: bytesOrNil,
  version: text,
  deleted: bool,
  purged: bool,
  baseline: bool,
  flags: optional(text),
  expiresAtMs,
  expired: added(yes),
});
const current = record<NonNullable<RangeEntry['current']>>('current value', {
  value: bytesOrNil,
  version: textOrNil,
  expiresAtMs,
});
const pastValue = record<RangeEntry>('past value', {
  ...keyStateFields,
  version: textOrNil,
  purged: bool,
  current: optional(current),
  leased: optional(yes),
  arrivedLate: optional(yes),
  otherType: optional(yes),
  expiresAtMs,
  expired: added(yes),
});
const status = record<PartitionHistoryStatus>('history status', {
  partition: uint,
  enabled: bool,
  revision: uint,
  oldestRevision: uint,
  oldestMs: uint,
  bytes: uint,
});

export const historyRecords: readonly Pick<RecordField<never>, 'name' | 'fields'>[] = [
  change,
  pastValue,
  current,
  status,
];

type Kind = 'history' | 'range' | 'purge' | 'historyStatus' | 'setHistory';

export const historyOperations: KindAlternatives<Extract<Operation | ControlOperation, { kind: Kind }>> = {
  history: [
    40,
    {
      key: keyText,
      prefix: bool,
      limit,
      consistent: bool,
      sinceMs: optional(uint),
      before: optional(text),
      afterRevisions: added(list(uint)),
    },
  ],
  range: [
    41,
    {
      key: keyText,
      prefix: bool,
      after: keyText,
      limit,
      consistent: bool,
      changedOnly: bool,
      revision: optional(uint),
      timeMs: optional(uint),
      recordedOnly: optional(yes),
      select: optional(selectionLayout),
      end: optional(keyText),
      orStale: optional(yes),
      lastChange: optional(yes),
      filtered: optional(yes),
      within: optional(list(keyText)),
      separator: added(text),
    },
  ],
  purge: [42, { key: keyText }],
  historyStatus: [43, { prefix: added(keyText) }],
  setHistory: [44, { enabled: bool }],
};

export const historyAnswers: KindAlternatives<Extract<Answer, { kind: Kind }>> = {
  history: [30, { entries: list(change), next: textOrNil, conflicts: bool, timeout: bool, behind }],
  range: [31, { entries: list(pastValue), next: textOrNil, timeout: bool, behind, summary: optional(summaryLayout) }],
  historyStatus: [32, { partitions: list(status) }],
};
