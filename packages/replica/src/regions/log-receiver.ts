import { DecodeError, Slab, type RegionId, type ReplicaId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import { commandBytes } from '../state/command.ts';
import { Decoding, keysToDecodeOf } from '../state/decoding.ts';
import { decodeEntryList, decodeRegionEntry } from '../state/regions/region-entry.ts';
import type { LogBatch } from '../ports/link.ts';
import type { Heard } from './heard.ts';
import type { LinkMessage } from './link-message.ts';
import { Batcher, batchings } from '../turn/batcher.ts';
import { linkNumberOf } from './link-number.ts';
import type { Positions } from '../state/regions/region-record.ts';
import { isFinalized } from '../state/cluster-version.ts';

/**
 * Entries and bytes of one origin proposed and not applied. All of them may be applied in one turn, which must stay well
 * below an election timeout on a slow machine: a leader that applies for longer loses its followers, again and again.
 */
const proposedCountMax = 2_048;
const proposedBytesMax = 1_024 * 1_024;
/** Bytes of those that wait for room. More are not taken, and above the half nothing is acknowledged, so that no more come. */
const waitingBytesMax = 16 * 1_024 * 1_024;
/** Entries and bytes in one command: some are written and applied while others are on their way. */
const commandCountMax = 256;
const commandBytesMax = 256 * 1_024;
/** Fewer entries are not worth a command that cuts them off. */
const cutCountMin = 64;
const keepAliveMs = 1_000;
/** So many times `linkRetryMs` a region that is heard of may take to send what was pulled: its line may be slow, and full. */
const slowPatience = 4;
/** Each acknowledgement is a frame, and a turn of two nodes at the other end, whose windows hold more than comes in so long. */
const acknowledgeEveryMs = 50;

interface Waiting {
  readonly entry: Uint8Array;
  /** See {@link Decoding}. */
  readonly keys: readonly string[];
  /** The entry waits until this partition is finalized, because a replica of 0.3 could not apply it. */
  readonly hasFields: boolean;
}

interface Source {
  readonly origin: ReplicaId;
  readonly region: RegionId;
  /** The link's log is read for it. */
  isSubscribed: boolean;
  /** Where the entries are pulled from; null: from the link's log, or nowhere yet. */
  from: RegionId | null;
  /** Entries up to here have been received, proposed. */
  received: number;
  proposed: number;
  readonly waiting: Waiting[];
  waitingBytes: number;
  /** Proposed and not applied: last entry and bytes of each command. */
  readonly inFlight: { readonly last: number; readonly bytes: number }[];
  inFlightBytes: number;
  /** When entries last came, or nothing was missing. */
  progressMs: number;
  /** When the state last moved, or had nothing to wait for. */
  appliedMs: number;
  pulledMs: number;
  /** An acknowledgement is due. */
  pullDue: boolean;
  /** When something was last found missing, and after which entry. All that was on the way behind it shows the same gap. */
  gap: { readonly after: number; readonly atMs: number } | null;
}

/**
 * The leader's side of reading other regions' logs: pulls each origin's from its own region, or from another one that has
 * it when that region is silent, and proposes what comes in order. The position is the state machine's alone.
 */
export class LogReceiver {
  readonly #partition: PartitionCore;
  readonly #heard: Heard;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  readonly #sources: Map<ReplicaId, Source> = new Map();
  /** Entries up to these come with the state of another region. */
  #heldBack: Positions | null = null;
  readonly #slab: Slab = new Slab();
  readonly #batcher: Batcher = new Batcher(batchings.fromRegion);

  constructor(partition: PartitionCore, heard: Heard, send: (to: RegionId, message: LinkMessage) => void) {
    this.#partition = partition;
    this.#heard = heard;
    this.#send = send;
  }

  /** True while entries wait to be proposed or acknowledged. */
  get isWaiting(): boolean {
    for (const { waiting, pullDue } of this.#sources.values()) if (waiting.length > 0 || pullDue) return true;
    return false;
  }

  clear(): void {
    const { turn } = this.#partition;
    if (turn.options.linkHasLog) {
      for (const { origin, region } of this.#sources.values())
        turn.link.subscribe({ partition: linkNumberOf(this.#partition), origin: { origin, region }, from: null });
    }
    this.#sources.clear();
  }

  /** Another region told how far it is: of logs that are longer there, more can be had. */
  heard(): void {
    const {
      turn,
      state: { header },
    } = this.#partition;
    for (const { origin, region } of this.#heard.origins()) {
      const record = header.regions.get(region);
      if (origin === header.origin) continue;
      if (region !== turn.options.region && record === undefined) this.#sources.delete(origin);
      else if (!this.#sources.has(origin)) this.#open(origin, region);
      else this.#subscribe(origin);
    }
  }

  entries(
    from: RegionId | null,
    {
      origin,
      first,
      entries,
    }: { readonly origin: ReplicaId; readonly first: number; readonly entries: readonly Uint8Array[] },
  ): void {
    const source = this.#sources.get(origin);
    if (source === undefined) return;
    const known = source.received - first + 1;
    if (known < 0) {
      this.#partition.linkCounters.gaps++;
      // What is missing was lost on the way. Of a log it may still come; else it is pulled when nothing comes for a while.
      if (from !== null && from === source.from) this.#mendGap(source);
      return;
    }
    if (known >= entries.length) return;
    if (source.waitingBytes > waitingBytesMax) return;
    const readable = this.#readable(entries.slice(known));
    if (readable.length === 0) return;
    for (const one of readable) {
      source.waiting.push(one);
      source.waitingBytes += one.entry.length;
    }
    source.received += readable.length;
    source.progressMs = this.#partition.turn.now.monoMs;
    source.pullDue = from !== null;
  }

  /**
   * Up to the first that makes no sense. Once it was in the log of this region, each of its nodes would fail on it, after every
   * restart again. So it counts as missing, and is asked for elsewhere.
   */
  #readable(entries: readonly Uint8Array[]): Waiting[] {
    const readable: Waiting[] = [];
    try {
      for (const entry of entries) {
        // A view of a frame that others share.
        const own = this.#slab.copy(entry);
        const decoded = decodeRegionEntry(own);
        readable.push({ entry: own, keys: keysToDecodeOf(decoded), hasFields: decoded.fields !== undefined });
      }
    } catch (error) {
      this.#countMalformed(error);
    }
    return readable;
  }

  #countMalformed(error: unknown): void {
    if (!(error instanceof DecodeError)) throw error;
    this.#partition.linkCounters.malformed++;
  }

  batch(batch: LogBatch): void {
    const source = this.#sources.get(batch.origin);
    if (source === undefined || source.region !== batch.region || batch.last <= source.received) return;
    try {
      const entries = decodeEntryList(batch.bytes);
      if (entries.length !== batch.last - batch.first + 1) return;
      this.entries(null, { origin: batch.origin, first: batch.first, entries });
    } catch (error) {
      this.#countMalformed(error);
    }
  }

  /**
   * A region that was asked has it no more; true if nobody else is known to have it. Over a slow link another one may have
   * been asked since: whoever answers counts, or each answer would come too late for ever.
   */
  trimmed(from: RegionId, origin: ReplicaId, first: number): boolean {
    const source = this.#sources.get(origin);
    if (source === undefined || first <= this.#partition.state.regions.received(origin) + 1) return false;
    const other = this.#heard.regionsWith(origin, source.received + 1).find((region) => region !== from);
    source.progressMs = this.#partition.turn.now.monoMs;
    return (
      other === undefined ||
      this.#partition.turn.now.monoMs - this.#heard.lastMs(from) < this.#partition.turn.options.timing.linkRetryMs
    );
  }

  /** No entry up to `positions` is proposed from now on; null: all are again. */
  holdBack(positions: Positions | null): void {
    this.#heldBack = positions;
  }

  /** Nothing that is held back is still on its way into the state. */
  get isAtRest(): boolean {
    const { regions } = this.#partition.state;
    return [...this.#sources.values()].every(({ origin, proposed }) => {
      const applied = regions.received(origin);
      return applied >= proposed || applied >= (this.#heldBack?.get(origin) ?? 0);
    });
  }

  /** A region's connection is new, or gone: what was under way on it is lost. */
  regionChanged(region: RegionId): void {
    for (const source of this.#sources.values()) if (source.from === region) source.from = null;
  }

  /** The state took positions from elsewhere. */
  restart(): void {
    for (const { origin, region } of [...this.#sources.values()]) this.#open(origin, region);
  }

  tick(): void {
    const { turn } = this.#partition;
    const { linkRetryMs } = turn.options.timing;
    for (const source of this.#sources.values()) {
      const { monoMs } = turn.now;
      const applied = this.#partition.state.regions.received(source.origin);
      if (source.proposed <= applied) source.appliedMs = monoMs;
      // The proposal was lost, or another leader was faster and the log of this one was cut.
      else if (monoMs - source.appliedMs > 2 * linkRetryMs) this.#open(source.origin, source.region);
      if (this.#heard.head(source.origin) <= source.received) {
        source.progressMs = monoMs;
        // Nothing is missing: be there when something comes.
        if (source.from === null && !turn.options.linkHasLog && this.#heard.isFresh(source.region)) {
          source.from = source.region;
          this.#pull(source, true);
        } else if (source.from !== null && monoMs - source.pulledMs > keepAliveMs) this.#pull(source, false);
        continue;
      }
      // What it has sent waits here.
      if (isFull(source)) source.progressMs = monoMs;
      const isSlow = source.from !== null && this.#heard.isFresh(source.from);
      const isSilent = monoMs - source.progressMs > linkRetryMs * (isSlow ? slowPatience : 1);
      const waits = turn.options.linkHasLog && monoMs - source.progressMs <= 2 * linkRetryMs;
      if (waits && source.from === null) continue;
      if (source.from === null || isSilent) this.#choose(source);
      else if (monoMs - source.pulledMs > keepAliveMs && !isFull(source)) this.#pull(source, false);
    }
  }

  /**
   * Pulls missing entries early, because a call waits for them: from their region if the link's log is late, as it is while a stream is
   * new, and from a third region as soon as their source has missed two heartbeats.
   */
  bypassLateSources(): void {
    const { now, options } = this.#partition.turn;
    const isHeard = (region: RegionId): boolean =>
      now.monoMs - this.#heard.lastMs(region) < 2.5 * options.timing.linkHeartbeatMs;
    for (const source of this.#sources.values()) {
      if (source.from === null && now.monoMs - source.progressMs > options.timing.linkHeartbeatMs / 2)
        this.#choose(source);
      if (isHeard(source.from ?? source.region)) continue;
      const other = this.#heard.regionsWith(source.origin, source.received + 1).find(isHeard);
      if (other === undefined) continue;
      source.from = other;
      source.progressMs = now.monoMs;
      this.#pull(source, true);
    }
  }

  /** Proposes what came and acknowledges it now and then, unless so little came so soon after the last time that more may join it. */
  flush(isAwaited: boolean): void {
    if (this.#sources.size === 0) return;
    const { monoMs } = this.#partition.turn.now;
    const sources = [...this.#sources.values()];
    const count = sources.reduce((most, { waiting }) => Math.max(most, waiting.length), 0);
    if (!isAwaited && this.#batcher.waits(monoMs, { count })) return;
    for (const source of sources) {
      if (source.waiting.length > 0) this.#batcher.sent(monoMs);
      this.#propose(source);
      if (source.pullDue && (monoMs - source.pulledMs < acknowledgeEveryMs || isFull(source))) continue;
      if (source.pullDue && source.from !== null) this.#pull(source, false);
      source.pullDue = false;
    }
  }

  #open(origin: ReplicaId, region: RegionId): void {
    const { turn, state } = this.#partition;
    const applied = state.regions.received(origin);
    const { monoMs } = turn.now;
    this.#sources.set(origin, {
      origin,
      region,
      isSubscribed: false,
      from: null,
      received: applied,
      proposed: applied,
      waiting: [],
      waitingBytes: 0,
      inFlight: [],
      inFlightBytes: 0,
      progressMs: monoMs,
      appliedMs: monoMs,
      pulledMs: Number.NEGATIVE_INFINITY,
      pullDue: false,
      gap: null,
    });
    this.#subscribe(origin);
  }

  /** Of an ended log, what some region took before its end can be had there; what the link has beyond is taken by nobody. */
  #subscribe(origin: ReplicaId): void {
    const { turn, state } = this.#partition;
    const source = this.#sources.get(origin);
    if (!turn.options.linkHasLog || source === undefined || source.isSubscribed) return;
    const { region, received } = source;
    if (this.#heard.of(region)?.heartbeat.origin !== origin || state.regions.isOut(region)) return;
    source.isSubscribed = true;
    turn.link.subscribe({ partition: linkNumberOf(this.#partition), origin: { origin, region }, from: received + 1 });
  }

  /** The origin's own region is the best source. Another one only if that is silent, or has not moved things along. */
  #choose(source: Source): void {
    const able = this.#heard.regionsWith(source.origin, source.received + 1);
    if (able.length === 0) return;
    const at = source.from === null ? -1 : able.indexOf(source.from);
    const next =
      able.includes(source.region) && source.from !== source.region
        ? source.region
        : (able[(at + 1) % able.length] as RegionId);
    source.from = next;
    source.progressMs = this.#partition.turn.now.monoMs;
    this.#pull(source, true);
  }

  #mendGap(source: Source): void {
    const { now, options } = this.#partition.turn;
    const { gap, received: after } = source;
    if (gap?.after === after && now.monoMs - gap.atMs < options.timing.linkRetryMs) return;
    source.gap = { after, atMs: now.monoMs };
    this.#pull(source, true);
  }

  #pull(source: Source, again: boolean): void {
    if (source.from === null) return;
    source.pulledMs = this.#partition.turn.now.monoMs;
    this.#send(source.from, { kind: 'pull', origin: source.origin, from: source.received + 1, again });
  }

  #propose(source: Source): void {
    const { state, proposals, turn } = this.#partition;
    const applied = state.regions.received(source.origin);
    if (applied > source.proposed) {
      // An exchange was faster, or another leader.
      this.#open(source.origin, source.region);
      return;
    }
    while (source.inFlight.length > 0 && (source.inFlight[0] as { last: number }).last <= applied) {
      source.inFlightBytes -= (source.inFlight.shift() as { bytes: number }).bytes;
      source.appliedMs = turn.now.monoMs;
    }
    if (source.proposed < (this.#heldBack?.get(source.origin) ?? 0)) return;
    const blocked = isFinalized(state.header.clusterVersion) ? -1 : source.waiting.findIndex((one) => one.hasFields);
    const end = blocked < 0 ? source.waiting.length : blocked;
    let at = 0;
    while (
      at < end &&
      source.proposed - applied + commandCountMax <= proposedCountMax &&
      source.inFlightBytes < proposedBytesMax
    ) {
      const entries: Uint8Array[] = [];
      const decoding = new Decoding(state.values.records);
      let bytes = 0;
      while (at + entries.length < end && entries.length < commandCountMax) {
        const { entry, keys } = source.waiting[at + entries.length] as Waiting;
        if (entries.length > 0 && bytes + entry.length > commandBytesMax) break;
        if (!decoding.hasRoomFor(keys)) break;
        entries.push(entry);
        bytes += entry.length;
      }
      const command = commandBytes({
        kind: 'remote',
        region: source.region,
        origin: source.origin,
        first: source.proposed + 1,
        entries,
      });
      if (!proposals.add(command, null, { operations: entries.length, decodes: decoding.bytes })) break;
      at += entries.length;
      source.proposed += entries.length;
      source.waitingBytes -= bytes;
      source.inFlight.push({ last: source.proposed, bytes });
      source.inFlightBytes += bytes;
    }
    if (at > 0) source.waiting.splice(0, at);
    if (at >= cutCountMin) this.#cutIfAllHave(source);
  }

  /**
   * r2 catches up with r1, and r3 has it all: nobody will pull it from r2. Cut off right behind the entries, the copy that r2 would
   * keep for others is gone before the state is saved, and a third less goes to its disks.
   */
  #cutIfAllHave({ origin, proposed }: Source): void {
    const { state, proposals } = this.#partition;
    const having = this.#heard.regionsWith(origin, proposed);
    if ([...state.header.regions.keys()].every((region) => having.includes(region)))
      proposals.proposeOwn({ kind: 'retain', reports: [], cuts: [{ origin, until: proposed + 1 }] });
  }
}

function isFull({ waitingBytes }: Source): boolean {
  return waitingBytes > waitingBytesMax / 2;
}
