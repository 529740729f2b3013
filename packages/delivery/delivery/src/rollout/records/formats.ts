import { base64Bytes, jsonOrNull, toBase64, utf8Decode, utf8Encode } from '@skerry/base';
import {
  readArchivedChanges,
  readRolloutAbort,
  readRolloutPromotion,
  readRolloutStart,
  readSelection,
  rolloutKeys,
  shapes,
  type ArchivedChange,
  type CandidateChange,
  type PromotionRemarks,
  type RolloutAbort,
  type RolloutKeys,
  type RolloutPromotion,
  type RolloutStart,
  type RolloutSelection,
} from '@skerry/delivery-records';
import { isCommitHash, type Attribution } from '../../record.ts';
import type { AbortReason } from './reasons.ts';
import type { RolloutSettings } from './settings.ts';

/* The records that only controllers read, and the fields that they add to the shared ones. A malformed record reads as null. */

export interface ControllerKeys extends RolloutKeys {
  /** Exists once the promotion was undone. */
  undone(id: string): string;
  /**
   * An {@link AbortRecord} that repeats a verdict without its reason, which may quote a value. A concurrent abort in another
   * region can replace the abort itself, such as one for a deadline.
   */
  verdict(id: string, code: AbortReason): string;
  /** The key that a controller rewrites to find the regions that confirm a new write. */
  readonly probe: string;
}

export function controllerKeys(prefix: string): ControllerKeys {
  const keys = rolloutKeys(prefix);
  return {
    ...keys,
    undone: (id) => keys.controller(`undone/${id}`),
    verdict: (id, code) => keys.controller(`verdict/${id}/${code}`),
    probe: keys.controller('ping'),
  };
}

export interface Change extends ArchivedChange {
  readonly flags?: string;
}

export interface StartRecord extends RolloutStart, RolloutSettings {
  readonly changes: readonly Change[];
  /** The region that stored the start record. That region has at least the key versions that the candidate replaces. */
  readonly region: string | null;
  /** The version of the apply record that the promotion replaces. */
  readonly recordVersion: string | null;
  /** Present if the promotion replaces the schemas of the prefix. `replaces` is the version of the stored schema record. */
  readonly schemas?: { readonly replaces: string | null };
  readonly message: string | null;
  /** No instance was affected at the start, so a stage passes without one. The gate does not run then. */
  readonly mayBeEmpty?: true;
}

export interface ValueHash {
  readonly key: string;
  /** Null stands for a delete. A purge replaces the hash by a text that no value has. */
  readonly hash: string | null;
}

/** The region in which a record was written. The records of 0.5 lack it. */
interface Located {
  readonly region?: string;
}

export interface SummaryRecord extends Attribution, Located {
  readonly stages: readonly string[];
  /** The reason for which the start bypassed a protection or a freeze. */
  readonly bypass?: string | undefined;
  readonly keyCount: number;
  /** The hash of the git commit that started the rollout. The records of 0.5 have neither it nor `hashes`. */
  readonly commit?: string | undefined;
  /** The candidate, by which a later run recognizes a change that was rejected. */
  readonly hashes?: readonly ValueHash[];
  /** The version that the summary had before a purge rewrote it. */
  readonly firstVersion?: string;
}

export interface StageRecord {
  /** The number of the stage, starting at 1. */
  readonly number: number;
  /** The instances of this stage and all earlier ones, so that a region does not need the earlier stages' records. */
  readonly processes: readonly string[];
  /** The number of instances among which the stage chose. */
  readonly total: number;
  /** The regions that have affected instances, but did not confirm a write. */
  readonly leftOut: readonly string[];
  /** The processes that had stopped cleanly or were unaffected when the stage began. The stage does not replace them. */
  readonly retired?: readonly string[];
}

/** The number of instances that counted when the stage began. */
export function stageSize({ processes, retired = [] }: StageRecord): number {
  return processes.length - retired.length;
}

/** Selects one instance for a rollout. It repeats the instance's name, because the report disappears with the instance. */
export interface SelectionRecord extends RolloutSelection {
  readonly name?: string;
  readonly region?: string;
  /** The changes that the instance was expected to run, as in its report. */
  readonly runs?: string;
  /** The process that this instance replaces in the stage. */
  readonly replaces?: string;
  /** The instance was unhealthy when it was selected. */
  readonly unhealthy?: true;
  /** The instance has stopped cleanly. The controller copies this fact from the stop notice, which will expire. */
  readonly stopped?: true;
}

/** The instance that made a rollout fail. */
export interface FailedInstance {
  readonly name: string;
  readonly process: string;
  readonly region: string | null;
  readonly reason: string;
  /** How long after applying the candidate it failed, or null if it did not report that. */
  readonly afterMs: number | null;
}

