import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { isRetired } from '../../state/regions/retired-logs.ts';
import { noRoles, unrecordedSetting } from '../../state/regions/region-roles.ts';
import type { VoterRecord } from '../../state/regions/voter-record.ts';
import type { AdmittedLife } from '../../messages/admitted-life.ts';
import { idleBeatMs, linkSilenceMs } from '../../node/traffic/region-timing.ts';
import { randomWriter } from '../../node/records/restored.ts';
import { BeatCopies, type BeatCopy } from './beat-copies.ts';
import type { Beat, BeatItems, ReportedRegion } from '../frames/beat-message.ts';
import { BeatSeries } from './beat-series.ts';
import { encodeLinkFrame } from '../frames/link-message.ts';
import { linkNumberOf } from '../frames/link-number.ts';

/** Relays may hold idle beats, which blurs the clock measurement. One in this many is therefore never held. */
const promptBeatEvery = 32;

interface BeatsParts {
  /** The items that the partition's other components contribute. */
  readonly items: () => BeatItems;
  readonly streamCount: (to: RegionId) => number;
}

/** The leader's progress in sending its series to one region. */
interface Recipient {
  sentVersion: number;
  acknowledgedVersion: number;
  acknowledgedMs: number;
}

function reportedRegionOf({ region, urls, evicted, changedAt }: ReportedRegion): ReportedRegion {
  return { region, urls, evicted, changedAt };
}

/**
 * Exchanges {@link Beat}s with the other regions. The leader sends one to each region every
 * `idleBeatMs`, and every `linkHeartbeatMs` while it has news. Both intervals are aligned to the node's clock, so the
 * beats of all its partitions share a packet.
 */
export class Beats {
  readonly copies: BeatCopies = new BeatCopies();
  /** The committed voter record and the admitted lives, which the leader of partition 0 sets. */
  voterRecord: VoterRecord | undefined;
  lives: readonly AdmittedLife[] | undefined;
  readonly #replica: ReplicaContext;
  readonly #parts: BeatsParts;
  readonly #recipients: Map<RegionId, Recipient> = new Map();
  /** Regions that should not wait for the next idle beat, because one side lacks the other's report. */
  readonly #owed: Set<RegionId> = new Set();
  #series: BeatSeries | null = null;
  #sequence = 0;
  /** The numbers of the intervals of both kinds in which the last beats were sent. */
  #idleInterval = -1;
  #newsInterval = -1;

  constructor(replica: ReplicaContext, parts: BeatsParts) {
    this.#replica = replica;
    this.#parts = parts;
  }

  clear(): void {
    this.voterRecord = this.lives = undefined;
    this.#series = null;
    this.#recipients.clear();
    this.#owed.clear();
    this.#idleInterval = this.#newsInterval = -1;
  }

  /** True if the region is known to receive the beats, and so needs no separate announcements and voter records. */
  isAcknowledgedBy(region: RegionId): boolean {
    const { now, options, liveness } = this.#replica.nodeContext;
    const acknowledgedMs = this.#recipients.get(region)?.acknowledgedMs ?? Number.NEGATIVE_INFINITY;
    return now.monoMs - acknowledgedMs <= liveness.silenceMs(region, linkSilenceMs(options.timing));
  }

  /** True if the beat responds to one that this leader has sent. */
  isOwnAck({ ack }: Beat): boolean {
    return ack !== null && ack.series === this.#series?.id;
  }

  receive(from: RegionId, beat: Beat): BeatCopy | 'outdated' | 'incomplete' {
    const { isLeader, nodeContext } = this.#replica;
    const copy = this.copies.apply(from, beat, nodeContext.now.monoMs);
    if (!isLeader || copy === 'outdated') return copy;
    // An incomplete beat's acknowledgement counts too. Otherwise two regions could wait for each other forever.
    const recipient = this.#recipientOf(from);
    const version = this.isOwnAck(beat) ? (beat.ack?.version ?? 0) : 0;
    if (copy === 'incomplete' || version < recipient.acknowledgedVersion) this.#owed.add(from);
    recipient.acknowledgedVersion = version;
    recipient.acknowledgedMs = version > 0 ? nodeContext.now.monoMs : Number.NEGATIVE_INFINITY;
    return copy;
  }

  forget(region: RegionId): void {
    this.copies.forget(region);
    this.#recipients.delete(region);
    this.#owed.delete(region);
  }

  sendNow(region: RegionId): void {
    this.#send([region], false);
  }

  get isIdleBeatDue(): boolean {
    const { now, options } = this.#replica.nodeContext;
    return Math.floor(now.monoMs / idleBeatMs(options.timing)) !== this.#idleInterval;
  }

