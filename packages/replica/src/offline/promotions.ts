import { Fifo, type NodeId } from '@skerry/base';
import { membersOf } from '@skerry/raft';
import { dotFromText, dotToText, type Dot } from '@skerry/crdt';

import type { OfflineCore } from './core.ts';
import { CopyWaits, type CopyWait } from './copy-waits.ts';
import type { Held } from './pending.ts';
import type { PendingWrite } from '../state/promotion/pending-write.ts';
import type { PeerMessage } from '../turn/peer-message.ts';
import { RefusedPushes } from './refused-pushes.ts';
import { Batcher, batchings } from '../turn/batcher.ts';

/** Pending writes handed to the leader and not seen to commit: their number and bytes. */
const inFlightMax = 4_096;
const inFlightBytesMax = 4 * 1_024 * 1_024;
/** Pending writes pushed to a peer without an answer: their number and bytes. */
const pushCountMax = 512;
const pushBytesMax = 2 * 1_024 * 1_024;
const pushAgainMs = 1_000;
/** A write of which one copy is enough is pushed after this long, if it was not promoted by then. */
const pushAfterMs = 50;
/** So many nodes keep a write that cannot be promoted, if there are so many. */
const copiesUnpromoted = 3;
const sweepEveryMs = 50;

interface SettleWait {
  readonly run: () => void;
  readonly isOpen: () => boolean;
}

/** What a peer was sent and has not confirmed: when, by dot, and the bytes of all. */
interface PushWindow {
  readonly sentMs: Map<Held, number>;
  bytes: number;
}

function pruneWaits<K, W extends SettleWait>(all: Map<K, W[]>): void {
  for (const [name, waits] of all) {
    const open = waits.filter((wait) => wait.isOpen());
    if (open.length === 0) all.delete(name);
    else if (open.length < waits.length) all.set(name, open);
  }
}

function confirm(window: PushWindow, held: Held): void {
  if (window.sentMs.size > 0 && window.sentMs.delete(held)) window.bytes -= held.bytes;
}

/** What happens to pending writes: pushed to the peers that can be reached, promoted when a leader can be. */
export class Promotions {
  readonly copyWaits: CopyWaits;
  readonly #partition: OfflineCore;
  /** Accepted by this node and not handed over, in the order of their dots. */
  readonly #own: Fifo<Held> = new Fifo();
  #ownBytes = 0;
  readonly #batcher: Batcher = new Batcher(batchings.promotions);
  /** Handed over, the oldest first. */
  readonly #sent: Fifo<Held> = new Fifo();
  /** Those of other nodes are to be looked at. */
  #sweepDue = true;
  #inFlight = 0;
  #inFlightBytes = 0;
  /** When promotion last came along: a leader was found, or a write was settled. */
  #progressMs = Number.NEGATIVE_INFINITY;
  #lastSweepMs = 0;
  /** By peer: when it was last sent each write that it has not confirmed. */
  readonly #pushed: Map<NodeId, PushWindow> = new Map();
  readonly #refused: RefusedPushes = new RefusedPushes();
  readonly #settleWaits: Map<string, SettleWait[]> = new Map();

  constructor(partition: OfflineCore) {
    this.#partition = partition;
    this.copyWaits = new CopyWaits(partition);
  }

  /** This node has these on its disk now. */
  durable(writes: readonly Held[]): void {
    const { node } = this.#partition.turn.options;
    for (const held of writes) if (held.origin === node) this.#addOwn(held);
  }

