import { assert, type PartitionId } from '@skerry/base';
import { isReadStep, type TxnOperation } from '@skerry/api';
import type { Stamp } from '@skerry/crdt';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { remoteTxnFeature, recordFeature, crossPartitionTxnFeature } from '../upgrades/features.ts';
import { deleteKey, storedValueAt, type ChangeDefinitions, type Machine } from '../machine.ts';
import { list } from '../encoding/record.ts';
import type { CommandResult } from '../result.ts';
import type { RetryRecord } from '../retries/retry-table.ts';
import {
  attemptId,
  branchOf,
  ending,
  nameLayout,
  participantsOf,
  partition,
  partOf,
  preparationFields,
  resultsOf,
  shortKeysOf,
  attemptKey,
  locksOfTxn,
  type Ending,
  type Preparation,
  type TxnAttemptName,
  type CrossPartitionTxn,
  writeSetOf,
} from './cross-partition-txn.ts';
import { markerOf } from './markers.ts';
import type { CrossPartitionOperation } from './txn-layout.ts';
import type { WriteResult } from '../values/values.ts';
import { writeSetLayout, type TxnWriteSet } from '../regions/write-set.ts';
import { reservedKeysOf } from './cross-partition-state.ts';
import { applySteps, requestShares } from './steps.ts';
import { stampOfSet, stepsOf, voteOf } from './votes.ts';
import { expiredAttempt, haveOneTime } from './one-time.ts';
import { deadlineMsOf } from '../values/write-request.ts';
import { dependenciesOfTxn } from '../global/txn-dependencies.ts';

/**
 * The commands of the two-phase commit of a cross-partition transaction, in protocol order. The home partition is its
 * coordinator. `id` identifies the command in the receiving partition, whose leader ignores duplicates while it is
 * proposing one.
 */
export type CrossPartitionCommand =
  /**
   * Records in partition 0, which every node hosts, that cross-partition transactions are in use. Nodes that join later
   * must support them.
   */
  | { readonly kind: 'txnInUse' }
  /**
   * Like `txnInUse`, for transactions that other regions must apply atomically. It also goes to the transaction's home
   * partition.
   */
  | { readonly kind: 'txnAbroad' }
  /** Makes a participant lock its keys and vote. It goes to one participant after the other. */
  | ({ readonly kind: 'txnPrepare'; readonly id: CommandId } & Preparation)
  /**
   * Returns all votes to the home partition. It is a separate kind so that a late duplicate of `txnPrepare` is not
   * mistaken for it.
   */
  | ({ readonly kind: 'txnDecide'; readonly id: CommandId } & Preparation)
  /**
   * Asks the home partition whether the transaction has ended. The sender is either the node that must respond to the
   * client, or a waiting participant. If the transaction was aborted, the home partition notifies the partitions in
   * `holders`.
   */
  | { readonly kind: 'txnAsk'; readonly id: CommandId; readonly holders: readonly PartitionId[] }
  /** Like `txnAsk` from a participant, for a transaction whose `plan` is not 0. */
  | { readonly kind: 'txnAskOf'; readonly name: TxnAttemptName; readonly holders: readonly PartitionId[] }
  /** Carries the decision from the home partition to each other participant. */
  | ({ readonly kind: 'txnEnd' } & EndFields)
  /** Like `txnEnd`. `whole` is the write set, which other regions need to apply the transaction atomically. */
  | ({ readonly kind: 'txnEndWhole'; readonly whole: TxnWriteSet } & EndFields)
  /** A participant confirms to the home partition that it has applied the decision. */
  | {
      readonly kind: 'txnEnded';
      readonly id: CommandId;
      readonly name: TxnAttemptName;
      readonly partition: PartitionId;
    };

interface EndFields {
  readonly id: CommandId;
  readonly name: TxnAttemptName;
  readonly end: Ending;
}

