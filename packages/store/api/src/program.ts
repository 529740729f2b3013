import type { IntervalRead, IntervalResult, KeyInterval, KeyState } from './intervals.ts';
import type { Outcome } from './outcome.ts';

/** Replicas must agree on whether a program exceeds a limit, so these are constants and not settings. */
export const programLimits = {
  /** The total number of steps and conditions in all branches. */
  stepsMax: 1_024,
  /** The nesting depth of branches. */
  depthMax: 32,
  /** The total size of the keys and values in the request. */
  requestBytesMax: 4_194_304,
  /** The total number of keys that all reads, conditions and deletes visit. */
  scannedKeysMax: 50_000,
  deletedKeysMax: 10_000,
  deletedKeyBytesMax: 1_048_576,
  /** The total size of the keys and values in the response of a read-only program. */
  readResultBytesMax: 67_108_864,
  /**
   * The response limit for a program that can write. It is lower, because every replica keeps the result for retries.
   */
  writeResultBytesMax: 16_777_216,
} as const;

/**
 * Runs steps on the registers of a region that has one partition and records history. It writes all or nothing, in one revision.
 * Each step sees the writes of the earlier ones. A step that fails has no effect, and the remaining steps still run, so that the
 * response lists every failure.
 *
 * A program that can write ({@link programWrites}) needs a write ID, and any other program must have none.
 */
export interface ProgramOperation {
  readonly kind: 'program';
  readonly steps: readonly ProgramStep[];
  /** False: the node reads its own committed state, without a quorum. A program that can write must be consistent. */
  readonly consistent: boolean;
}

export type ProgramStep = ReadStep | PutStep | DeleteStep | BranchStep | AssertStep | LockStep;

/** A read with a `revision` does not see the program's own writes. */
export interface ReadStep {
  readonly kind: 'read';
  readonly read: IntervalRead;
}

/** Writes a register. The key stays locked if a session holds it, unless the step names a lease. */
export interface PutStep {
  readonly kind: 'put';
  readonly key: string;
  /** Null keeps the current value and flags. The key must exist then. */
  readonly value: Uint8Array | null;
  readonly lease?: string;
  /** Keeps the current lease. The key must exist then. */
  readonly keepLease?: true;
  /** An unsigned 64-bit integer in decimal. The default is 0. */
  readonly flags?: string;
  /** The step fails unless this holds after the earlier steps. */
  readonly onlyIf?: Condition;
  /** Asks for the key's entry before the step, or for its entry after the step, which omits the value. */
  readonly report?: 'previous' | 'written';
}

export interface DeleteStep {
  readonly kind: 'delete';
  readonly interval: KeyInterval;
  readonly onlyIf?: Condition;
  /** Asks for the deleted entries. */
  readonly report?: 'previous';
}

/** Runs `then` if all conditions held before the program's first step, and `otherwise` if not. */
export interface BranchStep {
  readonly kind: 'branch';
  readonly conditions: readonly Condition[];
  readonly then: readonly ProgramStep[];
  readonly otherwise: readonly ProgramStep[];
}

/** Fails unless the condition holds after the earlier steps. Reports the first entry of its interval, without the value. */
export interface AssertStep {
  readonly kind: 'assert';
  readonly condition: Condition;
}

/** Makes a session the key's holder, or releases the key. Both write the value and flags, and report the entry without its value. */
export interface LockStep {
  readonly kind: 'lock';
  readonly action: 'acquire' | 'release';
  readonly key: string;
  readonly value: Uint8Array;
  readonly flags?: string;
  /** The name of the session's lease. */
  readonly session: string;
}

export type Relation = '=' | '!=' | '<' | '>';

/** Holds if every register in the interval has this relation to the operand. */
export interface Condition {
  readonly interval: KeyInterval;
  readonly relation: Relation;
  readonly operand: Operand;
  /** The result if the interval has no register. By default, a `value` fails, and other fields count as 0 or empty. */
  readonly ifEmpty?: boolean;
}

export type Operand =
  | { readonly kind: 'value'; readonly value: Uint8Array }
  | { readonly kind: 'createRevision'; readonly number: number }
  | { readonly kind: 'modRevision'; readonly number: number }
  | { readonly kind: 'changeCount'; readonly number: number }
  /** A signed 64-bit integer in decimal, which is compared with the {@link leaseNumber} of the key's lease. */
  | { readonly kind: 'leaseNumber'; readonly decimal: string }
  /** The name of the session that holds the key, or '' for none. */
  | { readonly kind: 'session'; readonly session: string };

