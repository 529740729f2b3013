import type { LeaseInfo, LeasesAnswer, LeasesOperation, SessionInfo, SessionSettings } from '@skerry/api';
import {
  bool,
  integer,
  keyText,
  list,
  nullable,
  oneOf,
  optional,
  record,
  text,
  type KindAlternatives,
  type RecordField,
} from './layout.ts';

const uint = integer(0);
const settings = { behavior: oneOf('release', 'delete'), lockDelayMs: uint, description: text };

export const sessionSettingsLayout: RecordField<SessionSettings> = record<SessionSettings>(
  'session settings',
  settings,
);
const session = record<SessionInfo>('session', { ...settings, createIndex: uint });
const info = record<LeaseInfo>('lease', {
  lease: text,
  ttlMs: uint,
  remainingMs: uint,
  session: optional(session),
  keys: optional(list(text)),
});

export const leaseRecords: readonly Pick<RecordField<never>, 'name' | 'fields'>[] = [
  sessionSettingsLayout,
  session,
  info,
];

export const leaseOperations: KindAlternatives<LeasesOperation> = {
  leases: [50, { name: text, prefix: bool, after: keyText, limit: uint, consistent: bool, waitAbove: optional(uint) }],
};

export const leaseAnswers: KindAlternatives<LeasesAnswer> = {
  leases: [40, { entries: list(info), next: nullable(text), revision: uint, sessionIndex: uint, timeout: bool }],
};