export const crossPartitionCommands: ChangeDefinitions<CrossPartitionCommand> = {
  txnInUse: {
    code: 31,
    fields: {},
    apply: ({ header }) => recordFeature(crossPartitionTxnFeature, header),
  },
  txnAbroad: {
    code: 32,
    fields: {},
    apply({ header }) {
      recordFeature(crossPartitionTxnFeature, header);
      recordFeature(remoteTxnFeature, header);
    },
  },
  txnPrepare: { code: 26, fields: { id: commandId, ...preparationFields }, apply: prepare },
  txnDecide: { code: 30, fields: { id: commandId, ...preparationFields }, apply: prepare },
  txnAsk: {
    code: 27,
    fields: { id: commandId, holders: list(partition) },
    apply: (machine, { id, holders }) => queryOutcome(machine, { id, home: machine.partition, plan: 0 }, holders),
  },
  txnAskOf: {
    code: 34,
    fields: { name: nameLayout, holders: list(partition) },
    apply: (machine, { name, holders }) => queryOutcome(machine, name, holders),
  },
  txnEnd: {
    code: 28,
    fields: { id: commandId, name: nameLayout, end: ending },
    apply: (machine, ended) => applyDecision(machine, ended, undefined),
  },
  txnEndWhole: {
    code: 33,
    fields: { id: commandId, name: nameLayout, end: ending, whole: writeSetLayout },
    apply(machine, { whole: writeSet, ...ended }) {
      recordFeature(remoteTxnFeature, machine.header);
      applyDecision(machine, ended, writeSet);
    },
  },
  txnEnded: {
    code: 29,
    fields: { id: commandId, name: nameLayout, partition },
    apply({ crossPartition: all }, { name, partition: from }) {
      // `left` lists the participants that have not confirmed the decision yet.
      const decision = all.decisions.get(attemptKey(name));
      if (decision !== undefined) all.decide({ ...decision, left: decision.left.filter((one) => one !== from) });
    },
  },
};

function queryOutcome(machine: Machine, name: TxnAttemptName, holders: readonly PartitionId[]): void {
  const { id } = name;
  const retryRecord = machine.retryRecordOf(id, machine.header.retryHorizonMs);
  if (retryRecord === null || hasEnded(retryRecord, id)) {
    const result = retryRecord === null ? null : machine.resultOf(retryRecord, id);
    const code = retryRecord === null || retryRecord.revived ? 'SESSION_EXPIRED' : 'SEQUENCE_ANSWERED';
    machine.outcome.results.push({ id, result: result ?? { kind: 'error', code } });
  } else if (!wasRestarted(machine, name)) return;
  if (holders.length > 0) abort(machine, name, holders);
}

/** True if the home partition aborted this attempt because of a split or an expiry. The client's write is then still undecided. */
function wasRestarted({ retries }: Machine, name: TxnAttemptName): boolean {
  return retries.outcomeOf(attemptId(name)) !== null;
}

/**
 * Notes in the retry record that the attempt has ended, so that commands for it that are still in flight have no effect.
 */
function recordAttemptEnded(machine: Machine, id: CommandId, result: CommandResult = { kind: 'notApplied' }): void {
  const retryRecord = machine.internalRetryRecordOf(id);
  if (!retryRecord.done.has(id.sequence))
    machine.retries.finish(id.client, retryRecord, { sequence: id.sequence, result });
}

function applyDecision(machine: Machine, { id, name, end }: EndFields, writeSet: TxnWriteSet | undefined): void {
  const { header, outcome } = machine;
  const one = machine.crossPartition.prepared.get(attemptKey(name));
  if (one !== undefined) {
    // During a legacy re-seeding, ignore the decision, because its writes would be lost when the state is replaced. The
    // home partition resends it. A closing split cannot wait, since re-seeding needs a region with the same hash
    // ranges. The writes then go into the new region log, which is applied again after the re-seeding.
    if (header.reseeding !== null && header.split.stage !== 'closes') return;
    recordWriteSet(machine, one.preparation.txn, writeSet);
    applyBranch(machine, one.preparation, end);
    releasePart(machine, one.preparation);
  }
  recordAttemptEnded(machine, id);
  outcome.ended.push(name);
}

/**
 * Locks this partition's keys and adds its vote, or decides if this is the home partition and all votes are in. The
 * keys are free, because the command has waited for conflicting locks.
 */
