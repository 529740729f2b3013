import { Fifo, type NodeId } from '@skerry/base';
import { membersOf } from '@skerry/raft';
import { dotFromText, dotToText, type Dot } from '@skerry/crdt';

import { sentBytesMax } from '../group/space.ts';
import type { OfflineContext } from './offline-context.ts';
import { ReplicationWaits, type ReplicationWait } from './replication-waits.ts';
import type { HeldWrite } from './pending.ts';
import type { PendingWrite } from '../state/offline/pending-write.ts';
import type { PeerMessage } from '../messages/peer-message.ts';
import { RefusedPushes } from './refused-pushes.ts';
import { Batcher, batchPolicies } from '../node/batcher.ts';

/** Limits on the number and size of pending writes that were sent to the leader and are not committed yet. */
const inFlightMax = 4_096;
const inFlightBytesMax = 4 * 1_024 * 1_024;
/** Limits on the number and size of pending writes that were pushed to one peer and are not confirmed yet. */
const pushCountMax = 512;
const pushBytesMax = 2 * 1_024 * 1_024;
const pushRetryMs = 1_000;
/** A write with `w` = 1 is pushed to peers only if it has not been promoted within this time. */
const pushAfterMs = 50;
/** The number of nodes that store a write while it cannot be promoted, if the region has that many. */
const unpromotedCopyCount = 3;
const sweepEveryMs = 50;

interface SettleWait {
  readonly run: () => void;
  readonly isOpen: () => boolean;
}

/** The unconfirmed pushes to one peer: when each write was sent, and their total size. */
interface PushWindow {
  readonly sentMs: Map<HeldWrite, number>;
  bytes: number;
}

function pruneWaits<K, W extends SettleWait>(all: Map<K, W[]>): void {
  for (const [name, waits] of all) {
    const open = waits.filter((wait) => wait.isOpen());
    if (open.length === 0) all.delete(name);
    else if (open.length < waits.length) all.set(name, open);
  }
}

function confirm(window: PushWindow, held: HeldWrite): void {
  if (window.sentMs.size > 0 && window.sentMs.delete(held)) window.bytes -= held.bytes;
}

/**
 * Pushes pending writes to reachable peers, and sends them to the leader for promotion (entry into the Raft log) when
 * one is reachable. `PendingWrites` defines the terms.
 */
export class Promotions {
  readonly replicationWaits: ReplicationWaits;
  readonly #replica: OfflineContext;
  /** Writes that this node accepted and has not sent to the leader, in dot order. */
  readonly #unsent: Fifo<HeldWrite> = new Fifo();
  #unsentBytes = 0;
  readonly #batcher: Batcher = new Batcher(batchPolicies.promotions);
  /** Writes that were sent to the leader, oldest first. */
  readonly #sent: Fifo<HeldWrite> = new Fifo();
  /** True if the writes that other nodes accepted need to be checked for promotion. */
  #shouldCheckForeign = true;
  #inFlightCount = 0;
  #inFlightBytes = 0;
  /** When promotion last made progress: the leader changed, or a write was settled. */
  #progressMs = Number.NEGATIVE_INFINITY;
  #lastSweepMs = 0;
  /** The unconfirmed pushes to each peer. */
  readonly #pushWindows: Map<NodeId, PushWindow> = new Map();
  readonly #refused: RefusedPushes = new RefusedPushes();
  readonly #settleWaits: Map<string, SettleWait[]> = new Map();

  constructor(replica: OfflineContext) {
    this.#replica = replica;
    this.replicationWaits = new ReplicationWaits(replica);
  }

  /** Called when these writes have become durable on this node. */
  onDurable(writes: readonly HeldWrite[]): void {
    const { node } = this.#replica.nodeContext.options;
    for (const held of writes) if (held.origin === node) this.#addUnsent(held);
  }

