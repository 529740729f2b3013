import { isTypedStep } from '@skerry/api';
import { deadlineOf, neverMs } from '@skerry/crdt';
import { storedValueAt, type Machine } from '../machine.ts';
import type { CommandResult } from '../result.ts';
import { attemptId, partOf, type CrossPartitionTxn, type Validity, type Preparation } from './cross-partition-txn.ts';

/*
 * A transaction uses one time, but its partitions vote one after the other, and locks do not delay an expiry. If a value
 * that it read expires before the decision, the home partition aborts the attempt, and the client's node starts the next.
 */

export function validityOf(machine: Machine, txn: CrossPartitionTxn): Validity | undefined {
  const { compares, then, otherwise } = partOf(txn, machine.partition);
  const reads = [...compares, ...[...then, ...otherwise].filter((step) => step.kind === 'get' || isTypedStep(step))];
  const deadlines = reads.flatMap(({ key }) => deadlineOf(storedValueAt(machine, key)) ?? []);
  if (deadlines.length === 0) return undefined;
  const { timeMs } = machine.values.expiry;
  return {
    fromMs: Math.max(0, ...deadlines.filter((ms) => ms <= timeMs)),
    untilMs: Math.min(neverMs, ...deadlines.filter((ms) => ms > timeMs)),
  };
}

/**
 * From this restart on, the votes only have to agree with each other. The home's clock may be far ahead of theirs, or
 * the value may be written again and again with a deadline that is shorter than an attempt (I15).
 */
export const promptRestartsMax = 3;

/** True if all votes hold at the time of the decision. */
export function haveOneTime(home: Machine, { txn, votes }: Preparation): boolean {
  if (votes.every(({ validity }) => validity === undefined)) return true;
  const isRepeated = hasExpired(home, { ...txn, plan: txn.plan - promptRestartsMax });
  const timeMs = Math.max(
    isRepeated ? 0 : home.values.expiry.entryMs,
    ...votes.map(({ validity }) => validity?.fromMs ?? 0),
  );
  return votes.every(({ validity }) => validity === undefined || timeMs < validity.untilMs);
}

/** The result that the home partition records for such an attempt. One that a split ends is `notApplied`. */
export const expiredAttempt: CommandResult = { kind: 'refused', value: null, stamp: null };

/** The first attempt that no expiry has ended. A node that takes over the call arrives at the same one. */
export function currentAttempt(home: Machine, txn: CrossPartitionTxn): CrossPartitionTxn {
  let attempt = txn;
  while (hasExpired(home, attempt)) attempt = { ...attempt, plan: attempt.plan + 1 };
  return attempt;
}

function hasExpired(home: Machine, attempt: CrossPartitionTxn): boolean {
  const id = attemptId(attempt);
  const retryRecord = home.retries.find(id.client);
  return retryRecord !== null && home.resultOf(retryRecord, id)?.kind === expiredAttempt.kind;
}
