import type { RegionId, ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { uncheckedBytesMax } from '../../group/space.ts';
import type { Command } from '../../state/command.ts';
import type { GlobalMessage } from '../../state/global/messages.ts';
import { decodeRegionEntry } from '../../state/regions/region-entry.ts';
import { covers, type Positions } from '../../state/regions/region-record.ts';
import { laterPositions } from '../../state/values/tombstones.ts';
import { Exchange, interruptedAfterMs, type Comparison, type QueuedCommand } from './exchange.ts';
import type { ExchangeResponse } from './requests.ts';
import type { LinkMessage } from '../frames/link-message.ts';
import type { LogReceiver } from '../log/log-receiver.ts';
import type { PageTransfers } from './page-transfers.ts';
import type { RegionHeartbeats } from '../beats/region-heartbeats.ts';

/** A region that has not sent its digests after this many times `linkRetryMs` may be unable to, so another can take over. */
const digestsRetriesMax = 5;
/**
 * The links of a region that was offline return at about the same time. A suspended exchange therefore gets this many
 * times `linkRetryMs` to resume, before another region starts to send the same data.
 */
const takeOverRetries = 3;

/** An exchange that fetches another region's state, as opposed to a routine comparison. */
export interface CatchUp {
  readonly partition: number;
  readonly region: RegionId;
  /** The start on the monotonic clock, which tells the exchanges with one region apart. */
  readonly startedMs: number;
  readonly elapsedMs: number;
  readonly mergedCount: number;
  readonly isCompleted: boolean;
}

/** An exchange, with what decides whether it may run. */
interface Slot {
  readonly exchange: Exchange;
  readonly startedMs: number;
  /** The log that the other region wrote at the start, which identifies its life. Undefined until a heartbeat names it. */
  life: ReplicaId | undefined;
  /** When the connection to that region was last lost. */
  disconnectedMs: number;
  /** Since when that region has been reachable, or null if it is not. */
  reachableSinceMs: number | null;
  /** How long the exchange has waited since its last progress while the region was reachable, as of `checkedMs`. */
  waitedMs: number;
  checkedMs: number;
}

interface AntiEntropyParts {
  readonly send: (to: RegionId, message: LinkMessage) => void;
  readonly heartbeats: RegionHeartbeats;
  readonly transfers: PageTransfers;
  readonly logReceiver: LogReceiver;
  readonly onAdopted: (region: RegionId) => void;
}

/**
 * Schedules the leader's {@link Exchange}s, at most one for each region. The oldest one that can make progress runs, and
 * comparisons come last. An exchange is *suspended* while its region is unreachable or does not respond. It then keeps
 * its progress, but holds back no log entries and lets other exchanges run (I29).
 */
export class AntiEntropy {
  /** Called when an exchange has taken the removals that `region` had applied at `positions`. */
  onRemovalsTaken: (region: RegionId, positions: Positions) => void = () => {};
  readonly #replica: ReplicaContext;
  readonly #parts: AntiEntropyParts;
  /** Oldest first. */
  readonly #slots: Map<RegionId, Slot> = new Map();
  /** The last completed catch-up from each region. */
  readonly #completed: Map<RegionId, CatchUp> = new Map();
  #running: Exchange | null = null;
  /** The merge commands that are proposed and not yet applied, oldest first, each with its exchange. */
  #unapplied: { readonly exchange: Exchange; readonly bytes: number }[] = [];
  #isRemovalsOnly = false;
  #count = 0;
  #finishedMs = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaContext, parts: AntiEntropyParts) {
    this.#replica = replica;
    this.#parts = parts;
    parts.logReceiver.onPropose = (origin, first, entries) => this.#onEntriesProposed(origin, first, entries);
  }

  /** False if there is no exchange, or all are suspended. */
  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** The catch-ups that have received digests, even if they are suspended, and the last completed one from each region. */
  get catchUps(): CatchUp[] {
    const open = [...this.#slots.values()].filter(
      ({ exchange }) => exchange.comparison === null && exchange.positions !== null && !this.#isRemovalsOnly,
    );
    return [...this.#completed.values(), ...open.map((slot) => this.#describe(slot))];
  }

  #describe({ exchange: { peer, mergedCount, outcome }, startedMs }: Slot): CatchUp {
    const { id, nodeContext } = this.#replica;
    const elapsedMs = nodeContext.now.monoMs - startedMs;
    return { partition: id, region: peer, startedMs, elapsedMs, mergedCount, isCompleted: outcome === 'completed' };
  }

  /** Starts an exchange, unless another can run or the merges of the last one may not have been applied yet. Returns true if it has. */
  begin(region: RegionId): boolean {
    const { now, options } = this.#replica.nodeContext;
    const isEnough = (slot: Slot): boolean =>
      slot.exchange.comparison === null && (slot.exchange.peer === region || !this.#isSuspended(slot));
    if (now.monoMs - this.#finishedMs < options.timing.linkRetryMs || [...this.#slots.values()].some(isEnough))
      return false;
    // A comparison with the same region is replaced, because it may be waiting for the entries that this exchange skips.
    this.#slots.delete(region);
    this.#start(region, null);
    return true;
  }

  /** Starts a comparison. Returns false if it cannot start yet. */
  beginComparison(region: RegionId, comparison: Comparison): boolean {
    if (this.#isRemovalsOnly || this.isRunning || this.#slots.has(region)) return false;
    this.#start(region, comparison);
    return true;
  }

  /** While this is set, exchanges take only removals. A change drops the open exchanges, whose merged values stay. */
  setRemovalsOnly(isRemovalsOnly: boolean): void {
    if (isRemovalsOnly === this.#isRemovalsOnly) return;
    this.#isRemovalsOnly = isRemovalsOnly;
    this.#slots.clear();
    this.tick();
  }

  clear(): void {
    this.#slots.clear();
    this.#running = null;
    this.#unapplied = [];
    this.#parts.logReceiver.holdBack(null);
  }

  regionGone(region: RegionId): void {
    const slot = this.#slots.get(region);
    if (slot === undefined) return;
    slot.disconnectedMs = this.#replica.nodeContext.now.monoMs;
    slot.exchange.interrupt();
    // An exchange without digests has no progress to keep.
    if (slot.exchange.positions === null) this.#slots.delete(region);
    this.tick();
  }

  receive(from: RegionId, message: ExchangeResponse): void {
    const slot = this.#slots.get(from);
    if (slot === undefined) return;
    this.#check(slot);
    this.#slots.get(from)?.exchange.receive(message);
    this.tick();
  }

  /** Call it for each applied entry. */
  onApplied(commands: readonly Command[], globalMessages: readonly GlobalMessage[]): void {
    // A commit may have been proposed before the digests arrived.
    for (const message of globalMessages) this.onGlobalMessage(message);
    if (this.#unapplied.length === 0 || this.#replica.state.header.term !== this.#replica.currentTerm) return;
    for (const { kind } of commands) if (kind === 'joinValues' || kind === 'adoptOutcomes') this.#unapplied.shift();
  }

  /** Call it when a message of a global call is proposed, whichever region's log it belongs to. */
  onGlobalMessage(message: GlobalMessage | undefined): void {
    if (message?.kind !== 'commit') return;
    for (const { exchange } of this.#slots.values()) if (isAdopting(exchange)) exchange.onCommit(message);
  }

  tick(): void {
    if (this.#slots.size === 0 && this.#running === null) return;
    for (const slot of this.#slots.values()) this.#check(slot);
    for (const { exchange, reachableSinceMs } of this.#slots.values()) {
      exchange.proposeQueued();
      if (reachableSinceMs !== null) exchange.request.probeIfDue();
    }
    const running = (this.#running = this.#choose());
    this.#parts.logReceiver.holdBack(running !== null && isAdopting(running) ? running.positions : null);
    if (running === null) return;
    running.advance(this.#isSettledFor(running), this.#unapplied.length === 0);
    if (running.outcome === 'open') return;
    if (running.outcome === 'completed' && this.#isRemovalsOnly)
      this.onRemovalsTaken(running.peer, running.positions ?? new Map());
    else if (running.outcome === 'completed' && running.comparison === null) this.#onAdopted(running);
    this.tick();
  }

  #start(peer: RegionId, comparison: Comparison | null): void {
    const { monoMs } = this.#replica.nodeContext.now;
    const exchange: Exchange = new Exchange(this.#replica, {
      number: this.#nextNumber(),
      peer,
      comparison,
      isRemovalsOnly: this.#isRemovalsOnly,
      send: (message) => this.#parts.send(peer, message),
      propose: (command) => this.#propose(exchange, command),
    });
    const times = { disconnectedMs: Number.NEGATIVE_INFINITY, reachableSinceMs: monoMs, checkedMs: monoMs };
    this.#slots.set(peer, { exchange, startedMs: monoMs, life: undefined, waitedMs: 0, ...times });
    this.tick();
  }

  /**
   * A late response to an earlier exchange must not match this one. Terms separate the leaders of one log, but they repeat after a region
   * is rebuilt (which changes its log) or restored (which happens at another time).
   */
  #nextNumber(): number {
    const { state, currentTerm, nodeContext } = this.#replica;
    const offset = state.header.origin + Math.max(0, Math.floor(nodeContext.clocks.wallMs()));
    return offset + currentTerm * 1_000_000 + (++this.#count % 1_000_000);
  }

  /** Brings the slot up to date, or removes it if its exchange is over. */
  #check(slot: Slot): void {
    const { exchange } = slot;
    const { peer } = exchange;
    const { heartbeats, transfers } = this.#parts;
    const progressMs = Math.max(exchange.progressMs, transfers.progressMs(peer));
    const { now, options } = this.#replica.nodeContext;
    const { monoMs } = now;
    if (progressMs >= slot.checkedMs) slot.waitedMs = 0;
    else if (slot.reachableSinceMs !== null && exchange.isWaiting) slot.waitedMs += monoMs - slot.checkedMs;
    slot.checkedMs = monoMs;
    // A page counts as a sign of life too, because heartbeats may be waiting behind it.
    const isAlive = heartbeats.isUp(peer) || monoMs - progressMs < options.timing.linkRetryMs;
    const isReachable = isAlive && Math.max(heartbeats.lastReceivedMs(peer), progressMs) > slot.disconnectedMs;
    slot.reachableSinceMs = isReachable ? (slot.reachableSinceMs ?? monoMs) : null;
    if (monoMs - progressMs > interruptedAfterMs) exchange.interrupt();
    if (exchange.outcome !== 'open' || this.#isObsolete(slot)) this.#slots.delete(peer);
  }

  #isObsolete(slot: Slot): boolean {
    const { peer, comparison } = slot.exchange;
    const { regions, header } = this.#replica.state;
    const life = this.#parts.heartbeats.of(peer)?.heartbeat.origin;
    slot.life ??= life;
    // A rebuilt or restored region lacks some of the writes that the positions of its earlier life claim.
    if (life !== undefined && life !== slot.life) return true;
    if (comparison !== null && header.uncompared?.has(peer) !== true) return true;
    // Tombstone collection no longer waits for an evicted region, and could overtake the merge of its pages.
    return regions.isEvicted(peer);
  }

  #isSuspended({ exchange, reachableSinceMs, waitedMs }: Slot): boolean {
    const { linkRetryMs } = this.#replica.nodeContext.options.timing;
    const waitMsMax = exchange.positions === null ? digestsRetriesMax * linkRetryMs : interruptedAfterMs;
    return reachableSinceMs === null || waitedMs > waitMsMax;
  }

  #choose(): Exchange | null {
    const { now, options } = this.#replica.nodeContext;
    let comparison: Exchange | null = null;
    let delayMs = 0;
    for (const slot of this.#slots.values()) {
      const { exchange, reachableSinceMs } = slot;
      if (reachableSinceMs === null || this.#isSuspended(slot)) {
        if (exchange.comparison === null && exchange.positions !== null)
          delayMs = takeOverRetries * options.timing.linkRetryMs;
      } else if (exchange.comparison !== null) comparison ??= exchange;
      else if (now.monoMs - reachableSinceMs >= delayMs) return exchange;
    }
    return comparison;
  }

  /** True if the state has every write that an earlier leader, a log or another exchange has proposed and `exchange` must see. */
  #isSettledFor(exchange: Exchange): boolean {
    const { state, currentTerm } = this.#replica;
    if (state.header.term !== currentTerm || !this.#parts.logReceiver.isHoldBackComplete) return false;
    return this.#unapplied.every((other) => other.exchange === exchange);
  }

  #propose(exchange: Exchange, { bytes, values, historyBytes = 0 }: QueuedCommand): boolean {
    const unappliedBytes = this.#unapplied.reduce((sum, merge) => sum + merge.bytes, 0);
    if (values !== null && unappliedBytes >= uncheckedBytesMax(this.#replica)) return false;
    if (!this.#replica.proposals.add(bytes, null, { decodeBytes: bytes.length })) return false;
    if (values === null) return true;
    this.#unapplied.push({ exchange, bytes: bytes.length + historyBytes });
    for (const { exchange: other } of this.#slots.values())
      if (other !== exchange && isAdopting(other))
        for (const { key, isPresent } of values) if (isPresent) other.markStale(key);
    return true;
  }

  /** Reports the entries that a suspended exchange would have held back. */
  #onEntriesProposed(origin: ReplicaId, first: number, entries: readonly Uint8Array[]): void {
    if ([...this.#slots.values()].some(({ exchange }) => exchange.hasGlobalWrites))
      for (const entry of entries) this.onGlobalMessage(decodeRegionEntry(entry).fields?.global);
    for (const { exchange } of this.#slots.values()) {
      const count = isAdopting(exchange) ? (exchange.positions?.get(origin) ?? 0) - first + 1 : 0;
      for (const entry of entries.slice(0, Math.max(0, count)))
        for (const { key } of decodeRegionEntry(entry).effects) exchange.markStale(key);
    }
  }

  /** Drops the other exchanges, except those that have begun to fetch more than this region has now. */
  #onAdopted({ peer, positions, mergedCount }: Exchange): void {
    const { state, nodeContext, linkCounters } = this.#replica;
    const slot = this.#slots.get(peer);
    if (slot !== undefined) this.#completed.set(peer, this.#describe(slot));
    const reached = laterPositions(state.regions.positions(), positions ?? new Map());
    for (const [region, { exchange }] of this.#slots)
      if (!isAdopting(exchange) || covers(reached, exchange.positions ?? new Map())) this.#slots.delete(region);
    linkCounters.exchanges++;
    linkCounters.exchangedValues += mergedCount;
    this.#finishedMs = nodeContext.now.monoMs;
    this.#parts.onAdopted(peer);
  }
}

function isAdopting({ comparison }: Exchange): boolean {
  return comparison === null;
}
