import type { Answer } from '@skerry/api';
import type { NodeId, PartitionId } from '@skerry/base';
import { compareStamps, equalDots, equalStamps, valueDigest, valueStamp, type Value } from '@skerry/crdt';
import { withPendingWrite } from '../offline/local-views.ts';
import { copyOfPending, type PendingWrite } from '../state/offline/pending-write.ts';
import { laterPositions } from '../state/values/tombstones.ts';
import type { Responder } from '../node/responder.ts';
import type { ReplicaValue, PeerMessage } from '../messages/peer-message.ts';
import type { PeerRequests, PeerResponse } from '../node/peer-requests.ts';
import type { NodeContext } from '../node/node-context.ts';
import { timedOutRead } from '../writes/answers.ts';
import type { ReadableReplica } from './readable-replica.ts';

/** A read waits this long for the confirmations of its repairs, unless links are slow. */
const repairMsMax = 100;

export interface ReplicaReadParts {
  readonly replicas: readonly ReadableReplica[];
  readonly places: { isRemote(partition: PartitionId): boolean };
  readonly peerRequests: PeerRequests;
  /** The positions that this node reports to sessions have changed. */
  readonly onRepaired: () => void;
}

interface ReplicaRead {
  readonly key: string;
  readonly r: number;
  readonly timeoutMs: number | null;
  readonly responder: Responder;
  readonly answerOf: (value: Value | null, replica: ReadableReplica) => Answer;
}

type View = Extract<PeerResponse, { kind: 'replicaView' }>;

/** The result of a read: the newest committed value, and the pending writes of all consulted nodes. */
interface Newest {
  readonly key: string;
  readonly copy: ReplicaValue;
  readonly writes: readonly PendingWrite[];
}

/** Local reads with `r` above 1, which merge the views of several replicas and repair the stale ones before they respond. */
export class ReplicaReads {
  readonly #nodeContext: NodeContext;
  readonly #parts: ReplicaReadParts;