function prepare(machine: Machine, { id, txn, votes }: Preparation & { readonly id: CommandId }): void {
  const { header, partition: localPartition } = machine;
  // If another participant has forgotten the transaction and prepares a late duplicate, the home partition aborts that.
  const retryRecord =
    localPartition === txn.home ? machine.retryRecordOf(id, header.retryHorizonMs) : machine.internalRetryRecordOf(id);
  const participants = participantsOf(txn);
  if (
    retryRecord === null ||
    hasEnded(retryRecord, id) ||
    (localPartition === txn.home && wasRestarted(machine, txn))
  ) {
    // Either the client has fenced the transaction, or this is a late duplicate. In the second case the participants
    // already know the outcome, and only confirm it.
    if (localPartition === txn.home) abort(machine, txn, participants);
    return;
  }
  if (header.reseeding !== null) {
    if (localPartition === txn.home && header.split.stage === 'closes') endAsNotApplied(machine, txn, retryRecord);
    return;
  }
  recordFeature(crossPartitionTxnFeature, header);
  const isPrepared = machine.crossPartition.prepared.has(attemptKey(txn));
  // No new transaction is prepared while a split is closing. The command is resent after the split.
  if (!isPrepared && header.split.stage === 'closes') return;
  // The same holds while a global write may change a value that the transaction depends on.
  const { open } = machine.values.global;
  if (!isPrepared && !open.isEmpty && open.firstKeyIn(dependenciesOfTxn(txn)) !== null) return;
  if (!isPrepared) for (const recording of machine.recordings) recording.recordVote(attemptKey(txn), header.applied);
  const all = isPrepared ? votes : [...votes, voteOf(machine, { txn, votes })];
  if (localPartition === txn.home && all.length === participants.length)
    return decide(machine, { txn, votes: all }, retryRecord);
  if (isPrepared) return;
  machine.crossPartition.prepare({ preparation: { txn, votes: all }, touch: locksOfTxn(partOf(txn, localPartition)) });
}

/**
 * Ends the transaction as not applied, like any write during a legacy re-seeding. It cannot stay open, because a split
 * is waiting for its locks.
 */
function endAsNotApplied(machine: Machine, txn: CrossPartitionTxn, retryRecord: RetryRecord): void {
  const { id } = txn;
  const result = { kind: 'notApplied' } as const;
  machine.retries.finish(id.client, retryRecord, { sequence: id.sequence, result });
  machine.outcome.results.push({ id, result });
  abort(machine, txn, participantsOf(txn));
}

/**
 * Commits or aborts in the home partition. All participants hold their locks, so this is the transaction's
 * linearization point.
 */
function decide(machine: Machine, { txn, votes }: Preparation, retryRecord: RetryRecord): void {
  const { id, home, plan } = txn;
  // `holds` is true if a participant's comparisons succeeded.
  const holds = votes.every((vote) => vote.holds);
  const short = holds ? shortKeysOf({ txn, votes }) : [];
  const chosen = short.length > 0 ? 'short' : holds ? 'then' : 'otherwise';
  const branch = branchOf(chosen);
  const { refusal = null, detail } = votes.find((vote) => vote[branch].refusal !== null)?.[branch] ?? {};
  if (refusal === 'MOVED' || votes.some((vote) => vote.then.refusal === 'MOVED')) {
    recordAttemptEnded(machine, attemptId(txn));
    return abort(machine, txn, participantsOf(txn));
  }
  if (!haveOneTime(machine, { txn, votes })) {
    recordAttemptEnded(machine, attemptId(txn), expiredAttempt);
    return abort(machine, txn, participantsOf(txn));
  }
  const evaluatedResult: CommandResult =
    refusal === null
      ? {
          kind: 'txn',
          succeeded: chosen === 'then',
          results: resultsOf(txn, votes, branch),
          ...(short.length > 0 && { short }),
        }
      : { kind: 'error', code: refusal, ...(detail !== undefined && { detail }) };
  const result =
    id.idempotency === undefined ? evaluatedResult : machine.idempotency.runOnce(id.idempotency, () => evaluatedResult);
  const end = refusal === null && result === evaluatedResult ? chosen : 'neither';
  machine.retries.finish(id.client, retryRecord, { sequence: id.sequence, result });
  machine.outcome.results.push({ id, result });
  const isReplicatedAtomically = end !== 'neither' && machine.header.features.has(remoteTxnFeature);
  const writeSet = isReplicatedAtomically ? writeSetOf(txn, votes, branch) : undefined;
  recordWriteSet(machine, txn, writeSet);
  applyBranch(machine, { txn, votes }, end);
  releasePart(machine, { txn, votes });
  const left = participantsOf(txn).filter((one) => one !== home);
  machine.crossPartition.decide({ name: { id, home, plan }, end, left, whole: writeSet });
}

