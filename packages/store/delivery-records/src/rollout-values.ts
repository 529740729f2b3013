import { jsonOrNull } from '@skerry/base';
import {
  departedCountMax,
  type ArchivedChanges,
  type CandidateChange,
  type CurrentRollout,
  type DepartedInstances,
  type Departures,
  type FailureMark,
  type HarmMark,
  type InstanceFailure,
  type InstanceReport,
  type PromotionRemarks,
  type RollCall,
  type RolloutAbort,
  type RolloutAttendance,
  type RolloutPromotion,
  type RolloutStart,
  type RolloutSelection,
  type SlotClaim,
  type StopNotice,
} from './rollouts.ts';
import type { Staging } from './fixed-stages.ts';
import { amount, flag, listOf, objectOf, oneOf, optional, text, textOrNull, type Shape, type Test } from './shapes.ts';

/*
 * Readers of the rollout records. Any token with write access can store any bytes, so a malformed record reads as null.
 * Unknown fields are kept.
 */

export type RecordReader<T> = (value: Uint8Array | null) => T | null;

const id: Test = (value) => typeof value === 'string' && /^[0-9a-z]{1,64}$/.test(value);

function readerOf<T>(shape: Shape<T>): RecordReader<T> {
  const test = objectOf(shape);
  return (value) => {
    const json = jsonOrNull(value);
    return test(json) ? (json as T) : null;
  };
}

const change = objectOf<CandidateChange>({
  key: text,
  value: textOrNull,
  encoding: oneOf(undefined, 'base64'),
  replaces: textOrNull,
});

const stageForms = { region: text, count: amount, percent: amount } as const;
/** A stage with two forms could be read in two ways. */
const stage: Test = (value) => {
  const fields = typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
  const present = Object.entries(stageForms).filter(([name]) => name in fields);
  return present.length === 1 && present.every(([name, test]) => test(fields[name]));
};

export const readCurrentRollout: RecordReader<CurrentRollout> = readerOf<CurrentRollout>({ id });
export const readRolloutStart: RecordReader<RolloutStart> = readerOf<RolloutStart>({
  id,
  changes: listOf(change),
  bakeMs: amount,
  includeUnhealthy: optional(flag),
  hasHeartbeat: optional(flag),
});
/** Reads the settings of a start that a protection can fix. */
export const readStaging: RecordReader<Staging> = readerOf<Staging>({ stages: listOf(stage), bakeMs: amount });
/** Reads what a controller states about its promotion. The records of 0.4 state nothing. */
export const readPromotionRemarks: RecordReader<PromotionRemarks> = readerOf<PromotionRemarks>({
  forced: optional(flag),
  untested: optional(listOf(text)),
});
export const readArchivedChanges: RecordReader<ArchivedChanges> = readerOf<ArchivedChanges>({
  changes: listOf(change),
});
export const readRollCall: RecordReader<RollCall> = readerOf<RollCall>({ nonce: id });
export const readAttendance: RecordReader<RolloutAttendance> = readerOf<RolloutAttendance>({ region: text });
export const readRolloutAbort: RecordReader<RolloutAbort> = readerOf<RolloutAbort>({
  reason: text,
  author: textOrNull,
  timeMs: amount,
});
export const readRolloutPromotion: RecordReader<RolloutPromotion> = readerOf<RolloutPromotion>({
  author: textOrNull,
  timeMs: amount,
});
export const readSelection: RecordReader<RolloutSelection> = readerOf<RolloutSelection>({ id, stage: amount });
export const readInstanceReport: RecordReader<InstanceReport> = readerOf<InstanceReport>({
  name: text,
  process: id,
  region: text,
  reads: listOf(
    objectOf<InstanceReport['reads'][number]>({ key: text, prefix: flag, decrypts: optional(listOf(text)) }),
  ),
  version: textOrNull,
  rollout: (value) => value === null || id(value),
  state: oneOf('baking', 'healthy', 'unhealthy'),
  reason: textOrNull,
  declines: optional(id),
  failedAfterMs: optional(amount),
  hasCheck: optional(flag),
  sinceMs: optional(amount),
  via: optional(text),
  earlier: optional(listOf(id)),
  runs: optional(text),
  confirms: optional(listOf(id)),
  recovering: oneOf(undefined, true),
  maxUnavailable: optional(amount),
  restartMs: optional(amount),
  waiting: optional(text),
  waitCause: optional(text),
  forCandidate: oneOf(undefined, true),
  hasSlot: oneOf(undefined, true),
  starting: oneOf(undefined, true),
  withoutSlot: oneOf(undefined, true),
});
export const readSlotClaim: RecordReader<SlotClaim> = readerOf<SlotClaim>({
  name: text,
  region: text,
  version: text,
  held: flag,
  tries: amount,
  sinceMs: amount,
  marked: flag,
});
export const readFailureMark: RecordReader<FailureMark> = readerOf<FailureMark>({
  name: text,
  reason: text,
  failures: amount,
});
export const readHarmMark: RecordReader<HarmMark> = readerOf<HarmMark>({
  name: text,
  reason: text,
  failures: amount,
  region: text,
  keyVersion: textOrNull,
  afterMs: amount,
});
export const readStopNotice: RecordReader<StopNotice> = readerOf<StopNotice>({
  name: text,
  process: id,
  region: text,
  rollout: (value) => value === null || id(value),
});
const departed = objectOf<DepartedInstances>({
  count: (value) => Number.isInteger(value) && Number(value) > 0 && Number(value) <= departedCountMax,
  oldestMs: Number.isSafeInteger,
  latest: listOf(objectOf<DepartedInstances['latest'][number]>({ name: text, timeMs: Number.isSafeInteger })),
});
export const readDepartures: RecordReader<Departures> = readerOf<Departures>({
  vanished: optional(departed),
  crashLooping: optional(departed),
});
export const readInstanceFailure: RecordReader<InstanceFailure> = readerOf<InstanceFailure>({
  name: text,
  process: id,
  region: text,
  reason: text,
  afterMs: amount,
});
/** Reads the one field of an apply record that nodes need. It returns null if the record states no number. */
export const readStatedInstances: RecordReader<{ readonly minInstances: number }> = readerOf<{
  readonly minInstances: number;
}>({ minInstances: amount });