export interface AbortRecord extends RolloutAbort, Located {
  /** The stage that was running; 0 before the first. */
  readonly stage?: number;
  readonly instance?: FailedInstance;
  /** The machine-readable reason. The records of 0.4 lack it. */
  readonly code?: AbortReason;
  /** The commit of the run that wrote the abort. That run may have resumed the rollout of an earlier commit. */
  readonly commit?: string;
}

export interface PromotionRecord extends RolloutPromotion, PromotionRemarks, Located {}

export interface HoldRecord {
  /**
   * The changes that instances were running when the gate ran, as `encodeIndexes` writes them. Absent if the gate
   * covered all changes, or if there is no gate.
   */
  readonly gated?: string;
}

export interface UndoEntry {
  readonly key: string;
  /** The hash of the promoted value, or null if the promotion deleted the key. */
  readonly hash: string | null;
  readonly existed: boolean;
  readonly flags?: string;
}

type Test = shapes.Test;

const { text, textOrNull, flag, amount: number, optional, listOf, objectOf: fields } = shapes;
const amount: Test = (value) => fields({ count: number })(value) || fields({ percent: number })(value);

function readerOf<T>(
  test: Test,
  parse: (value: Uint8Array | null) => unknown = jsonOrNull,
): (value: Uint8Array | null) => T | null {
  return (value) => {
    const json = parse(value);
    return test(json) ? (json as T) : null;
  };
}

const decodable: Test = (change) => {
  const { value, encoding } = change as CandidateChange;
  return value === null || encoding === undefined || (value.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(value));
};

export const readStart: (value: Uint8Array | null) => StartRecord | null = readerOf(
  fields({
    changes: listOf(decodable),
    stages: listOf((stage) => amount(stage) || fields({ region: text })(stage)),
    deadlineMs: number,
    tolerate: amount,
    hasGate: flag,
    hold: flag,
    untested: optional((value) => value === 'warn' || value === 'refuse'),
    minInstances: optional(number),
    region: textOrNull,
    recordVersion: textOrNull,
    schemas: optional(fields({ replaces: textOrNull })),
    message: textOrNull,
  }),
  readRolloutStart,
);
export const readSummary: (value: Uint8Array | null) => SummaryRecord | null = readerOf(
  fields({
    author: textOrNull,
    message: textOrNull,
    timeMs: number,
    stages: listOf(text),
    keyCount: number,
    commit: optional(isCommitHash),
    bypass: optional(text),
    hashes: optional(listOf(fields({ key: text, hash: textOrNull }))),
    firstVersion: optional(text),
  }),
);
export const readStage: (value: Uint8Array | null) => StageRecord | null = readerOf(
  fields({ number, processes: listOf(text), total: number, leftOut: listOf(text), retired: optional(listOf(text)) }),
);
export const readSelectionRecord: (value: Uint8Array | null) => SelectionRecord | null = readerOf(
  fields({ name: optional(text), region: optional(text), runs: optional(text), replaces: optional(text) }),
  readSelection,
);
const failedInstance = fields({
  name: text,
  process: text,
  region: textOrNull,
  reason: text,
  afterMs: (value) => value === null || number(value),
});
export const readAbort: (value: Uint8Array | null) => AbortRecord | null = readerOf(
  fields({ stage: optional(number), instance: optional(failedInstance), code: optional(text) }),
  readRolloutAbort,
);
export const readPromotion: (value: Uint8Array | null) => PromotionRecord | null = readerOf(
  fields({ untested: optional(listOf(text)) }),
  readRolloutPromotion,
);
export const readArchive: (value: Uint8Array | null) => { readonly changes: readonly Change[] } | null = readerOf(
  fields({ changes: listOf(decodable) }),
  readArchivedChanges,
);
export const readHold: (value: Uint8Array | null) => HoldRecord | null = readerOf(fields({ gated: optional(text) }));
export const readUndo: (value: Uint8Array | null) => readonly UndoEntry[] | null = readerOf(
  listOf(fields({ key: text, hash: textOrNull, existed: flag, flags: optional(text) })),
);

export function encodeValue(bytes: Uint8Array | null): Pick<CandidateChange, 'value' | 'encoding'> {
  if (bytes === null) return { value: null };
  const value = utf8Decode(bytes);
  if (value !== null) return { value };
  return { value: toBase64(bytes), encoding: 'base64' };
}

export function decodeValue({ value, encoding }: CandidateChange): Uint8Array | null {
  if (value === null) return null;
  return encoding === 'base64' ? base64Bytes(value) : utf8Encode(value);
}