/**
 * Aborts the transaction and schedules the notification of `holders`, which may still hold locks. If a decision is
 * already recorded, they receive that instead.
 */
function abort(machine: Machine, { id, home, plan }: TxnAttemptName, holders: readonly PartitionId[]): void {
  const all = machine.crossPartition;
  const text = attemptKey({ id, home, plan });
  if (all.decisions.has(text)) return;
  const prepared = all.prepared.get(text);
  if (prepared !== undefined) releasePart(machine, prepared.preparation);
  all.decide({ name: { id, home, plan }, end: 'neither', left: holders.filter((one) => one !== home) });
}

function hasEnded(retryRecord: RetryRecord, { sequence }: CommandId): boolean {
  return retryRecord.revived || retryRecord.done.has(sequence) || sequence < retryRecord.answeredBelow;
}

/** If this partition writes for the transaction, adds the full write set to its region-log entry. */
function recordWriteSet(machine: Machine, txn: CrossPartitionTxn, writeSet: TxnWriteSet | undefined): void {
  if (writeSet === undefined) return;
  const ownKeys = new Set(locksOfTxn(partOf(txn, machine.partition)).writes);
  if (writeSet.writes.some(({ key }) => ownKeys.has(key))) machine.values.own.markAsTxnPart(writeSet);
}

/** Applies this partition's part of the chosen branch. */
function applyBranch(machine: Machine, { txn, votes }: Preparation, end: Ending): void {
  const vote = votes.find((one) => one.partition === machine.partition);
  if (end === 'neither' || vote === undefined) return;
  const branch = branchOf(end);
  if (machine.values.expiry.hasUnpublished) machine.values.publishExpiriesOf(txn[branch]);
  machine.values.history.note = txn.id.note ?? null;
  machine.outcome.txnParts.push({ txn, branch });
  const part = partOf(txn, machine.partition);
  const { draft, stamp } = vote;
  if (draft === undefined) applyLastWrites(machine, part[branch], stamp);
  else {
    const { results } = vote[branch];
    applySteps(machine, stepsOf(part[branch]), { stamp, timeMs: draft.timeMs, effects: draft[branch], results });
    if (end === 'short') requestShares(machine, stepsOf(part.then), draft.short);
  }
  for (const recording of machine.recordings) {
    const keys = new Set(part[branch].flatMap((step) => (isReadStep(step) ? [] : step.key)));
    recording.recordCommit(attemptKey(txn), machine.header.applied, [...keys]);
  }
}

/** Unlocks this partition's keys, and makes the transfers of shares that the reservation has delayed. */
function releasePart(machine: Machine, { txn, votes }: Preparation): void {
  const { crossPartition, values } = machine;
  const prepared = crossPartition.prepared.get(attemptKey(txn));
  crossPartition.release(attemptKey(txn));
  const marker = markerOf(votes.find((one) => one.partition === machine.partition));
  if (marker !== null) values.settle(marker);
  for (const key of prepared === undefined ? [] : reservedKeysOf(prepared)) {
    const value = storedValueAt(machine, key);
    if (value !== null) values.applyFollowUp(key, value);
  }
}

/** Applies a branch without typed steps. If it writes a key several times, only the last write is applied. */
function applyLastWrites(machine: Machine, operations: readonly CrossPartitionOperation[], stamp: Stamp): void {
  const lastWrites = new Map(operations.filter((one) => !isReadStep(one)).map((one) => [one.key, one]));
  for (const operation of lastWrites.values()) {
    if (operation.kind === 'letIn') machine.regions.arrivals.release(operation.name);
    else if (operation.kind === 'delete') deleteKey(machine, operation.key);
    else if (operation.kind === 'set')
      applyPreparedSet(machine, operation, stampOfSet(machine, operation.lease ?? null, stamp));
  }
}

function applyPreparedSet(
  machine: Machine,
  { key, value, lease, expiry, flags = '0' }: Extract<TxnOperation, { kind: 'set' }>,
  stamp: Stamp,
): void {
  const request = { type: 'register', value, flags: BigInt(flags), expiresAtMs: deadlineMsOf(expiry) } as const;
  const write = (): WriteResult => machine.values.write(key, request, lease ?? null, stamp);
  if ('stamp' in write()) return;
  // Another region has changed the key to another type since the vote.
  deleteKey(machine, key);
  assert('stamp' in write(), 'what is decided cannot fail', { key });
}