  constructor(nodeContext: NodeContext, parts: ReplicaReadParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  read({ id }: ReadableReplica, { key, r, timeoutMs, responder, answerOf }: ReplicaRead): void {
    const { replicas, places, peerRequests } = this.#parts;
    const nodeContext = this.#nodeContext;
    // The object is replaced if this node leaves the group meanwhile.
    const replica = (): ReadableReplica => replicas[id] as ReadableReplica;
    // Only a hinted read is served without a replica here, and it consults the hint nodes.
    const isHinted = places.isRemote(id);
    const eligibleNodes = (): readonly NodeId[] =>
      isHinted ? [nodeContext.options.node, ...replica().pushTargets(r)] : replica().replicas();
    const views = new Map<NodeId, View>();
    let unrepaired: Set<NodeId> | null = null;
    let answer: Answer = timedOutRead;
    const finish = (): void => {
      peerRequests.open.delete(ask);
      responder.answer(answer);
    };
    const onRepaired = (node: NodeId): void => {
      if (unrepaired?.delete(node) === true && unrepaired.size === 0) finish();
    };
    const finishIfEnough = (): void => {
      const nodes = eligibleNodes();
      const count = nodes.filter((node) => node === nodeContext.options.node || views.has(node)).length;
      if (count === 0 || count < Math.min(r, nodes.length)) return;
      const newest = newestOf(replica(), key, [...views.values()]);
      answer = answerOf(mergedView(replica(), newest), replica());
      const stale = isHinted ? [] : [...views].filter(([node, view]) => this.#sendRepair(node, view, newest));
      unrepaired = new Set([nodeContext.options.node, ...stale.map(([node]) => node)]);
      this.#repair(replica(), newest);
      const done = (): void => onRepaired(nodeContext.options.node);
      if (
        replica()
          .pending.ofKey(key)
          .some(({ durable, origin }) => !durable && origin !== nodeContext.options.node)
      )
        replica().pending.acknowledgeWhenDurable({ kind: 'repairHeld', done });
      else done();
      if (unrepaired.size > 0)
        nodeContext.at(nodeContext.now.monoMs + Math.max(repairMsMax, 2 * nodeContext.roundTrips.slowestMs), finish);
    };
    const onResponse = (from: NodeId, response: PeerResponse): void => {
      if (response.kind === 'repaired') return onRepaired(from);
      if (response.kind !== 'replicaView' || unrepaired !== null) return;
      if (response.writes.length > 0) replica().promotions.receivePush(from, response.writes);
      views.set(from, { ...response, partition: id, writes: response.writes.map(copyOfPending) });
      finishIfEnough();
    };
    const ask = peerRequests.add({ onResponse });
    if (timeoutMs !== null) nodeContext.atDeadline(nodeContext.now.monoMs + timeoutMs, responder.isOpen, finish);
    peerRequests.repeat(ask, responder.isOpen, () => {
      if (unrepaired === null) finishIfEnough();
      for (const node of unrepaired === null ? eligibleNodes() : [])
        if (nodeContext.connected.has(node) && !views.has(node))
          nodeContext.send(node, { kind: 'viewAsk', partition: id, ask, key });
    });
  }

  /** `viewAsk` requests this replica's view of a key, and `repair` carries a newer value for it. */
  receive(replica: ReadableReplica, from: NodeId, message: Extract<PeerMessage, { kind: 'viewAsk' | 'repair' }>): void {
    const { ask, key } = message;
    const { id, pending } = replica;
    if (message.kind === 'repair') {
      this.#repair(replica, message);
      const done = (): void => this.#nodeContext.send(from, { kind: 'repaired', partition: id, ask });
      return pending.acknowledgeWhenDurable({ kind: 'repairHeld', done });
    }
    const copy = replicaValueOf(replica, key);
    const writes = pending.ofKey(key).filter(({ durable }) => durable);
    this.#nodeContext.send(from, { kind: 'replicaView', partition: id, ask, writes, copy });
  }

  /**
   * Sends a peer the value and the pending writes that its view lacks. Returns true if the peer will confirm the
   * repair.
   */
  #sendRepair(node: NodeId, view: View, { key, copy, writes }: Newest): boolean {
    const { partition } = view;
    const missing = writes.filter((one) => !view.writes.some((theirs) => isSameWrite(one, theirs)));
    if (missing.length > 0) this.#nodeContext.send(node, { kind: 'push', partition, writes: missing });
    if (missing.length === 0 && !isNewer(key, copy, view.copy)) return false;
    this.#nodeContext.send(node, { kind: 'repair', partition, ask: view.ask, key, copy });
    return true;
  }

  /** Repairs this node's view. */
  #repair(replica: ReadableReplica, { key, copy }: Pick<Newest, 'key' | 'copy'>): void {
    const { id, state, newerRemoteValues, clock } = replica;
    if (this.#parts.places.isRemote(id)) return;
    if (!state.owns(key) || !isNewer(key, copy, replicaValueOf(replica, key))) return;
    newerRemoteValues.record(key, copy);
    // A later write at this node must replace the value (I6).
    if (copy.value !== null) clock.observe(valueStamp(copy.value));
    this.#parts.onRepaired();
  }
}

function replicaValueOf({ state, newerRemoteValues }: ReadableReplica, key: string): ReplicaValue {
  const positions = laterPositions(state.regions.positions(), state.regions.positionsAhead());
  const own = { value: state.read(key)?.value ?? null, applied: state.applied, positions };
  return newerRemoteValues.replicaValueOf(key, state.applied) ?? own;
}

/** All replicas apply one log, so the highest index has the newest value. A merge would undo a delete whose tombstone was collected. */
function newestOf(replica: ReadableReplica, key: string, views: readonly View[]): Newest {
  let copy = replicaValueOf(replica, key);
  const writes: PendingWrite[] = replica.pending.ofKey(key).filter(({ durable }) => durable);
  for (const view of views) {
    if (view.copy.applied > copy.applied) copy = view.copy;
    for (const one of view.writes)
      if (!replica.context.has(one.write.op.dot) && !writes.some((known) => isSameWrite(one, known))) writes.push(one);
  }
  return { key, copy, writes: writes.sort((a, b) => compareStamps(a.write.op.stamp, b.write.op.stamp)) };
}

function mergedView({ state }: ReadableReplica, { copy, writes }: Newest): Value | null {
  let { value } = copy;
  for (const op of state.duplicates.distinctOperations(writes, value))
    value = withPendingWrite(value, op, state.header.context);
  return value;
}

function isNewer(
  key: string,
  { value: a, applied }: ReplicaValue,
  { value: b, applied: before }: ReplicaValue,
): boolean {
  if (applied <= before) return false;
  if (a === null || b === null) return a !== b;
  const [first, second] = [valueDigest(key, a), valueDigest(key, b)];
  return first.high !== second.high || first.low !== second.low || !equalStamps(valueStamp(a), valueStamp(b));
}

function isSameWrite(a: PendingWrite, b: PendingWrite): boolean {
  return equalDots(a.write.op.dot, b.write.op.dot);
}
