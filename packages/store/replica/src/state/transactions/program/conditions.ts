import {
  bareVersionOf,
  contentVersionOf,
  leaseNumber,
  plainOnly,
  type Compare,
  type Condition,
  type KeyState,
  type Operand,
  type Relation,
} from '@skerry/api';
import { compareBytes, compareText, emptyBytes } from '@skerry/base';
import { isTombstone, registerValue, stampToText, valueType, valueVersion, type Value } from '@skerry/crdt';
import { sameValue } from '../../values/commands.ts';
import { viewOf } from '../../values/view.ts';
import { holderOf } from '../../leases/holding.ts';
import { valueAt, type Machine } from '../../machine.ts';

const absent: KeyState = { key: '', value: null, createRevision: 0, modRevision: 0, changeCount: 0 };

/** Whether a condition holds for one register of its interval, or for an empty interval if `state` is null. */
export function holdsFor(machine: Machine, { relation, operand, ifEmpty }: Condition, state: KeyState | null): boolean {
  if (state === null && (ifEmpty !== undefined || operand.kind === 'value')) return ifEmpty === true;
  return satisfies(compareToOperand(machine, state ?? absent, operand), relation);
}

/** Whether a compare of a native transaction holds in the committed state. It sees values of every type. */
export function compareHolds(
  machine: Machine,
  compare: Compare,
  current: Value | null = valueAt(machine, compare.key),
): boolean {
  if (compare.kind === 'value') {
    // A value of another type equals no register, and is not missing either.
    const type = valueType(current);
    return (type === null || type === 'register') && sameValue(registerValue(current), compare.equals);
  }
  const version = current === null || isTombstone(current) ? '' : stampToText(valueVersion(current));
  const wanted = compare.version ?? '';
  const bare = bareVersionOf(wanted);
  if (!satisfies(compareText(version, bare), compare.relation)) return false;
  if (wanted === bare || wanted.endsWith(plainOnly) || !isMerged(machine, compare.key)) return true;
  return wanted === contentVersionOf({ version, view: viewOf(current) ?? undefined });
}

/** The error for compares that all hold, although one of them does not cover the content whose removal it guards. */
export function refusalOfGuard(
  machine: Machine,
  compares: readonly Compare[],
): { readonly code: 'WRONG_TYPE'; readonly detail: string } | null {
  const guard = compares.find(
    (one) => one.kind === 'version' && one.version?.endsWith(plainOnly) === true && isMerged(machine, one.key),
  );
  if (guard === undefined || !compares.every((one) => compareHolds(machine, one))) return null;
  const type = valueType(valueAt(machine, guard.key));
  const detail = `the key ${JSON.stringify(guard.key)} is a ${type}, which a merge can change without a new version, so its version cannot guard a delete or a reset; remove only the content that you have read, or over HTTP send the ETag of a read in If-Match`;
  return { code: 'WRONG_TYPE', detail };
}

function isMerged(machine: Machine, key: string): boolean {
  return (valueType(valueAt(machine, key)) ?? 'register') !== 'register';
}

/** Negative if the key's field is below the operand, 0 if it is equal, and positive if it is above. */
function compareToOperand(machine: Machine, state: KeyState, operand: Operand): number {
  switch (operand.kind) {
    case 'value':
      return compareBytes(state.value ?? emptyBytes, operand.value);
    case 'createRevision':
    case 'modRevision':
    case 'changeCount':
      return state[operand.kind] - operand.number;
    case 'leaseNumber':
      return Number(leaseNumber(state.lease ?? null) - BigInt(operand.decimal));
    case 'session':
      return compareText(holderOf(machine, { lease: state.lease ?? null }) ?? '', operand.session);
  }
}

function satisfies(order: number, relation: Relation): boolean {
  switch (relation) {
    case '=':
      return order === 0;
    case '!=':
      return order !== 0;
    case '<':
      return order < 0;
    case '>':
      return order > 0;
  }
}
