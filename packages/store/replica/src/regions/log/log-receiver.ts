import { DecodeError, Slab, type RegionId, type ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { uncheckedBytesMax } from '../../group/space.ts';
import { commandBytes } from '../../state/command.ts';
import { DecodeBudget, regionEntryKeysToDecode } from '../../state/decode-budget.ts';
import { decodeEntryList, decodeRegionEntry } from '../../state/regions/region-entry.ts';
import type { LogBatch, LogOrigin } from '../../ports/link.ts';
import type { RegionHeartbeats } from '../beats/region-heartbeats.ts';
import type { LinkMessage, LogPosition } from '../frames/link-message.ts';
import { Batcher, batchPolicies } from '../../node/batcher.ts';
import { linkNumberOf } from '../frames/link-number.ts';
import type { QueuedEntry, Source } from './log-source.ts';
import { placeOf, Reassembly } from '../frames/reassembly.ts';
import type { Positions } from '../../state/regions/region-record.ts';
import { removedLivesOf } from '../../state/regions/removed-lives.ts';
import { isRetired } from '../../state/regions/retired-logs.ts';

/**
 * Limits on the entries and bytes of one origin that are proposed but not applied. All of them may be applied in one
 * turn, which must stay well below an election timeout on a slow machine. Otherwise the leader would repeatedly lose
 * its leadership.
 */
const proposedCountMax = 2_048;
const proposedBytesMax = 1_024 * 1_024;
/**
 * The limit on received bytes that wait to be proposed. Further entries are dropped. Above half the limit,
 * acknowledgements stop, so that the sender pauses.
 */
const waitingBytesMax = 16 * 1_024 * 1_024;
/**
 * Limits on the entries and bytes in one command, so that some commands are written and applied while others are still
 * in flight.
 */
const commandCountMax = 256;
const commandBytesMax = 256 * 1_024;
/** Fewer entries are not worth a command that trims them from the log. */
const trimCountMin = 64;
/** A pull is repeated at this interval, unless beats confirm that its stream is open. */
const keepAliveMs = 1_000;
/** A region that stepped in for the preferred source is used for at least this long. */
const standInMsMin = 10_000;
/**
 * A region that still sends heartbeats may take this many times `linkRetryMs` to respond to a pull, because its link
 * may be slow and congested.
 */
const slowLinkFactor = 4;
/**
 * Each acknowledgement costs a frame, and a turn on two nodes of the sending region. The sender's window holds more
 * than arrives in this interval.
 */
const acknowledgeEveryMs = 50;
/** A relay cannot see whether a call waits for the entries that it passes on, so its batches wait only this long. */
const relayWaitMs = 5;

interface ReceiverParts {
  readonly send: (to: RegionId, message: LinkMessage) => void;
  /** The ID under which the region publishes its current log, unless that is the log's own ID. */
  readonly linkLogOf: (region: RegionId) => ReplicaId | undefined;
}

/**
 * Receives other regions' logs on the leader. It pulls each log from the region that writes it, and proposes the entries
 * in order. If the writer is indirect, it pulls from the first relay's own copy, so each entry crosses each link once. If
 * the writer is silent, it pulls from any region that has the entries. Only the state machine's position is authoritative.
 */
export class LogReceiver {
  /** Called with the entries of each proposed command. */
  onPropose: (origin: ReplicaId, first: number, entries: readonly Uint8Array[]) => void = () => {};
  readonly #replica: ReplicaContext;
  readonly #heartbeats: RegionHeartbeats;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  readonly #linkLogOf: ReceiverParts['linkLogOf'];
  readonly #sources: Map<ReplicaId, Source> = new Map();
  /** Entries up to these positions are not proposed, because anti-entropy is delivering their effects. */
  #heldBack: Positions | null = null;
  /** While this is true, no source is open. */
  #isPaused = false;
  readonly #slab: Slab = new Slab();
  readonly #batcher: Batcher = new Batcher(batchPolicies.fromRegion);

  constructor(replica: ReplicaContext, heartbeats: RegionHeartbeats, { send, linkLogOf }: ReceiverParts) {
    this.#replica = replica;
    this.#heartbeats = heartbeats;
    this.#send = send;
    this.#linkLogOf = linkLogOf;
  }

  /** True while entries wait to be proposed or acknowledged. */
  get isWaiting(): boolean {
    for (const { waiting, needsAck } of this.#sources.values()) if (waiting.length > 0 || needsAck) return true;
    return false;
  }

  clear(): void {
    for (const source of this.#sources.values()) this.#close(source);
  }

  /** Stops pulling and drops the received entries, or starts again from the state's positions. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (isPaused) this.clear();
    else if (this.#replica.isLeader) this.openSources();
  }

  /** Stops reading a removed region's logs from the link. They are opened again if another region has more of them. */
  closeSourcesOf(region: RegionId): void {
    for (const source of this.#sources.values()) if (source.region === region) this.#close(source);
  }

  /** Closes the sources of retired logs, and of logs that no region reports any more. */
  closeUnusedSources(): void {
    if (this.#sources.size <= this.#replica.state.regions.activeRegions().length) return;
    const reported = new Set(this.#heartbeats.origins().map(({ origin }) => origin));
    for (const source of this.#sources.values())
      if (source.waiting.length === 0 && (!reported.has(source.origin) || this.#isComplete(source.origin)))
        this.#close(source);
  }

  #isComplete(origin: ReplicaId): boolean {
    const { header, regions } = this.#replica.state;
    return isRetired(header, origin) && this.#heartbeats.head(origin) <= regions.received(origin);
  }

  #close(source: Source): void {
    this.#unsubscribe(source);
    this.#sources.delete(source.origin);
  }

  #unsubscribe(source: Source): void {
    const { subscription: origin, region } = source;
    const { link } = this.#replica.nodeContext;
    if (origin !== null)
      link.subscribe({ partition: linkNumberOf(this.#replica), origin: { origin, region }, from: null });
    source.subscription = null;
  }

  /** The last entry of the log that has arrived, which may not be applied yet. */
  lastReceived(origin: ReplicaId): number {
    return this.#sources.get(origin)?.received ?? 0;
  }

  /** Starts receiving the logs that other regions have reported. Call it with the logs of each heartbeat. */
  openSources(logs: readonly LogOrigin[] = this.#heartbeats.origins()): void {
    if (this.#isPaused) return;
    const { header, regions } = this.#replica.state;
    for (const { origin, region } of logs) {
      if (origin === header.origin || this.#isComplete(origin)) continue;
      if (!regions.acceptsLogsOf(region)) this.#sources.delete(origin);
      else if (!this.#sources.has(origin)) this.#open(origin, region);
      else this.#subscribe(origin);
    }
  }

  /** Handles a region's report of how many logs it streams to this one. */
  onStreamCount(from: RegionId, count: number): void {
    const sources: Source[] = [];
    for (const source of this.#sources.values()) if (source.from === from) sources.push(source);
    if (count >= sources.length)
      for (const source of sources) source.confirmedMs = this.#replica.nodeContext.now.monoMs;
  }

  /** The logs whose next entry is arriving in parts. */
  arrivingLogs(): ReplicaId[] {
    const { now, liveness } = this.#replica.nodeContext;
    const logs: ReplicaId[] = [];
    for (const { origin, region, partMs } of this.#sources.values())
      if (partMs > -Infinity && now.monoMs - partMs <= slowLinkFactor * liveness.retryMs(region)) logs.push(origin);
    return logs;
  }

  /** A relay passes on only whole entries. Pulling one from its writer meanwhile would send it over the same slow link again. */
  onArriving(relay: RegionId, logs: readonly ReplicaId[] = []): void {
    for (const origin of logs) {
      const source = this.#sources.get(origin);
      if (source?.from === relay && source.preferred === relay)
        source.progressMs = source.partMs = this.#replica.nodeContext.now.monoMs;
    }
  }

  /** Queues received entries for proposal. `from` is null if they come from the link's durable log. */
  onEntries(
    from: RegionId | null,
    {
      origin,
      first,
      entries,
    }: { readonly origin: ReplicaId; readonly first: number; readonly entries: readonly Uint8Array[] },
  ): void {
    const source = this.#sources.get(origin);
    if (source === undefined) return;
    const duplicateCount = source.received - first + 1;
    if (duplicateCount < 0) {
      this.#replica.linkCounters.gaps++;
      // Entries were lost in transit. The link's log may still deliver its missing entries; if not, they are pulled
      // after a timeout.
      if (from !== null && from === source.from) this.#repairGap(source);
      return;
    }
    if (duplicateCount >= entries.length) return;
    if (source.waitingBytes > waitingBytesMax) return;
    const readable = this.#decodeValidPrefix(entries.slice(duplicateCount));
    if (readable.length === 0) return;
    for (const one of readable) {
      source.waiting.push(one);
      source.waitingBytes += one.entry.length;
      source.received++;
      if (one.isGlobal) source.awaited = Math.max(source.awaited, source.received);
    }
    source.partial = null;
    source.progressMs = this.#replica.nodeContext.now.monoMs;
    source.needsAck = from !== null;
  }

  /** Adds a part of a large entry. The parts that have arrived are kept across reconnects and changes of the source. */
  onPart(from: RegionId, part: Extract<LinkMessage, { kind: 'entryPart' }>): void {
    const { origin, sequence, checksum, total } = part;
    const source = this.#sources.get(origin);
    if (source === undefined || sequence <= source.received) return;
    if (sequence > source.received + 1 || part.bytes.length === 0) {
      if (sequence === source.received + 1 && part.offset <= offsetOf(source)) return;
      this.#replica.linkCounters.gaps++;
      if (from === source.from) this.#repairGap(source);
      return;
    }
    if (source.partial?.checksum !== checksum || source.partial.parts.total !== total)
      source.partial = { checksum, parts: new Reassembly(total) };
    const entry = source.partial.parts.add(part);
    source.progressMs = source.partMs = this.#replica.nodeContext.now.monoMs;
    source.needsAck = true;
    if (entry === null) return;
    source.partial = null;
    this.onEntries(from, { origin, first: sequence, entries: [entry] });
  }

  /**
   * Returns the entries before the first malformed one. In the Raft log, such an entry would crash every node of this
   * region, again after each restart. It therefore counts as missing, and is requested from another source.
   */
  #decodeValidPrefix(entries: readonly Uint8Array[]): QueuedEntry[] {
    const readable: QueuedEntry[] = [];
    try {
      for (const entry of entries) {
        // Copy the entry, because it is a view into a shared frame.
        const own = this.#slab.copy(entry);
        const decoded = decodeRegionEntry(own);
        const [keys, { fields }] = [regionEntryKeysToDecode(decoded), decoded];
        const isGlobal = fields?.global !== undefined;
        readable.push({ entry: own, keys, isGlobal, requires: fields?.requires });
      }
    } catch (error) {
      this.#countMalformed(error);
    }
    return readable;
  }

  #countMalformed(error: unknown): void {
    if (!(error instanceof DecodeError)) throw error;
    this.#replica.linkCounters.malformed++;
  }

  onLogBatch(batch: LogBatch): void {
    const source = [...this.#sources.values()].find(({ subscription }) => subscription === batch.origin);
    if (source === undefined || source.region !== batch.region) return;
    // A life that was replaced or removed may still be running, and keeps publishing its log (I28).
    if (this.#hasEnded(source)) return;
    this.#followLinkLog(source, batch);
    if (batch.last <= source.received) return;
    try {
      const entries = decodeEntryList(batch.bytes);
      if (entries.length !== batch.last - batch.first + 1) return;
      this.onEntries(null, { origin: source.origin, first: batch.first, entries });
    } catch (error) {
      this.#countMalformed(error);
    }
  }

  /** Stops pulling over a slow link once the link's log works, because both would carry the same entries. */
  #followLinkLog(source: Source, { first }: LogBatch): void {
    if (source.linkLog === 'bypassed') return;
    source.linkLog = first > source.received + 1 ? 'gap' : 'intact';
    const { liveness } = this.#replica.nodeContext;
    const isSlow = liveness.isCongested(source.region) || liveness.allowanceMs(source.region) > 0;
    if (source.linkLog === 'intact' && source.preferred === null && isSlow) source.from = null;
  }

  #hasEnded({ origin, region }: Source): boolean {
    const { state, regionState } = this.#replica;
    const current = this.#heartbeats.of(region)?.heartbeat.origin ?? origin;
    if (current !== origin || state.header.origins.get(origin)?.ended === true) return true;
    const life = regionState.header.regions.get(region)?.report?.origin;
    const removed = removedLivesOf(regionState.header, region);
    return life !== undefined && life !== removed?.successor && removed?.lives.includes(life) === true;
  }

  /**
   * Handles a report that `from` no longer retains the pulled entries. Returns true if anti-entropy should start: no
   * other region is known to have them, or `from` has just sent a heartbeat. A report from an earlier source counts
   * too, because over a slow link every response could arrive after the source has changed.
   */
  onTrimmed(from: RegionId, origin: ReplicaId, first: number): boolean {
    const source = this.#sources.get(origin);
    if (source === undefined || first <= this.#replica.state.regions.received(origin) + 1) return false;
    const other = this.#heartbeats.regionsWith(origin, source.received + 1).find((region) => region !== from);
    source.progressMs = this.#replica.nodeContext.now.monoMs;
    return (
      other === undefined ||
      this.#replica.nodeContext.now.monoMs - this.#heartbeats.lastReceivedMs(from) <
        this.#replica.nodeContext.options.timing.linkRetryMs
    );
  }

  /** Stops proposing entries up to `positions`. Null resumes them. */
  holdBack(positions: Positions | null): void {
    this.#heldBack = positions;
  }

  /** True if no held-back entry is proposed but not yet applied. */
  get isHoldBackComplete(): boolean {
    const { regions } = this.#replica.state;
    return [...this.#sources.values()].every(({ origin, proposed }) => {
      const applied = regions.received(origin);
      return applied >= proposed || applied >= (this.#heldBack?.get(origin) ?? 0);
    });
  }

  /** The connection to a region has opened or closed, so data in flight on it may be lost. */
  regionChanged(region: RegionId): void {
    for (const source of this.#sources.values()) if (source.from === region) source.from = null;
  }

  /** Restarts every source from the state's positions, after a snapshot or anti-entropy has changed them. */
  restart(): void {
    for (const { origin, region } of [...this.#sources.values()]) this.#open(origin, region);
  }

  tick(): void {
    const { nodeContext } = this.#replica;
    const { linkRetryMs } = nodeContext.options.timing;
    for (const source of this.#sources.values()) {
      const { monoMs } = nodeContext.now;
      const applied = this.#replica.state.regions.received(source.origin);
      if (source.proposed <= applied) source.appliedMs = monoMs;
      // The proposal was lost, or another leader has truncated this leader's Raft log.
      else if (monoMs - source.appliedMs > 2 * linkRetryMs) this.#open(source.origin, source.region);
      this.#followRoute(source);
      if (nodeContext.options.linkHasLog) this.#bypassGap(source);
      if (this.#heartbeats.head(source.origin) <= source.received) {
        source.progressMs = monoMs;
        // Nothing is missing. Keep a pull open, so that new entries arrive without delay.
        const mayChange = source.from === null || monoMs - source.chosenMs > standInMsMin;
        if (source.from !== source.preferred && mayChange) this.#pullFrom(source, source.preferred);
        else if (monoMs - Math.max(source.pulledMs, source.confirmedMs) > keepAliveMs) this.#pull(source, false);
        continue;
      }
      if (this.#awaitsLinkLog(source)) continue;
      // Backpressure has paused the sender, or the entries wait behind other data. Neither counts as silence.
      const sender = source.from ?? source.region;
      if (isFull(source) || nodeContext.liveness.isCongested(sender)) source.progressMs = monoMs;
      const allowanceMs = nodeContext.liveness.allowanceMs(sender);
      const isSlow = source.from !== null && this.#heartbeats.isUp(source.from);
      const isSilent = monoMs - source.progressMs > (isSlow ? slowLinkFactor * linkRetryMs + allowanceMs : linkRetryMs);
      if (source.from === null || isSilent) this.#chooseRegion(source);
      else if (monoMs - source.pulledMs > keepAliveMs && !isFull(source)) this.#pull(source, false);
    }
  }

  /** True while the link's log still has time to deliver the missing entries, before they are pulled. */
  #awaitsLinkLog(source: Source): boolean {
    const { now, options, liveness } = this.#replica.nodeContext;
    if (!options.linkHasLog || source.preferred !== null) return false;
    if (source.from !== null && (this.#heartbeats.isUp(source.from) || this.#regionsWithNext(source).length > 0))
      return false;
    source.from = null;
    const isIntact = source.linkLog === 'intact';
    // After an outage, the time starts with the first heartbeat, because the link's log needs a few round trips to resume.
    if (
      isFull(source) ||
      (isIntact && liveness.isCongested(source.region)) ||
      this.#regionsWithNext(source).length === 0
    )
      source.progressMs = now.monoMs;
    const allowanceMs = isIntact ? liveness.allowanceMs(source.region) : 0;
    return now.monoMs - source.progressMs <= 2 * options.timing.linkRetryMs + allowanceMs;
  }

  /** Stops reading the link's log while entries are pulled past a gap in it. Its entries would be dropped, and pulled as well. */
  #bypassGap(source: Source): void {
    if (source.linkLog === 'intact') return;
    const canPull = this.#regionsWithNext(source).length > 0;
    if (source.linkLog === 'bypassed' && !canPull) {
      source.linkLog = 'intact';
      this.#subscribe(source.origin);
    } else if (source.linkLog === 'gap' && canPull && source.from !== null) {
      source.linkLog = 'bypassed';
      this.#unsubscribe(source);
    }
  }

  /** Updates the preferred source, and leaves the current one if there is a new preferred source. */
  #followRoute(source: Source): void {
    const { routes, options } = this.#replica.nodeContext;
    const { region, origin } = source;
    const isWritten = this.#heartbeats.isUp(region) && this.#heartbeats.of(region)?.heartbeat.origin === origin;
    const preferred = isWritten ? (routes.relaysTo(region)[0] ?? (options.linkHasLog ? null : region)) : null;
    if (preferred !== source.preferred && preferred !== null && preferred !== source.from) source.from = null;
    source.preferred = preferred;
  }

  /**
   * Pulls missing entries early, because a call waits for them: from their region if the link's log is late, as it is while a stream is
   * new, and from a third region as soon as their source has missed two heartbeats.
   */
  bypassLateSources(): void {
    const { now, options, liveness } = this.#replica.nodeContext;
    const isResponsive = (region: RegionId): boolean =>
      liveness.isCongested(region) ||
      now.monoMs - this.#heartbeats.lastReceivedMs(region) <
        2.5 * options.timing.linkHeartbeatMs + liveness.allowanceMs(region) / 4;
    for (const source of this.#sources.values()) {
      const waitMs =
        options.timing.linkHeartbeatMs / 2 + (options.linkHasLog ? liveness.allowanceMs(source.region) / 4 : 0);
      const isArriving = options.linkHasLog && source.linkLog === 'intact' && liveness.isCongested(source.region);
      if (source.from === null && !isArriving && now.monoMs - source.progressMs > waitMs) this.#chooseRegion(source);
      if (isResponsive(source.from ?? source.region)) continue;
      const other = this.#regionsWithNext(source).find(isResponsive);
      if (other !== undefined) this.#pullFrom(source, other);
    }
  }

  /** A call waits for these positions. The next batch does not wait either, because entries can arrive before the request for them. */
  hurry(positions: readonly LogPosition[]): void {
    this.#batcher.skipNextWait();
    for (const { origin, applied, received } of positions) {
      const source = this.#sources.get(origin);
      if (source !== undefined) source.awaited = Math.max(source.awaited, applied, received);
    }
  }

  /**
   * Proposes the received entries, and acknowledges them periodically. A small batch soon after the previous one waits
   * for more entries, unless a call waits for it.
   */
  flush({ isRelaying }: { readonly isRelaying: boolean }): void {
    if (this.#sources.size === 0) return;
    const { monoMs } = this.#replica.nodeContext.now;
    const sources = [...this.#sources.values()];
    const count = sources.reduce((most, { waiting }) => Math.max(most, waiting.length), 0);
    const isAwaited = sources.some(({ waiting, proposed, awaited }) => waiting.length > 0 && proposed < awaited);
    if (!isAwaited && this.#batcher.shouldWait(monoMs, { count, waitMs: isRelaying ? relayWaitMs : Infinity })) return;
    if (!isAwaited && count > 0) this.#batcher.recordSend(monoMs);
    const busyCount = sources.filter(({ waiting, inFlight }) => waiting.length + inFlight.length > 0).length;
    const bytesMax = Math.min(proposedBytesMax, uncheckedBytesMax(this.#replica) / Math.max(1, busyCount));
    for (const source of sources) {
      this.#propose(source, bytesMax);
      if (source.needsAck && (monoMs - source.pulledMs < acknowledgeEveryMs || isFull(source))) continue;
      if (source.needsAck && source.from !== null) this.#pull(source, false);
      source.needsAck = false;
    }
  }

  #open(origin: ReplicaId, region: RegionId): void {
    const { nodeContext, state } = this.#replica;
    const applied = state.regions.received(origin);
    const { monoMs } = nodeContext.now;
    const previous = this.#sources.get(origin);
    if (previous !== undefined) this.#unsubscribe(previous);
    this.#sources.set(origin, {
      origin,
      region,
      subscription: null,
      linkLog: 'intact',
      from: null,
      chosenMs: monoMs,
      lastFrom: null,
      preferred: null,
      received: applied,
      proposed: applied,
      awaited: 0,
      partial: null,
      partMs: Number.NEGATIVE_INFINITY,
      waiting: [],
      waitingBytes: 0,
      inFlight: [],
      inFlightBytes: 0,
      progressMs: monoMs,
      appliedMs: monoMs,
      pulledMs: Number.NEGATIVE_INFINITY,
      confirmedMs: Number.NEGATIVE_INFINITY,
      needsAck: false,
      gap: null,
    });
    this.#subscribe(origin);
  }

  /**
   * Subscribes to the link's durable log, but only for a region's current log. Entries of an ended log are pulled from
   * the regions that received them before its end, and no region may take the later entries that the link still has.
   */
  #subscribe(origin: ReplicaId): void {
    const { nodeContext, state } = this.#replica;
    const source = this.#sources.get(origin);
    if (!nodeContext.options.linkHasLog || source === undefined || source.linkLog === 'bypassed') return;
    const { region, received } = source;
    if (this.#heartbeats.of(region)?.heartbeat.origin !== origin || state.regions.isEvicted(region)) return;
    const subscription = this.#linkLogOf(region) ?? origin;
    if (subscription === source.subscription) return;
    this.#unsubscribe(source);
    source.subscription = subscription;
    nodeContext.link.subscribe({
      partition: linkNumberOf(this.#replica),
      origin: { origin: subscription, region },
      from: received + 1,
    });
  }

  /** Chooses a region to pull from. The log's own region or its relay comes first, unless it is silent or has made no progress. */
  #chooseRegion(source: Source): void {
    const candidates = this.#regionsWithNext(source);
    if (candidates.length === 0) return;
    const first = source.preferred ?? source.region;
    // A relay passes entries on as they arrive, so it need not have reported them.
    if (first !== source.region && !candidates.includes(first)) candidates.unshift(first);
    const at = source.from === null ? -1 : candidates.indexOf(source.from);
    const isFirst = candidates.includes(first) && source.from !== first;
    this.#pullFrom(source, isFirst ? first : (candidates[(at + 1) % candidates.length] as RegionId));
  }

  /** The regions that have the next entry, those with a direct link first. */
  #regionsWithNext({ origin, received }: Source): RegionId[] {
    const { routes } = this.#replica.nodeContext;
    const regions = this.#heartbeats.regionsWith(origin, received + 1);
    return regions.sort((a, b) => routes.relaysTo(a).length - routes.relaysTo(b).length);
  }

  #pullFrom(source: Source, region: RegionId | null): void {
    const { now } = this.#replica.nodeContext;
    // The same region continues its stream, and its probe shows whether anything was lost.
    const continues = region !== null && region === source.lastFrom;
    source.from = region;
    source.lastFrom = region ?? source.lastFrom;
    source.chosenMs = source.progressMs = now.monoMs;
    // The pull that reported the last gap may have been lost with the connection.
    source.gap = null;
    this.#pull(source, !continues);
  }

  #repairGap(source: Source): void {
    const { now, liveness } = this.#replica.nodeContext;
    const { gap } = source;
    const after = placeOf(source.received, offsetOf(source));
    if (gap?.after === after && now.monoMs - gap.atMs < liveness.retryMs(source.from ?? source.region)) return;
    source.gap = { after, atMs: now.monoMs };
    this.#pull(source, true);
  }

  #pull(source: Source, again: boolean): void {
    if (source.from === null) return;
    source.pulledMs = this.#replica.nodeContext.now.monoMs;
    this.#sendPull(source.from, source, again);
  }

  /** Asks a region for entries that its heartbeats do not report. It sends at most one window of them, because it gets no acknowledgments. */
  pullUnreported(region: RegionId, origin: ReplicaId): void {
    const { state, nodeContext } = this.#replica;
    if (nodeContext.liveness.isCongested(region)) return;
    const unopened = { origin, received: state.regions.received(origin), partial: null };
    this.#sendPull(region, this.#sources.get(origin) ?? unopened, true);
  }

  #sendPull(to: RegionId, source: Pick<Source, 'origin' | 'received' | 'partial'>, again: boolean): void {
    const offset = offsetOf(source);
    const pull = { kind: 'pull', origin: source.origin, from: source.received + 1, again } as const;
    this.#send(to, offset === 0 ? pull : { ...pull, offset });
  }

  #propose(source: Source, bytesMax: number): void {
    const { state, proposals, nodeContext } = this.#replica;
    const applied = state.regions.received(source.origin);
    if (applied > source.proposed) {
      // Anti-entropy or another leader has already applied these entries.
      this.#open(source.origin, source.region);
      return;
    }
    while (source.inFlight.length > 0 && (source.inFlight[0] as { last: number }).last <= applied) {
      source.inFlightBytes -= (source.inFlight.shift() as { bytes: number }).bytes;
      source.appliedMs = nodeContext.now.monoMs;
    }
    if (source.proposed < (this.#heldBack?.get(source.origin) ?? 0)) return;
    let at = 0;
    while (
      this.#isReady(source.waiting[at]) &&
      source.proposed - applied + commandCountMax <= proposedCountMax &&
      source.inFlightBytes < bytesMax
    ) {
      const entries: Uint8Array[] = [];
      const decoding = new DecodeBudget(state.values.records);
      let bytes = 0;
      while (this.#isReady(source.waiting[at + entries.length]) && entries.length < commandCountMax) {
        const { entry, keys } = source.waiting[at + entries.length] as QueuedEntry;
        if (entries.length > 0 && bytes + entry.length > Math.min(commandBytesMax, bytesMax)) break;
        if (!decoding.tryCharge(keys)) break;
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
      // The batch of a stream must not count as many open calls, or the leader would delay local writes to batch them too.
      const operations = entries.length === commandCountMax ? commandCountMax : 1;
      if (!proposals.add(command, null, { operations, decodeBytes: decoding.bytes })) break;
      this.onPropose(source.origin, source.proposed + 1, entries);
      at += entries.length;
      source.proposed += entries.length;
      source.waitingBytes -= bytes;
      source.inFlight.push({ last: source.proposed, bytes });
      source.inFlightBytes += bytes;
    }
    if (at > 0) source.waiting.splice(0, at);
    if (at >= trimCountMin) this.#trimIfReplicated(source);
  }

  #isReady(queued: QueuedEntry | undefined): boolean {
    if (queued?.requires === undefined) return queued !== undefined;
    const { regions } = this.#replica.state;
    return [...queued.requires].every(([origin, sequence]) => regions.applied(origin) >= sequence);
  }

  /**
   * Trims the proposed entries from the local region log if all other regions have them, because none will pull them
   * from here. A region that is catching up thus drops them before the state is saved, which avoids a third of its disk
   * writes.
   */
  #trimIfReplicated({ origin, proposed }: Source): void {
    const { state, proposals } = this.#replica;
    const upToDate = this.#heartbeats.regionsWith(origin, proposed);
    if ([...state.header.regions.keys()].every((region) => upToDate.includes(region)))
      proposals.proposeOwn({ kind: 'retain', reports: [], cuts: [{ origin, until: proposed + 1 }] });
  }
}

/** The bytes of the next entry that have arrived. */
function offsetOf({ partial }: Pick<Source, 'partial'>): number {
  return partial?.parts.length ?? 0;
}

function isFull({ waitingBytes }: Source): boolean {
  return waitingBytes > waitingBytesMax / 2;
}
