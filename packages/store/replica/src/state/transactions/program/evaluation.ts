import type {
  BranchStep,
  Compare,
  Condition,
  DeleteStep,
  IntervalRead,
  KeyState,
  LockStep,
  ProgramStep,
  PutStep,
  StepFailure,
  StepFailureReason,
  StepResult,
  Expiry,
} from '@skerry/api';
import { statesIn, type KeyStateScan } from '../../history/interval-reader.ts';
import { attachmentAfterLock, attachmentAfterPut, attachmentAfterUnlock } from '../../leases/holding.ts';
import type { Machine } from '../../machine.ts';
import type { Budget } from './budget.ts';
import { compareHolds, holdsFor } from './conditions.ts';
import { Overlay, type Contents, type Write } from './overlay.ts';
import { runRead } from './read.ts';
import { hiddenRegistersIn } from '../../expiry/expired-values.ts';
import { deadlineMsOf } from '../../values/write-request.ts';

/** The steps of programs, and the forms that only native transactions use. Those see every key and type, and report timestamps. */
export type Step =
  | Exclude<ProgramStep, BranchStep>
  | (PutStep & { readonly isNative: true; readonly expiry?: Expiry })
  | { readonly kind: 'get'; readonly key: string }
  | { readonly kind: 'deleteAnyType'; readonly key: string }
  | {
      readonly kind: 'branch';
      readonly conditions: readonly (Condition | Compare)[];
      readonly then: readonly Step[];
      readonly otherwise: readonly Step[];
    };

/** The result of a native step. `write` is the overlay's latest write of the key after the step. */
export interface NativeResult {
  readonly kind: 'native';
  readonly key: string;
  readonly isRead: boolean;
  readonly write: Write | null;
}

type Result = StepResult | NativeResult;
type Failure = Omit<StepFailure, 'step'>;

const noEntries: StepResult = { kind: 'entries', entries: [], count: 0, more: false };

const attachmentFailures = {
  noLease: 'leaseNotFound',
  noSession: 'sessionNotFound',
  lockDelay: 'lockDelay',
  heldByOther: 'lockHeld',
  notHolder: 'lockNotHeld',
} as const;

/**
 * The engine of programs (the step lists that etcd and Consul requests become) and native transactions. It runs steps
 * on an overlay and changes nothing. The caller commits the overlay if there are no failures, so a request that fails
 * leaves no trace (I14).
 */
export class Evaluation {
  readonly overlay: Overlay;
  /** One result for each step that has succeeded, in order. */
  readonly results: Result[] = [];
  readonly failures: StepFailure[] = [];
  readonly #machine: Machine;
  readonly #budget: Budget;

  constructor(machine: Machine, budget: Budget) {
    this.#machine = machine;
    this.#budget = budget;
    this.overlay = new Overlay(machine, budget);
  }

  /** Throws `BudgetExceeded`. */
  run(steps: readonly Step[]): this {
    for (const step of steps) {
      if (step.kind === 'branch') {
        const succeeded = step.conditions.every((condition) => this.#wasTrueInitially(condition));
        this.results.push({ kind: 'branch', succeeded });
        this.run(succeeded ? step.then : step.otherwise);
        continue;
      }
      const outcome = this.#runStep(step);
      if ('reason' in outcome) this.failures.push({ step: this.results.length + this.failures.length, ...outcome });
      else this.results.push(outcome);
    }
    return this;
  }

  #runStep(step: Exclude<Step, { kind: 'branch' }>): Result | Failure {
    switch (step.kind) {
      case 'put':
        return this.#violationOf(step.onlyIf) ?? this.#put(step);
      case 'delete':
        return this.#violationOf(step.onlyIf) ?? this.#delete(step);
      case 'read':
        return this.#read(step.read);
      case 'assert': {
        const { holds, state } = this.#check(step.condition, this.overlay.statesIn(step.condition.interval));
        return holds ? this.#resultOf(withoutValue(state)) : this.#violation(state);
      }
      case 'lock':
        return this.#lock(step);
      case 'get':
        if (isOtherType(this.overlay.contentsOf(step.key))) return failure('wrongType');
        return { kind: 'native', key: step.key, isRead: true, write: this.overlay.writeOf(step.key) };
      case 'deleteAnyType':
        this.overlay.delete(step.key);
        return { kind: 'native', key: step.key, isRead: false, write: null };
    }
  }