  #addUnsent(held: HeldWrite): void {
    this.#unsent.push(held);
    this.#unsentBytes += held.bytes;
  }

  #clearUnsent(): void {
    this.#unsent.clear();
    this.#unsentBytes = 0;
  }

  /** Runs `run` once `copies` replicas have the write durably. */
  whenReplicated(held: HeldWrite, wait: ReplicationWait): void {
    this.replicationWaits.add(held.write.op.dot, held, wait);
    if (this.replicationWaits.pending.has(held)) this.#push(true);
  }

  /** Runs `run` when the write with this dot is settled here. */
  whenSettled(dotText: string, wait: SettleWait): void {
    const waits = this.#settleWaits.get(dotText) ?? [];
    waits.push(wait);
    this.#settleWaits.set(dotText, waits);
  }

  /** Drops cancelled waits. */
  prune(): void {
    pruneWaits(this.#settleWaits);
  }

  onSettled(dot: Dot, held: HeldWrite | null): void {
    if (held !== null) {
      if (held.promotionSentMs !== null) {
        this.#inFlightCount--;
        this.#inFlightBytes -= held.bytes;
      }
      this.#progressMs = this.#replica.nodeContext.now.monoMs;
      for (const pushed of this.#pushWindows.values()) confirm(pushed, held);
      this.replicationWaits.pending.delete(held);
    }
    if (this.#settleWaits.size > 0) this.#runAll(this.#settleWaits, dotToText(dot), (wait) => wait.run());
  }

  /** Called after a snapshot is installed. It may have settled awaited writes that this node never stored. */
  onSnapshotInstalled(): void {
    const { context } = this.#replica.state.header;
    for (const dotText of [...this.#settleWaits.keys()]) {
      const dot = dotFromText(dotText);
      if (dot !== null && context.has(dot)) this.#runAll(this.#settleWaits, dotText, (wait) => wait.run());
    }
  }

  /** Queues all writes again in order, because those sent to the previous leader may be lost. */
  leaderChanged(): void {
    const { pending, nodeContext } = this.#replica;
    this.#inFlightCount = 0;
    this.#inFlightBytes = 0;
    this.#progressMs = nodeContext.now.monoMs;
    this.#shouldCheckForeign = true;
    this.#sent.clear();
    this.#clearUnsent();
    for (const held of pending.all()) {
      held.promotionSentMs = null;
      if (held.durable && held.origin === nodeContext.options.node) this.#addUnsent(held);
    }
  }

  peerUp(_node: NodeId): void {
    this.#shouldCheckForeign = true;
    this.#push(this.#replica.leader === null);
  }

  peerDown(node: NodeId): void {
    this.#pushWindows.delete(node);
  }

  tick(): void {
    this.replicationWaits.tick();
    const { pending, nodeContext } = this.#replica;
    if (pending.count === 0 || nodeContext.now.monoMs - this.#lastSweepMs < sweepEveryMs) return;
    this.#lastSweepMs = nodeContext.now.monoMs;
    this.#shouldCheckForeign = true;
    this.#push(this.#replica.leader === null);
  }

  /**
   * Sends pending writes to the leader, up to the in-flight limits, in this order:
   *
   * 1. Writes that a consistent call waits for.
   * 2. Writes that were sent long ago and need a retry.
   * 3. This node's own writes, in dot order.
   * 4. Writes that the accepting node has not promoted in time.
   */
  sendToLeader(): void {
    const { pending, canPropose } = this.#replica;
    if (pending.count === 0) {
      this.#clearUnsent();
      this.#sent.clear();
      return;
    }
    if (!canPropose) return;
    const commands: Uint8Array[] = [];
    if (
      this.#takeAwaited(commands) &&
      this.#takeRetries(commands) &&
      this.#takeOwn(commands) &&
      this.#shouldCheckForeign
    )
      this.#shouldCheckForeign = !this.#takeForeign(commands);
    this.#send(commands);
  }

  // Each of the next four methods adds writes to `commands`, and returns false if it reached the in-flight limits.

  #takeAwaited(commands: Uint8Array[]): boolean {
    for (const held of this.#replica.pendingWriteBarriers.awaitedWrites()) {
      if (held.promotionSentMs === null && !this.#takeWithPredecessors(held, commands)) return false;
    }
    return true;
  }

  #takeRetries(commands: Uint8Array[]): boolean {
    const { nodeContext } = this.#replica;
    const before = nodeContext.now.monoMs - nodeContext.options.timing.forwardRetryMs;
    for (let held = this.#sent.peek(); held !== undefined; held = this.#sent.peek()) {
      if (!held.released) {
        if ((held.promotionSentMs ?? 0) > before) return true;
        this.#take(held, commands);
      }
      this.#sent.shift();
    }
    return true;
  }

  #takeOwn(commands: Uint8Array[]): boolean {
    const { pending, nodeContext } = this.#replica;
    // If other writes are sent in this turn, these share their Raft round.
    if (this.#unsent.size === 0 || (commands.length === 0 && this.#waitsForBatch())) return true;
    this.#batcher.recordSend(nodeContext.now.monoMs);
    for (let held = this.#unsent.peek(); held !== undefined; held = this.#unsent.peek()) {
      if (!held.released && held.promotionSentMs === null) {
        const hasRoom = pending.hasForeignWrite(held.write.key)
          ? this.#takeWithPredecessors(held, commands)
          : this.#take(held, commands);
        if (!hasRoom) return false;
      }
      this.#unsent.shift();
      this.#unsentBytes -= held.bytes;
    }
    return true;
  }

  #takeForeign(commands: Uint8Array[]): boolean {
    const { pending, nodeContext, isLeader, config } = this.#replica;
    const since = nodeContext.now.monoMs - nodeContext.options.timing.promotionGraceMs;
    const members = new Set(membersOf(config));
    for (const held of pending.foreign()) {
      // A node that is not a member of the group does not send its writes to the leader itself.
      const shouldPromote = held.heldSinceMs <= since || (isLeader && !members.has(held.origin));
      if (!held.durable || held.promotionSentMs !== null || !shouldPromote) continue;
      if (!this.#take(held, commands)) return false;
    }
    return true;
  }

  /**
   * The writes of a series wait for a batch. With a Raft round for each, the sync of the next write would queue behind
   * that of the log. While a caller waits for a receipt, they wait only for the round in progress.
   */
  #waitsForBatch(): boolean {
    if (this.#settleWaits.size > 0 && this.#inFlightCount === 0) return false;
    const ready = { count: this.#unsent.size, bytes: this.#unsentBytes };
    return this.#batcher.shouldWait(this.#replica.nodeContext.now.monoMs, ready);
  }

  /**
   * Takes `held` after the key's earlier unsent writes. Otherwise an earlier write's clamped timestamp could exceed its
   * successor's.
   */
  #takeWithPredecessors(held: HeldWrite, commands: Uint8Array[]): boolean {
    for (const earlier of this.#replica.pending.ofKey(held.write.key)) {
      if (earlier.promotionSentMs === null && earlier.durable && !this.#take(earlier, commands)) return false;
      if (earlier === held) break;
    }
    return true;
  }

  /** Adds the write to `commands`, or returns false if the in-flight limits are reached. */
  #take(held: HeldWrite, commands: Uint8Array[]): boolean {
    if (held.promotionSentMs === null) {
      if (this.#inFlightCount >= inFlightMax || this.#inFlightBytes >= sentBytesMax(this.#replica)) return false;
      if (this.#inFlightCount > 0 && this.#inFlightBytes + held.bytes > inFlightBytesMax) return false;
      this.#inFlightCount++;
      this.#inFlightBytes += held.bytes;
    }
    held.promotionSentMs = this.#replica.nodeContext.now.monoMs;
    this.#sent.push(held);
    commands.push(held.command);
    return true;
  }

  /**
   * `push` carries pending writes, and `pushed` confirms them. `settledAsk` is a query for which of some dots are
   * settled here.
   */
  receive(from: NodeId, message: Extract<PeerMessage, { kind: 'push' | 'pushed' | 'settledAsk' }>): void {
    const { pending, state } = this.#replica;
    if (message.kind === 'push') return this.receivePush(from, message.writes);
    if (message.kind === 'pushed') return this.#receivePushed(from, message.dots);
    const dots = message.dots.filter((dot) => state.header.context.has(dot));
    if (dots.length === 0) return;
    this.#replica.persistCommit();
    pending.acknowledgeWhenDurable({ kind: 'commitHeld', from, dots });
  }

  receivePush(from: NodeId, writes: readonly PendingWrite[]): void {
    const { pending, nodeContext, clock, state } = this.#replica;
    const dots: Dot[] = [];
    const { monoMs } = nodeContext.now;
    const isKnown = (dot: Dot): boolean => state.header.context.has(dot) || pending.find(dot) !== null;
    for (const write of writes) {
      const { dot, stamp } = write.write.op;
      clock.observe(stamp);
      if (state.header.context.has(dot)) this.#replica.persistCommit();
      if (!isKnown(dot)) {
        const lacksSpace = write.write.op.body.type === 'delete' ? nodeContext.storageStalled : nodeContext.storageFull;
        const isFull = lacksSpace || pending.isFull(nodeContext.options.limits);
        if (isFull || this.#refused.followsRefusedWrite(dot, isKnown, monoMs)) {
          this.#refused.refuse(dot, monoMs);
          continue;
        }
        pending.holdReceived(write).addHolder(from);
      }
      dots.push(dot);
    }
    pending.acknowledgeWhenDurable({ kind: 'pushHeld', from, dots });
  }

  #receivePushed(from: NodeId, dots: readonly Dot[]): void {
    const pushed = this.#pushWindows.get(from);
    for (const dot of dots) {
      const held = this.#replica.pending.find(dot);
      if (held === null) continue;
      if (pushed !== undefined) confirm(pushed, held);
      held.addHolder(from);
    }
    this.replicationWaits.confirm(from, dots);
    this.#push(this.#replica.leader === null);
  }

  /**
   * Pushes pending writes to the peers that are not known to have them. With `all`, this includes writes that were just
   * accepted. While promotion makes progress, only writes that wait for `w` are pushed: a backlog would cost every node
   * a sync for data that it is about to get from the log.
   */
  #push(all: boolean): void {
    const { nodeContext, id, pending, canPropose } = this.#replica;
    if (pending.count === 0) return;
    const now = nodeContext.now.monoMs;
    const isPromoting = !all && canPropose && now - this.#progressMs < pushRetryMs;
    const awaited = this.replicationWaits.pending;
    if (isPromoting && awaited.size === 0) return;
    for (const peer of this.#replica.pushTargets(canPropose ? 0 : unpromotedCopyCount)) {
      const pushed = this.#pushWindows.get(peer) ?? { sentMs: new Map<HeldWrite, number>(), bytes: 0 };
      this.#pushWindows.set(peer, pushed);
      const writes: PendingWrite[] = [];
      for (const held of isPromoting ? awaited : pending.all()) {
        // Push even to the node that accepted the write, which may have lost its disk. If it has the write, it just
        // confirms.
        if (!held.durable || held.isHeldBy(peer)) continue;
        const sentMs = pushed.sentMs.get(held);
        if (sentMs !== undefined && now - sentMs < pushRetryMs) continue;
        const isEarly = !all && !isPromoting && now - held.heldSinceMs < pushAfterMs;
        if (isEarly && !awaited.has(held)) continue;
        if (sentMs === undefined) {
          const { size } = pushed.sentMs;
          if (size >= pushCountMax || (size > 0 && pushed.bytes + held.bytes > pushBytesMax)) break;
          pushed.bytes += held.bytes;
        }
        pushed.sentMs.set(held, now);
        writes.push(held);
      }
      if (writes.length > 0) nodeContext.send(peer, { kind: 'push', partition: id, writes });
    }
  }

  #send(commands: readonly Uint8Array[]): void {
    const { isLeader, leader, nodeContext, id, proposals } = this.#replica;
    if (commands.length === 0) return;
    if (isLeader) for (const command of commands) proposals.add(command, null);
    else if (leader !== null) nodeContext.send(leader, { kind: 'forward', partition: id, number: 0, commands });
  }

  #runAll<K, T>(waits: Map<K, T[]>, name: K, run: (wait: T) => void): void {
    const found = waits.get(name);
    if (found === undefined) return;
    waits.delete(name);
    for (const wait of found) run(wait);
  }
}
