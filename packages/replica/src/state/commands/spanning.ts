import { assert, type PartitionId } from '@skerry/base';
import type { TxnOperation } from '@skerry/api';
import type { Stamp } from '@skerry/crdt';
import { commandId, type CommandId } from '../command-id.ts';
import { abroadFeature, noteFeature, spanningFeature } from '../features.ts';
import { leaseMark } from '../legacy/lease-mark.ts';
import { deleteKey, type Changes, type Machine } from '../machine.ts';
import { NativeTxn } from '../program/native.ts';
import { list } from '../record.ts';
import type { CommandResult, TxnResult } from '../result.ts';
import type { Session } from '../sessions.ts';
import {
  attemptId,
  ending,
  nameLayout,
  participantsOf,
  partition,
  partOf,
  preparationFields,
  resultsOf,
  textOfName,
  touchOfTxn,
  type Ending,
  type Preparation,
  type SpanningName,
  type SpanningTxn,
  type Vote,
  wholeOf,
} from '../transactions/spanning-txn.ts';
import type { LetIn, SpanningOperation } from '../transactions/txn-layout.ts';
import type { WriteResult } from '../values/values.ts';
import { wholeLayout, type Whole } from '../regions/whole.ts';
import { isFinalized } from '../cluster-version.ts';

/**
 * What a transaction over several partitions puts into their logs, in this order. `id`: names it in the log that it is for, where a leader
 * takes no second copy while it has one.
 */
export type SpanningCommand =
  /** To partition 0, which every node has: whoever comes later has to understand them. */
  | { readonly kind: 'txnInUse' }
  /** Likewise, and to the home of one that other regions are to see as a whole. */
  | { readonly kind: 'txnAbroad' }
  /** To each participant in turn. */
  | ({ readonly kind: 'txnPrepare'; readonly id: CommandId } & Preparation)
  /** Back to its home, with all votes. A kind of its own: a late copy of what came first must not be taken for it. */
  | ({ readonly kind: 'txnDecide'; readonly id: CommandId } & Preparation)
  /** To its home: is it over? A node asks that has to answer its client, or `holders`, which are told if it was given up. */
  | { readonly kind: 'txnAsk'; readonly id: CommandId; readonly holders: readonly PartitionId[] }
  /** The same from holders, of one whose plan is not 0. */
  | { readonly kind: 'txnAskOf'; readonly name: SpanningName; readonly holders: readonly PartitionId[] }
  /** From its home to each other participant. */
  | ({ readonly kind: 'txnEnd' } & End)
  /** The same of one that other regions are to see as a whole. */
  | ({ readonly kind: 'txnEndWhole'; readonly whole: Whole } & End)
  /** From a participant that knows the end to its home. */
  | {
      readonly kind: 'txnEnded';
      readonly id: CommandId;
      readonly name: SpanningName;
      readonly partition: PartitionId;
    };

interface End {
  readonly id: CommandId;
  readonly name: SpanningName;
  readonly end: Ending;
}

export const spanning: Changes<SpanningCommand> = {
  txnInUse: {
    code: 31,
    fields: {},
    apply: ({ header }) => noteFeature(spanningFeature, header),
  },
  txnAbroad: {
    code: 32,
    fields: {},
    apply({ header }) {
      noteFeature(spanningFeature, header);
      noteFeature(abroadFeature, header);
    },
  },
  txnPrepare: { code: 26, fields: { id: commandId, ...preparationFields }, apply: prepare },
  txnDecide: { code: 30, fields: { id: commandId, ...preparationFields }, apply: prepare },
  txnAsk: {
    code: 27,
    fields: { id: commandId, holders: list(partition) },
    apply: (machine, { id, holders }) => ask(machine, { id, home: machine.partition, plan: 0 }, holders),
  },
  txnAskOf: {
    code: 34,
    fields: { name: nameLayout, holders: list(partition) },
    apply: (machine, { name, holders }) => ask(machine, name, holders),
  },
  txnEnd: {
    code: 28,
    fields: { id: commandId, name: nameLayout, end: ending },
    apply: (machine, ended) => finish(machine, ended, undefined),
  },
  txnEndWhole: {
    code: 33,
    fields: { id: commandId, name: nameLayout, end: ending, whole: wholeLayout },
    apply(machine, { whole, ...ended }) {
      noteFeature(abroadFeature, machine.header);
      finish(machine, ended, whole);
    },
  },
  txnEnded: {
    code: 29,
    fields: { id: commandId, name: nameLayout, partition },
    apply({ spanning: all }, { name, partition: from }) {
      const decision = all.decisions.get(textOfName(name));
      if (decision !== undefined) all.decide({ ...decision, left: decision.left.filter((one) => one !== from) });
    },
  },
};

