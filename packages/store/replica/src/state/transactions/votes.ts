import { hasTypedSteps, type TxnOperation } from '@skerry/api';
import { valueType, type Stamp } from '@skerry/crdt';
import { hasRule } from '../legacy/replay-rules.ts';
import { leaseMark } from '../legacy/lease-mark.ts';
import { storedValueAt, type Machine } from '../machine.ts';
import { compareHolds, refusalOfGuard } from './program/conditions.ts';
import { NativeTxn } from './program/native.ts';
import { txnResultBytes } from '../result.ts';
import { partOf, type BranchVote, type Preparation, type Vote } from './cross-partition-txn.ts';
import { Draft } from './draft.ts';
import { nextMarker } from './markers.ts';
import { validityOf } from './one-time.ts';
import { stampOfStep } from './step-effects.ts';
import type { CrossPartitionOperation } from './txn-layout.ts';

type Branches<T> = Readonly<Record<'then' | 'otherwise', T>>;
type TriedBranches = Pick<Vote, 'draft' | 'then' | 'otherwise'>;

/** Evaluates this partition's part of a cross-partition transaction, and reserves its timestamps. */
export function voteOf(machine: Machine, { txn, votes }: Preparation): Vote {
  const { compares, then, otherwise } = partOf(txn, machine.partition);
  const stamp = machine.values.nextStamp();
  if ([...compares, ...then, ...otherwise].some(({ key }) => !machine.owns(key))) {
    const moved = { refusal: 'MOVED', results: [] } as const;
    return { partition: machine.partition, holds: false, then: moved, otherwise: moved, stamp };
  }
  const steps = { then: stepsOf(then), otherwise: stepsOf(otherwise) };
  const isDraft = hasTypedSteps(txn) || deletesMergingValue(machine, [...steps.then, ...steps.otherwise]);
  // Advance the clock, so that writes between the vote and the commit get later timestamps.
  machine.header.clock = isDraft ? stampOfStep(stamp, Math.max(then.length, otherwise.length)) : stamp;
  // The locks keep other local writes off these keys until the branch is applied, so its results are already known.
  const tried = isDraft
    ? tryAsDrafts(machine, steps, { stamp, readBytesMax: txn.readBytesMax })
    : tryOnRegisters(machine, steps, stamp);
  const withinLimit = (name: keyof Branches<unknown>): BranchVote => {
    const { refusal, results } = tried[name];
    const bytes = txnResultBytes([...votes.flatMap((vote) => vote[name].results), ...results]);
    // Drop the results of a refused branch. No client receives them, and they would be copied into the log of each
    // later participant.
    if (refusal !== null) return { ...tried[name], results: [] };
    return bytes > txn.readBytesMax ? { refusal: 'TXN_TOO_LARGE', results: [] } : tried[name];
  };
  const unguarded = refusalOfGuard(machine, compares);
  return {
    partition: machine.partition,
    deleteMarker: needsDeleteMarker(machine, [...steps.then, ...steps.otherwise]) ? nextMarker(machine) : undefined,
    draft: tried.draft,
    validity: validityOf(machine, txn),
    holds: compares.every((one) => compareHolds(machine, one)) && then.every((one) => hasArrived(machine, one)),
    then: unguarded === null ? withinLimit('then') : { refusal: unguarded.code, detail: unguarded.detail, results: [] },
    otherwise: withinLimit('otherwise'),
    stamp,
  };
}

export function stepsOf(operations: readonly CrossPartitionOperation[]): TxnOperation[] {
  return operations.filter((operation) => operation.kind !== 'letIn');
}

/** Such a delete merges too, so other regions need a marker for it. */
function deletesMergingValue(machine: Machine, steps: readonly TxnOperation[]): boolean {
  return (
    hasRule(machine.header.clusterVersion, 'mergingTransactions') &&
    steps.some(
      ({ kind, key }) => kind === 'delete' && (valueType(storedValueAt(machine, key)) ?? 'register') !== 'register',
    )
  );
}

/**
 * A delete writes nothing if its key is missing at the commit. An older write of another region then survives it, so the
 * key's timestamp would never show that this part has arrived by anti-entropy.
 */
function needsDeleteMarker({ header }: Machine, steps: readonly TxnOperation[]): boolean {
  return (
    hasRule(header.clusterVersion, 'marksDeletes') &&
    header.regions.size > 0 &&
    steps.some(({ kind }) => kind === 'delete')
  );
}

function tryOnRegisters(machine: Machine, steps: Branches<TxnOperation[]>, stamp: Stamp): TriedBranches {
  const tryBranch = (branch: readonly TxnOperation[]): BranchVote => {
    const evaluated = new NativeTxn(machine, { compares: [], then: branch, otherwise: [] });
    return {
      refusal: evaluated.refusal,
      results: evaluated.resultsWith((put) => stampOfSet(machine, put.namedLease, stamp)),
    };
  };
  return { then: tryBranch(steps.then), otherwise: tryBranch(steps.otherwise) };
}

function tryAsDrafts(
  machine: Machine,
  steps: Branches<TxnOperation[]>,
  given: { readonly stamp: Stamp; readonly readBytesMax: number },
): TriedBranches {
  const { timeMs } = machine.values.expiry;
  const then = new Draft(machine, steps.then, { ...given, timeMs, isVote: true });
  const otherwise = new Draft(machine, steps.otherwise, { ...given, timeMs, isVote: true });
  const marker = [...then.effects, ...otherwise.effects].includes('merges') ? nextMarker(machine) : null;
  const voteOn = ({ failure, results }: Draft): BranchVote => ({
    refusal: failure?.code ?? null,
    detail: failure?.detail,
    results,
  });
  return {
    draft: { timeMs, short: then.short, marker, then: then.effects, otherwise: otherwise.effects },
    then: voteOn(then),
    otherwise: voteOn(otherwise),
  };
}

/**
 * False for a `letIn` operation, which releases a held-back write of another region, if that write has not arrived yet.
 * Another region's transaction is applied only once every partition has its part.
 */
function hasArrived({ regions }: Machine, operation: CrossPartitionOperation): boolean {
  return operation.kind !== 'letIn' || regions.arrivals.hasWrite(operation.name, operation, operation.isLate);
}

export function stampOfSet({ header }: Machine, lease: string | null, stamp: Stamp): Stamp {
  if (lease === null || hasRule(header.clusterVersion, 'valueAttributes')) return stamp;
  return { ...stamp, replica: leaseMark(header.origin, { key: null }) };
}
