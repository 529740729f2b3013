import {
  boundBytesMax,
  conditionsOf,
  isFlags,
  programLimits,
  programWrites,
  type Condition,
  type IntervalRead,
  type KeyInterval,
  type LockStep,
  type ProgramOperation,
  type ProgramStep,
  type PutStep,
} from '@skerry/api';
import { isWellFormed, utf8Length } from '@skerry/base';
import { hasHistory } from '../state/history/history.ts';
import {
  badRequest,
  refusalOfKey,
  refusalOfLease,
  refusalOfValue,
  type Refusal,
  refusalOfBound,
} from '../node/refusals.ts';
import type { NodeLimits } from '../node/core-api.ts';

const { stepsMax, depthMax, requestBytesMax } = programLimits;

/**
 * Returns why a program is invalid, or null if it is valid. A program is a transaction of nested steps, as the etcd and
 * Consul APIs use. Every replica must be able to encode and apply a program that passes (I18).
 */
export function refusalOfProgram({ steps, consistent }: ProgramOperation, limits: NodeLimits): Refusal | null {
  const refusal = new ProgramCheck(limits).checkSteps(steps, 0);
  if (refusal !== null || consistent || !programWrites(steps)) return refusal;
  return badRequest('a program that can write must be consistent');
}

class ProgramCheck {
  readonly #limits: NodeLimits;
  #count = 0;
  #bytes = 0;

  constructor(limits: NodeLimits) {
    this.#limits = limits;
  }

  checkSteps(steps: readonly ProgramStep[], depth: number): Refusal | null {
    if (depth > depthMax) return tooLarge(`branches are nested more than ${depthMax} deep`);
    for (const step of steps) {
      const conditions = conditionsOf(step);
      this.#count += 1 + conditions.length;
      if (this.#count > stepsMax) return tooLarge(`the transaction has more than ${stepsMax} steps and conditions`);
      let refusal: Refusal | null = null;
      for (const condition of conditions) refusal ??= this.#checkCondition(condition);
      refusal ??= this.#checkStep(step, depth);
      if (refusal !== null) return refusal;
      if (this.#bytes > requestBytesMax)
        return tooLarge(`the keys and values of the transaction have more than ${requestBytesMax} bytes`);
    }
    return null;
  }

  #checkStep(step: ProgramStep, depth: number): Refusal | null {
    switch (step.kind) {
      case 'read':
        return this.#checkInterval(step.read) ?? refusalOfRead(step.read);
      case 'put':
        if (step.keepLease === true && step.lease !== undefined)
          return badRequest('a put cannot both keep its lease and name another one');
        return this.#checkWrite(step) ?? refusalOfLease(step.lease);
      case 'lock':
        return this.#checkWrite(step) ?? this.#checkSession(step.session);
      case 'delete':
        return this.#checkInterval(step.interval);
      case 'branch':
        return this.checkSteps(step.then, depth + 1) ?? this.checkSteps(step.otherwise, depth + 1);
      case 'assert':
        return null;
    }
  }

  #checkWrite({ key, value, flags }: PutStep | LockStep): Refusal | null {
    if (flags !== undefined && !isFlags(flags)) return badRequest('flags must be an unsigned 64-bit integer');
    this.#bytes += value?.length ?? 0;
    return this.#checkKey(key) ?? refusalOfValue(value, this.#limits);
  }

  #checkCondition({ interval, operand }: Condition): Refusal | null {
    const refusal = this.#checkInterval(interval);
    if (refusal !== null) return refusal;
    switch (operand.kind) {
      case 'value':
        this.#bytes += operand.value.length;
        return null;
      case 'leaseNumber':
        return badRequest(/^-?\d{1,19}$/.test(operand.decimal) ? null : 'a lease ID must be a signed 64-bit integer');
      case 'session':
        return this.#checkSession(operand.session);
      default:
        return badRequest(Number.isSafeInteger(operand.number) ? null : `${operand.kind} must be a safe integer`);
    }
  }

  /** Any text is allowed, since a name that no session has only makes the step fail. */
  #checkSession(name: string): Refusal | null {
    return badRequest(isShortText(name) ? null : `a session's name must be text of at most ${boundBytesMax} bytes`);
  }

  #checkInterval({ key, end }: KeyInterval): Refusal | null {
    if (end === undefined) return this.#checkKey(key);
    this.#bytes += key.length + end.length;
    return refusalOfBound(key) ?? refusalOfBound(end);
  }

  #checkKey(key: string): Refusal | null {
    this.#bytes += key.length;
    return refusalOfKey(key, this.#limits) ?? badRequest(hasHistory(key) ? null : 'the key contains U+0000');
  }
}

function refusalOfRead(read: IntervalRead): Refusal | null {
  const { revision, limit = 1, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = read;
  const numbers = [revision, limit - 1, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  const isValid = Number.isSafeInteger(limit) && numbers.every((one = 0) => Number.isSafeInteger(one) && one >= 0);
  return badRequest(isValid ? null : 'a revision must be an integer of at least 0, and a limit one of at least 1');
}

function isShortText(text: string): boolean {
  return isWellFormed(text) && utf8Length(text) <= boundBytesMax;
}

function tooLarge(problem: string): Refusal {
  return { code: 'TXN_TOO_LARGE', detail: `${problem}; split it` };
}