function ask(machine: Machine, name: SpanningName, holders: readonly PartitionId[]): void {
  const { id } = name;
  const session = machine.sessionOf(id, machine.header.sessionHorizonMs);
  if (session === null || isOver(session, id)) {
    const result = session === null ? null : machine.resultOf(session, id);
    const code = session === null || session.revived ? 'SESSION_EXPIRED' : 'SEQUENCE_ANSWERED';
    machine.outcome.results.push({ id, result: result ?? { kind: 'error', code } });
  } else if (!isOutdated(machine, name)) return;
  if (holders.length > 0) giveUp(machine, name, holders);
}

/** At its home: the attempt was given up for a split, and the write is still open. */
function isOutdated({ sessions }: Machine, name: SpanningName): boolean {
  return sessions.fateOf(attemptId(name)) !== null;
}

/** What is still on its way comes too late. */
function noteEnd(machine: Machine, id: CommandId): void {
  const session = machine.ownSessionOf(id);
  if (!session.done.has(id.sequence))
    machine.sessions.finish(id.client, session, { sequence: id.sequence, result: { kind: 'notApplied' } });
}

function finish(machine: Machine, { id, name, end }: End, whole: Whole | undefined): void {
  const { header, outcome } = machine;
  const one = machine.spanning.prepared.get(textOfName(name));
  if (one !== undefined) {
    // What took effect now would be gone when the state is replaced. Its home says it again. But a region takes a state only from one
    // with the same slices, so a split cannot wait for that: then it stands in the new log, which is applied once more.
    if (header.reseeding !== null && header.split.stage !== 'closes') return;
    note(machine, one.preparation.txn, { end, whole });
    carryOut(machine, one.preparation, end);
    machine.spanning.release(textOfName(name));
  }
  noteEnd(machine, id);
  outcome.ended.push(name);
}

/** Its keys are free: whoever held them has gone before this is called. */
function prepare(machine: Machine, { id, txn, votes }: Preparation & { readonly id: CommandId }): void {
  const { header, partition: here } = machine;
  // Should another one take a copy that comes after it has forgotten the end, the home gives that up.
  const session = here === txn.home ? machine.sessionOf(id, header.sessionHorizonMs) : machine.ownSessionOf(id);
  const participants = participantsOf(txn);
  if (session === null || isOver(session, id) || (here === txn.home && isOutdated(machine, txn))) {
    // Its client has had it fenced. Or this is a late copy: then the others know the end, and say so.
    if (here === txn.home) giveUp(machine, txn, participants);
    return;
  }
  if (header.reseeding !== null) {
    if (here === txn.home && header.split.stage === 'closes') refuse(machine, txn, session);
    return;
  }
  noteFeature(spanningFeature, header);
  const isKnown = machine.spanning.prepared.has(textOfName(txn));
  // It is said again, after the split.
  if (!isKnown && header.split.stage === 'closes') return;
  if (!isKnown) for (const recording of machine.recordings) recording.voted(textOfName(txn), header.applied);
  const all = isKnown ? votes : [...votes, voteOf(machine, { txn, votes })];
  if (here === txn.home && all.length === participants.length) return decide(machine, { txn, votes: all }, session);
  if (isKnown) return;
  machine.spanning.prepare({ preparation: { txn, votes: all }, touch: touchOfTxn(partOf(txn, here)) });
}

/** As any write while the state is being replaced; a split waits for its keys. */
function refuse(machine: Machine, txn: SpanningTxn, session: Session): void {
  const { id } = txn;
  const result = { kind: 'notApplied' } as const;
  machine.sessions.finish(id.client, session, { sequence: id.sequence, result });
  machine.outcome.results.push({ id, result });
  giveUp(machine, txn, participantsOf(txn));
}

/** All participants hold their keys, so this is the moment at which it takes effect. */
function decide(machine: Machine, { txn, votes }: Preparation, session: Session): void {
  const { id, home, plan } = txn;
  const succeeded = votes.every((vote) => vote.holds);
  const branch = succeeded ? 'then' : 'otherwise';
  const refusal = votes.map((vote) => vote[branch].refusal).find((code) => code !== null) ?? null;
  if (refusal === 'MOVED' || votes.some((vote) => vote.then.refusal === 'MOVED')) {
    noteEnd(machine, attemptId(txn));
    return giveUp(machine, txn, participantsOf(txn));
  }
  const own: CommandResult =
    refusal === null
      ? { kind: 'txn', succeeded, results: resultsOf(txn, votes, branch) }
      : { kind: 'error', code: refusal };
  const result = id.idempotency === undefined ? own : machine.idempotency.once(id.idempotency, () => own);
  const end = refusal === null && result === own ? branch : 'neither';
  machine.sessions.finish(id.client, session, { sequence: id.sequence, result });
  machine.outcome.results.push({ id, result });
  const isAbroad = end !== 'neither' && machine.header.features.has(abroadFeature);
  const whole = isAbroad ? wholeOf(txn, votes, end) : undefined;
  note(machine, txn, { end, whole });
  carryOut(machine, { txn, votes }, end);
  machine.spanning.release(textOfName(txn));
  const left = participantsOf(txn).filter((one) => one !== home);
  machine.spanning.decide({ name: { id, home, plan }, end, left, whole });
}