  /** The order of the checks decides which error a native transaction or an etcd client gets. */
  #put(step: PutStep & { readonly isNative?: true; readonly expiry?: Expiry }): Result | Failure {
    const { key, report, isNative = false } = step;
    const before = this.overlay.contentsOf(key);
    const attachment = this.#attachmentAfter(step, before);
    if (typeof attachment === 'string') return failure(attachmentFailures[attachment]);
    const refusal = this.#refusalOfWrite(before, step.value);
    if (refusal !== null) return refusal;
    const value = step.value ?? before.value;
    if (value === null || (step.keepLease === true && before.type === null)) return failure('keyNotFound');
    const previous = report === 'previous' ? this.overlay.stateOf(key) : null;
    const flags = step.value === null ? before.flags : flagsOf(step);
    // A put that keeps the value also keeps its deadline, unless it attaches a lease.
    const expiresAtMs =
      step.value === null && attachment.lease === null ? before.expiresAtMs : deadlineMsOf(step.expiry);
    const write = this.overlay.put(key, before, {
      value,
      flags,
      attachment,
      namedLease: step.lease ?? null,
      isNative,
      expiresAtMs,
    });
    if (isNative) return { kind: 'native', key, isRead: false, write };
    return this.#resultOf(report === 'written' ? withoutValue(this.overlay.stateOf(key)) : previous);
  }

  #attachmentAfter(
    step: PutStep & { readonly isNative?: true },
    before: Contents,
  ): ReturnType<typeof attachmentAfterPut> {
    const { lease = null } = step;
    if (step.keepLease === true) return { lease: before.lease, lockIndex: 0 };
    // Logs of earlier versions attach keys to a lease that has expired but is not yet removed.
    if (step.isNative === true && lease !== null)
      return this.#machine.leases.find(lease) === null ? 'noLease' : { lease, lockIndex: 0 };
    return attachmentAfterPut(this.#machine, before, lease);
  }

  #lock(step: LockStep): Result | Failure {
    const { key, value } = step;
    const before = this.overlay.contentsOf(key);
    const attachment =
      step.action === 'acquire'
        ? attachmentAfterLock(this.#machine, step, before)
        : attachmentAfterUnlock(before, step.session);
    if (typeof attachment === 'string') return failure(attachmentFailures[attachment]);
    const refusal = this.#refusalOfWrite(before, value);
    if (refusal !== null) return refusal;
    this.overlay.put(key, before, { value, flags: flagsOf(step), attachment, namedLease: null, isNative: false });
    return this.#resultOf(withoutValue(this.overlay.stateOf(key)));
  }

  /** The node that received the request checked the size too, but the leader's limit can differ. */
  #refusalOfWrite(before: Contents, value: Uint8Array | null): Failure | null {
    const written = value ?? before.value;
    if (written !== null && !this.#machine.values.hasRoomFor(written)) return failure('valueTooLarge');
    return isOtherType(before) ? failure('wrongType') : null;
  }

  #delete({ interval, report }: DeleteStep): Result | Failure {
    if (interval.end === undefined && isOtherType(this.overlay.contentsOf(interval.key))) return failure('wrongType');
    const keys: string[] = [];
    const entries: KeyState[] = [];
    for (const state of this.overlay.statesIn(interval)) {
      if (state === undefined) continue;
      this.#budget.chargeScan();
      this.#budget.chargeDelete(state.key);
      keys.push(state.key);
      if (report === 'previous') entries.push(this.#budget.chargeResult(state));
    }
    for (const key of keys) this.overlay.delete(key);
    for (const key of hiddenRegistersIn(this.#machine, interval)) {
      this.#budget.chargeDelete(key);
      this.overlay.hiddenDeletes.push(key);
    }
    return { kind: 'entries', entries, count: keys.length, more: false };
  }

  #read(read: IntervalRead): Result | Failure {
    const result = runRead(read, { machine: this.#machine, overlay: this.overlay, budget: this.#budget });
    return typeof result === 'string' ? failure(result) : { kind: 'entries', ...result };
  }

  #wasTrueInitially(condition: Condition | Compare): boolean {
    if ('kind' in condition) return compareHolds(this.#machine, condition);
    return this.#check(condition, statesIn(this.#machine, condition.interval, null)).holds;
  }

  #violationOf(condition: Condition | undefined): Failure | null {
    if (condition === undefined) return null;
    const { holds, state } = this.#check(condition, this.overlay.statesIn(condition.interval));
    return holds ? null : this.#violation(state);
  }

  #violation(state: KeyState | null): Failure {
    const found = withoutValue(state);
    return { reason: 'condition', found: found && this.#budget.chargeResult(found) };
  }

  /** `state` is the first register that violates the condition, or else the first one of the interval. */
  #check(condition: Condition, states: KeyStateScan): { holds: boolean; state: KeyState | null } {
    let first: KeyState | null = null;
    for (const state of states) {
      if (state === undefined) continue;
      this.#budget.chargeScan();
      if (!holdsFor(this.#machine, condition, state)) return { holds: false, state };
      first ??= state;
    }
    return { holds: first !== null || holdsFor(this.#machine, condition, null), state: first };
  }

  #resultOf(entry: KeyState | null): StepResult {
    return entry === null
      ? noEntries
      : { kind: 'entries', entries: [this.#budget.chargeResult(entry)], count: 1, more: false };
  }
}

function failure(reason: StepFailureReason): Failure {
  return { reason, found: null };
}

function isOtherType({ type }: Contents): boolean {
  return type !== null && type !== 'register';
}

function flagsOf({ flags }: { readonly flags?: string }): bigint {
  return flags === undefined ? 0n : BigInt(flags);
}

function withoutValue(state: KeyState | null): KeyState | null {
  return state && { ...state, value: null };
}