  #addOwn(held: Held): void {
    this.#own.push(held);
    this.#ownBytes += held.bytes;
  }

  #clearOwn(): void {
    this.#own.clear();
    this.#ownBytes = 0;
  }

  /** Runs `run` once `copies` replicas have the write durably. */
  whenCopies(held: Held, wait: CopyWait): void {
    this.copyWaits.add(held.write.op.dot, held, wait);
    if (this.copyWaits.pending.has(held)) this.#push(true);
  }

  /** Runs `run` when the write with this dot is settled here. */
  whenSettled(dotText: string, wait: SettleWait): void {
    const waits = this.#settleWaits.get(dotText) ?? [];
    waits.push(wait);
    this.#settleWaits.set(dotText, waits);
  }

  /** Forgets waits that nobody wants any more. */
  prune(): void {
    pruneWaits(this.#settleWaits);
  }

  settled(dot: Dot, held: Held | null): void {
    if (held !== null) {
      if (held.promotionSentMs !== null) {
        this.#inFlight--;
        this.#inFlightBytes -= held.bytes;
      }
      this.#progressMs = this.#partition.turn.now.monoMs;
      for (const pushed of this.#pushed.values()) confirm(pushed, held);
      this.copyWaits.pending.delete(held);
    }
    if (this.#settleWaits.size > 0) this.#runAll(this.#settleWaits, dotToText(dot), (wait) => wait.run());
  }

  /** A snapshot replaced the state; dots that nobody here held may be settled in it. */
  installed(): void {
    const { context } = this.#partition.state.header;
    for (const dotText of [...this.#settleWaits.keys()]) {
      const dot = dotFromText(dotText);
      if (dot !== null && context.has(dot)) this.#runAll(this.#settleWaits, dotText, (wait) => wait.run());
    }
  }

  /** What was handed over may be lost: all goes again, in order. */
  leaderChanged(): void {
    const { pending, turn } = this.#partition;
    this.#inFlight = 0;
    this.#inFlightBytes = 0;
    this.#progressMs = turn.now.monoMs;
    this.#sweepDue = true;
    this.#sent.clear();
    this.#clearOwn();
    for (const held of pending.all()) {
      held.promotionSentMs = null;
      if (held.durable && held.origin === turn.options.node) this.#addOwn(held);
    }
  }

  peerUp(_node: NodeId): void {
    this.#sweepDue = true;
    this.#push(this.#partition.leader === null);
  }

  peerDown(node: NodeId): void {
    this.#pushed.delete(node);
  }

  tick(): void {
    this.copyWaits.tick();
    const { pending, turn } = this.#partition;
    if (pending.count === 0 || turn.now.monoMs - this.#lastSweepMs < sweepEveryMs) return;
    this.#lastSweepMs = turn.now.monoMs;
    this.#sweepDue = true;
    this.#push(this.#partition.leader === null);
  }

  /**
   * Hands pending writes to the leader, as many as have room: first those that a call waits for, then what was handed over
   * long ago, then those of this node in the order of their dots, then those whose origin stays away.
   */
  pump(): void {
    const { pending, canPropose } = this.#partition;
    if (pending.count === 0) {
      this.#clearOwn();
      this.#sent.clear();
      return;
    }
    if (!canPropose) return;
    const commands: Uint8Array[] = [];
    if (
      this.#handOverWanted(commands) &&
      this.#handOverAgain(commands) &&
      this.#handOverOwn(commands) &&
      this.#sweepDue
    )
      this.#sweepDue = !this.#handOverForeign(commands);
    this.#send(commands);
  }

  // Each of these answers false if there was no room for all.

  #handOverWanted(commands: Uint8Array[]): boolean {
    for (const held of this.#partition.gates.wanted()) {
      if (held.promotionSentMs === null && !this.#takeWithSeen(held, commands)) return false;
    }
    return true;
  }

  #handOverAgain(commands: Uint8Array[]): boolean {
    const { turn } = this.#partition;
    const before = turn.now.monoMs - turn.options.timing.forwardRetryMs;
    for (let held = this.#sent.peek(); held !== undefined; held = this.#sent.peek()) {
      if (!held.released) {
        if ((held.promotionSentMs ?? 0) > before) return true;
        this.#take(held, commands);
      }
      this.#sent.shift();
    }
    return true;
  }

  #handOverOwn(commands: Uint8Array[]): boolean {
    const { pending, turn } = this.#partition;
    if (this.#own.size === 0) return true;
    const { monoMs } = turn.now;
    if (this.#inFlight > 0 && this.#batcher.waits(monoMs, { count: this.#own.size, bytes: this.#ownBytes }))
      return true;
    this.#batcher.sent(monoMs);
    for (let held = this.#own.peek(); held !== undefined; held = this.#own.peek()) {
      if (!held.released && held.promotionSentMs === null) {
        const hasRoom = pending.isForeign(held.write.key)
          ? this.#takeWithSeen(held, commands)
          : this.#take(held, commands);
        if (!hasRoom) return false;
      }
      this.#own.shift();
      this.#ownBytes -= held.bytes;
    }
    return true;
  }

  #handOverForeign(commands: Uint8Array[]): boolean {
    const { pending, turn, isLeader, config } = this.#partition;
    const since = turn.now.monoMs - turn.options.timing.promotionGraceMs;
    const members = new Set(membersOf(config));
    for (const held of pending.foreign()) {
      // Who is no member does not hand it to the leader.
      const isDue = held.heldSinceMs <= since || (isLeader && !members.has(held.origin));
      if (!held.durable || held.promotionSentMs !== null || !isDue) continue;
      if (!this.#take(held, commands)) return false;
    }
    return true;
  }

  /**
   * With what this node had seen of the key, if that is not under way yet: a clamped stamp could come out above its
   * successor's.
   */
  #takeWithSeen(held: Held, commands: Uint8Array[]): boolean {
    for (const seen of this.#partition.pending.ofKey(held.write.key)) {
      if (seen.promotionSentMs === null && seen.durable && !this.#take(seen, commands)) return false;
      if (seen === held) break;
    }
    return true;
  }

  /** False: no room. */
  #take(held: Held, commands: Uint8Array[]): boolean {
    if (held.promotionSentMs === null) {
      if (this.#inFlight >= inFlightMax) return false;
      if (this.#inFlight > 0 && this.#inFlightBytes + held.bytes > inFlightBytesMax) return false;
      this.#inFlight++;
      this.#inFlightBytes += held.bytes;
    }
    held.promotionSentMs = this.#partition.turn.now.monoMs;
    this.#sent.push(held);
    commands.push(held.command);
    return true;
  }

  receive(from: NodeId, message: Extract<PeerMessage, { kind: 'push' | 'pushed' | 'settledAsk' }>): void {
    const { pending, state } = this.#partition;
    if (message.kind === 'push') return this.receivePush(from, message.writes);
    if (message.kind === 'pushed') return this.#receivePushed(from, message.dots);
    const dots = message.dots.filter((dot) => state.header.context.has(dot));
    if (dots.length === 0) return;
    this.#partition.persistCommit();
    pending.acknowledge({ kind: 'commitHeld', from, dots });
  }

  receivePush(from: NodeId, writes: readonly PendingWrite[]): void {
    const { pending, turn, clock, state } = this.#partition;
    const dots: Dot[] = [];
    const { monoMs } = turn.now;
    const isHere = (dot: Dot): boolean => state.header.context.has(dot) || pending.find(dot) !== null;
    for (const write of writes) {
      const { dot, stamp } = write.write.op;
      clock.observe(stamp);
      if (state.header.context.has(dot)) this.#partition.persistCommit();
      if (!isHere(dot)) {
        const isFull = turn.storageFull || pending.isFull(turn.options.limits);
        if (isFull || this.#refused.isAfterOne(dot, isHere, monoMs)) {
          this.#refused.refuse(dot, monoMs);
          continue;
        }
        pending.holdReceived(write).addHolder(from);
      }
      dots.push(dot);
    }
    pending.acknowledge({ kind: 'pushHeld', from, dots });
  }

  #receivePushed(from: NodeId, dots: readonly Dot[]): void {
    const pushed = this.#pushed.get(from);
    for (const dot of dots) {
      const held = this.#partition.pending.find(dot);
      if (held === null) continue;
      if (pushed !== undefined) confirm(pushed, held);
      held.addHolder(from);
    }
    this.copyWaits.confirm(from, dots);
    this.#push(this.#partition.leader === null);
  }

  /**
   * Pushes to the peers that keep copies what they are not known to hold; `all`: also what was accepted just now. While promotion
   * comes along only what a call waits for: a backlog would cost every node a sync to hold what it is about to get from the log.
   */
  #push(all: boolean): void {
    const { turn, id, pending, canPropose } = this.#partition;
    if (pending.count === 0) return;
    const now = turn.now.monoMs;
    const isPromoting = !all && canPropose && now - this.#progressMs < pushAgainMs;
    const awaited = this.copyWaits.pending;
    if (isPromoting && awaited.size === 0) return;
    for (const peer of this.#partition.keepers(canPropose ? 0 : copiesUnpromoted)) {
      const pushed = this.#pushed.get(peer) ?? { sentMs: new Map<Held, number>(), bytes: 0 };
      this.#pushed.set(peer, pushed);
      const writes: PendingWrite[] = [];
      for (const held of isPromoting ? awaited : pending.all()) {
        // Also to the node that accepted it: that may have lost its disk, and says if not.
        if (!held.durable || held.isHeldBy(peer)) continue;
        const sentMs = pushed.sentMs.get(held);
        if (sentMs !== undefined && now - sentMs < pushAgainMs) continue;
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
      if (writes.length > 0) turn.send(peer, { kind: 'push', partition: id, writes });
    }
  }

  #send(commands: readonly Uint8Array[]): void {
    const { isLeader, leader, turn, id, proposals } = this.#partition;
    if (commands.length === 0) return;
    if (isLeader) for (const command of commands) proposals.add(command, null);
    else if (leader !== null) turn.send(leader, { kind: 'forward', partition: id, number: 0, commands });
  }

  #runAll<K, T>(waits: Map<K, T[]>, name: K, run: (wait: T) => void): void {
    const found = waits.get(name);
    if (found === undefined) return;
    waits.delete(name);
    for (const wait of found) run(wait);
  }
}