/**
 * The result of one step. `count` is the number of keys that a read matched or a delete removed. A put, lock or assertion has at
 * most one entry.
 */
export type StepResult =
  | ({ readonly kind: 'entries' } & IntervalResult)
  | { readonly kind: 'branch'; readonly succeeded: boolean };

/** These reasons are stored by their position in the list, so new ones must be added at the end. */
export const stepFailureReasons = [
  'condition',
  'keyNotFound',
  'leaseNotFound',
  'valueTooLarge',
  'wrongType',
  'compacted',
  'futureRevision',
  'sessionNotFound',
  'lockDelay',
  'lockHeld',
  'lockNotHeld',
] as const;

export type StepFailureReason = (typeof stepFailureReasons)[number];

export interface StepFailure {
  /** The position of the step among those that ran, from 0. */
  readonly step: number;
  readonly reason: StepFailureReason;
  /** The entry for which a `condition` failed, without its value. Null for an empty interval and for other reasons. */
  readonly found: KeyState | null;
}

export interface ProgramAnswer {
  readonly kind: 'program';
  readonly timeout: boolean;
  /** `refused`: there are failures, and nothing was written. A read-only program that timed out is `notApplied`. */
  readonly outcome: Outcome;
  /** The revision that the program created, or else the one that it read. It is 0 after a timeout. */
  readonly revision: number;
  /** The Raft term. */
  readonly term: number;
  /** One result for each step that ran, in order: a branch precedes its steps. Empty unless the outcome is `applied`. */
  readonly results: readonly StepResult[];
  readonly failures: readonly StepFailure[];
  readonly ticket?: string;
  readonly behind?: true;
}

/** True if a step of any branch writes. */
export function programWrites(steps: readonly ProgramStep[]): boolean {
  for (const step of steps) {
    if (step.kind === 'read' || step.kind === 'assert') continue;
    if (step.kind !== 'branch' || programWrites(step.then) || programWrites(step.otherwise)) return true;
  }
  return false;
}

/** The steps of all branches. A branch precedes its steps. */
export function allSteps(steps: readonly ProgramStep[]): readonly ProgramStep[] {
  if (!steps.some(({ kind }) => kind === 'branch')) return steps;
  return steps.flatMap((step) =>
    step.kind === 'branch' ? [step, ...allSteps(step.then), ...allSteps(step.otherwise)] : [step],
  );
}

/** Returns a step's own conditions, excluding those of nested steps. */
export function conditionsOf(step: ProgramStep): readonly Condition[] {
  if (step.kind === 'branch') return step.conditions;
  if (step.kind === 'assert') return [step.condition];
  return 'onlyIf' in step ? [step.onlyIf] : [];
}

export interface ProgramAccess {
  readonly action: 'read' | 'write';
  readonly interval: KeyInterval;
}

/** Every interval that a program may write, or reveal something about, in any branch. */
export function programAccesses(steps: readonly ProgramStep[]): ProgramAccess[] {
  const accesses: ProgramAccess[] = [];
  for (const step of allSteps(steps)) {
    for (const { interval } of conditionsOf(step)) accesses.push({ action: 'read', interval });
    if (step.kind === 'read') accesses.push({ action: 'read', interval: step.read });
    else if (step.kind !== 'branch' && step.kind !== 'assert') {
      const interval = step.kind === 'delete' ? step.interval : { key: step.key };
      accesses.push({ action: 'write', interval });
      if (step.kind !== 'lock' && step.report === 'previous') accesses.push({ action: 'read', interval });
    }
  }
  return accesses;
}

/** Estimates the size of an entry in a result, in bytes. */
export function keyStateBytes({ key, value }: KeyState): number {
  return 32 + key.length + (value?.length ?? 0);
}

export function programResultBytes({ results, failures }: Pick<ProgramAnswer, 'results' | 'failures'>): number {
  let bytes = 0;
  for (const result of results) {
    bytes += 4;
    if (result.kind === 'entries') for (const entry of result.entries) bytes += keyStateBytes(entry);
  }
  for (const { found } of failures) bytes += 4 + (found === null ? 0 : keyStateBytes(found));
  return bytes;
}

/** The ID in the name of a lease that was granted through the etcd API (`etcd.HEX`), or 0 for any other lease and for none. */
export function leaseNumber(lease: string | null): bigint {
  const digits = /^etcd\.([0-9a-f]{1,16})$/.exec(lease ?? '')?.[1];
  return digits === undefined ? 0n : BigInt.asIntN(64, BigInt(`0x${digits}`));
}