  /** With `isAwaited`, a call waits for replication, so every change counts as news. */
  tick(isAwaited: boolean): void {
    const { now, options } = this.#replica.nodeContext;
    const idleInterval = Math.floor(now.monoMs / idleBeatMs(options.timing));
    const newsInterval = Math.floor(now.monoMs / options.timing.linkHeartbeatMs);
    const { isIdleBeatDue } = this;
    if (!isIdleBeatDue && newsInterval === this.#newsInterval) return;
    this.#idleInterval = idleInterval;
    this.#newsInterval = newsInterval;
    // Evicted regions get beats too, so that they learn of the eviction and can reply `back`.
    const regions = [...this.#replica.state.header.regions.keys()];
    if (isIdleBeatDue) return this.#send(regions, idleInterval % promptBeatEvery !== 0);
    const series = regions.length === 0 ? null : this.#updatedSeries();
    if (series === null) return;
    for (const region of regions) {
      const { sentVersion } = this.#recipientOf(region);
      const hasNews = isAwaited ? series.version > sentVersion : series.hasNewsFor(region, sentVersion);
      if (hasNews || this.#owed.has(region)) this.#sendTo(region, series, false);
    }
  }

  #send(regions: readonly RegionId[], mayWait: boolean): void {
    const series = regions.length === 0 ? null : this.#updatedSeries();
    if (series !== null) for (const region of regions) this.#sendTo(region, series, mayWait);
  }

  #sendTo(region: RegionId, series: BeatSeries, mayWait: boolean): void {
    const { link, routes, clocks, now, regionVersions, liveness } = this.#replica.nodeContext;
    if (!regionVersions.isLinked(region)) return;
    const recipient = this.#recipientOf(region);
    // A silent region may have a new leader that has no copy, and needs this region's addresses before it can say so.
    const base = this.isAcknowledgedBy(region) ? recipient.acknowledgedVersion : 0;
    const isIdle = !series.hasNewsFor(region, base) && !this.#owed.has(region);
    this.#owed.delete(region);
    recipient.sentVersion = series.version;
    const beat = {
      kind: 'beat',
      series: series.id,
      sequence: ++this.#sequence,
      version: series.version,
      base,
      isRelayed: false,
      sentMs: Math.floor(now.monoMs),
      wallMs: Math.max(0, Math.floor(clocks.regionMs())),
      ack: this.copies.ackOf(region, now.monoMs, liveness.silenceMs(region)),
      streamCount: this.#parts.streamCount(region),
      ...series.changesAfter(base),
    } as const;
    const partition = linkNumberOf(this.#replica);
    const isRelayed = routes.relaysTo(region).length > 0;
    if (isRelayed) link.send(region, encodeLinkFrame(partition, { ...beat, isRelayed }), mayWait && isIdle);
    // Partition 0 keeps trying the direct link, so that both ends notice when it works again.
    if (!isRelayed || this.#replica.id === 0) link.sendDirectly(region, encodeLinkFrame(partition, beat));
  }

  /** Brings the series up to date with the partition's state. Returns null while the partition has no log. */
  #updatedSeries(): BeatSeries | null {
    const { id, state, nodeContext } = this.#replica;
    if (state.header.origin === 0) return null;
    const { origin } = state.header;
    const all = state.regions.list();
    const { roles: known = noRoles } = state.header;
    const roles = unrecordedSetting(known, nodeContext.options) === null ? known : undefined;
    const { voterRecord: voters, lives } = this;
    const ofRegion =
      id === 0
        ? {
            nodes: nodeContext.nodes,
            regions: Array.from(state.header.regions.values(), reportedRegionOf),
            voters,
            lives,
            roles,
            slowLinks: nodeContext.liveness.report(),
            ...nodeContext.routes.report(),
          }
        : {};
    const { payloads } = state.values.records.sums;
    const items = { origin, digest: { ...state.values.digests.root }, payloads, ...ofRegion, ...this.#parts.items() };
    const isListed = (items.retired?.logs.length ?? 0) > 0;
    const positions = isListed ? all : all.filter((log) => !isRetired(state.header, log.origin));
    if (this.#series === null || !this.#series.canContinue(positions, items)) {
      this.#series = new BeatSeries(randomWriter(nodeContext.options.random));
      this.#recipients.clear();
    }
    this.#series.update(positions, items);
    return this.#series;
  }

  #recipientOf(region: RegionId): Recipient {
    const recipient = this.#recipients.get(region) ?? {
      sentVersion: 0,
      acknowledgedVersion: 0,
      acknowledgedMs: Number.NEGATIVE_INFINITY,
    };
    this.#recipients.set(region, recipient);
    return recipient;
  }
}
