import { isReadStep, type TxnReadStep, type TxnOperation } from '@skerry/api';
import { assertPresent } from '@skerry/base';
import {
  compareStamps,
  isTombstone,
  prepareOperation,
  valueStamp,
  type Operation,
  type Stamp,
  type StepContext,
  type Value,
  type WriteIdentity,
  type WriteRequest,
} from '@skerry/crdt';
import { storedValueAt, type Machine } from '../machine.ts';
import type { TxnResult } from '../result.ts';
import { deadlineMsOf, updateRequestOf } from '../values/write-request.ts';
import { stampOfStep, type StepEffect } from './step-effects.ts';
import { lastTakesOf, shareNeededBy } from './takes.ts';

/*
 * Applies a branch that can have steps of every type. `Draft` has tried the steps before, either in the same command or
 * when the partition voted.
 */

export type WriteStep = Exclude<TxnOperation, TxnReadStep>;

/** The conditions under which the steps of a branch are both tried and applied. */
export interface StepTimes {
  /** The timestamp of the first step. See {@link stampOfStep}. */
  readonly stamp: Stamp;
  /** The time that decides which values have expired. */
  readonly timeMs: number;
}

/** What trying a branch has found, for each of its steps. */
export interface TriedSteps {
  readonly effects: readonly StepEffect[];
  readonly results: readonly TxnResult[];
}

export function requestOfStep(step: WriteStep): WriteRequest {
  if (step.kind === 'delete') return { type: 'delete' };
  const expiresAtMs = deadlineMsOf(step.expiry);
  if (step.kind === 'set') return { type: 'register', value: step.value, flags: BigInt(step.flags ?? 0), expiresAtMs };
  const request = assertPresent(updateRequestOf(step.change), 'a command has only valid changes');
  return expiresAtMs === undefined ? request : { ...request, expiresAtMs };
}

/** Like `prepareOperation`, but the delete of a missing key has nothing to do. */
export function prepareStep(
  { duplicates }: Machine,
  { value, request }: { readonly value: Value | null; readonly request: WriteRequest },
  identity: WriteIdentity & StepContext,
): Operation | null {
  if (request.type === 'delete' && (value === null || isTombstone(value))) return null;
  return prepareOperation(value, duplicates.resolveContext(request), identity);
}

/** Applies the steps that were found to have an effect. None can fail, whatever other regions have written since. */
export function applySteps(machine: Machine, steps: readonly TxnOperation[], tried: TriedSteps & StepTimes): void {
  const { values } = machine;
  const lastTakes = lastTakesOf(steps);
  for (const [index, step] of steps.entries()) {
    if (isReadStep(step) || tried.effects[index] === 'none') continue;
    const value = storedValueAt(machine, step.key);
    const reserved = stampOfStep(tried.stamp, index);
    const request = withDeadlineSeen(requestOfStep(step), value, tried.results[index]);
    const identity = values.nextIdentity();
    const op = prepareStep(
      machine,
      { value, request },
      {
        ...identity,
        stamp: value !== null && compareStamps(valueStamp(value), reserved) >= 0 ? identity.stamp : reserved,
        timeMs: tried.timeMs,
        holdsShare: index < (lastTakes.get(step.key) ?? 0),
        isDecided: true,
      },
    );
    if (op !== null) values.writePrepared(step.key, op, step.kind === 'set' ? step.lease : undefined);
  }
}

/** An update that survives another region's delete keeps the deadline that it saw. */
function withDeadlineSeen(request: WriteRequest, value: Value | null, seen: TxnResult | undefined): WriteRequest {
  if (request.type === 'delete' || seen?.expiresAtMs === undefined || (value !== null && !isTombstone(value)))
    return request;
  return { ...request, expiresAtMs: seen.expiresAtMs };
}

/** Asks the other regions for the shares that the takes in `steps` lacked, as a refused take does. */
export function requestShares({ values }: Machine, steps: readonly TxnOperation[], short: readonly string[]): void {
  for (const key of short)
    values.write(key, { type: 'boundedCounter', action: 'gather', amount: shareNeededBy(steps, key) }, null);
}