/** It is over, and these may not know it. Of what was decided they are told that. */
function giveUp({ spanning: all }: Machine, { id, home, plan }: SpanningName, holders: readonly PartitionId[]): void {
  const text = textOfName({ id, home, plan });
  if (all.decisions.has(text)) return;
  all.release(text);
  all.decide({ name: { id, home, plan }, end: 'neither', left: holders.filter((one) => one !== home) });
}

function isOver(session: Session, { sequence }: CommandId): boolean {
  return session.revived || session.done.has(sequence) || sequence < session.answeredBelow;
}

function voteOf(machine: Machine, { txn, votes }: Preparation): Vote {
  const { compares, then, otherwise } = partOf(txn, machine.partition);
  const stamp = machine.values.nextStamp();
  if ([...compares, ...then, ...otherwise].some(({ key }) => !machine.owns(key))) {
    const moved = { refusal: 'MOVED', results: [] } as const;
    return { partition: machine.partition, holds: false, then: moved, otherwise: moved, stamp };
  }
  // Whatever is written meanwhile has later ones.
  machine.header.clock = stamp;
  const branchOf = (name: 'then' | 'otherwise', all: readonly SpanningOperation[]): Vote['then'] => {
    const branch = all.filter((operation) => operation.kind !== 'letIn');
    // Nobody else changes these keys before the branch is applied, so its results are known now.
    const evaluated = new NativeTxn(machine, { compares: [], then: branch, otherwise: [] });
    const results = evaluated.resultsWith((put) => stampOfSet(machine, put.namedLease, stamp));
    const isTooLarge = bytesOf([...votes.flatMap((vote) => vote[name].results), ...results]) > txn.readBytesMax;
    const refusal = evaluated.refusal ?? (isTooLarge ? 'TXN_TOO_LARGE' : null);
    // Nobody is told them, and every log on the way would have them.
    return { refusal, results: refusal === null ? results : [] };
  };
  return {
    partition: machine.partition,
    holds:
      new NativeTxn(machine, { compares, then: [], otherwise: [] }).succeeded &&
      then.every((one) => isHere(machine, one)),
    then: branchOf('then', then),
    otherwise: branchOf('otherwise', otherwise),
    stamp,
  };
}

/** What another region wrote is let in once every partition has its part. */
function isHere({ regions }: Machine, operation: SpanningOperation): boolean {
  return operation.kind !== 'letIn' || regions.arrivals.has(operation.name, operation, operation.isLate);
}

function bytesOf(results: readonly TxnResult[]): number {
  return results.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
}

function stampOfSet({ header }: Machine, lease: string | null, stamp: Stamp): Stamp {
  if (lease === null || isFinalized(header.clusterVersion)) return stamp;
  return { ...stamp, replica: leaseMark(header.origin, { key: null }) };
}

/** What this partition writes for it is not all. */
function note(
  { partition: here, values }: Machine,
  txn: SpanningTxn,
  { end, whole }: { readonly end: Ending; readonly whole: Whole | undefined },
): void {
  if (whole === undefined || end === 'neither') return;
  if (partOf(txn, here)[end].some(({ kind }) => kind !== 'get')) values.own.isPartOf(whole);
}

/** This partition's part of the branch; of several writes of one key, the last. */
function carryOut(machine: Machine, { txn, votes }: Preparation, end: Ending): void {
  const vote = votes.find((one) => one.partition === machine.partition);
  if (end === 'neither' || vote === undefined) return;
  machine.values.history.note = txn.id.note ?? null;
  const last: Map<string, Exclude<TxnOperation, { kind: 'get' }> | LetIn> = new Map();
  for (const operation of partOf(txn, machine.partition)[end])
    if (operation.kind !== 'get') last.set(operation.key, operation);
  for (const operation of last.values()) {
    if (operation.kind === 'letIn') machine.regions.arrivals.letIn(operation.name);
    else if (operation.kind === 'delete') deleteKey(machine, operation.key);
    else setPrepared(machine, operation, stampOfSet(machine, operation.lease ?? null, vote.stamp));
  }
  for (const recording of machine.recordings)
    recording.committed(textOfName(txn), machine.header.applied, [...last.keys()]);
}

function setPrepared(
  machine: Machine,
  { key, value, lease, flags = '0' }: Extract<TxnOperation, { kind: 'set' }>,
  stamp: Stamp,
): void {
  const request = { type: 'register', value, flags: BigInt(flags) } as const;
  const write = (): WriteResult => machine.values.write(key, request, lease ?? null, stamp);
  if ('stamp' in write()) return;
  // Another region has made a value of another type of it meanwhile.
  deleteKey(machine, key);
  assert('stamp' in write(), 'what is decided cannot fail', { key });
}
