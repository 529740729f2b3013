import { ByteReader, type RegionId } from '@skerry/base';
import { features, revealsRelease, type LinkEvents, type LogBatch, type PeerMessage } from '@skerry/replica';
import type { Logger } from 'pino';
import { unsupportedVersion } from '../peers/unsupported-version.ts';

/** A region is rejected after this many heartbeats of one partition, over at least this long, without an announcement. */
const heartbeatsMin = 20;
const unannouncedMsMin = 5_000;
/** How long traffic waits for the releases of a region's nodes. Its other partitions must replicate while partition 0 has no leader. */
const revealMsMax = 3_000;

/** The limit per region for frames and entries that wait for its first announcement. The replica requests dropped ones again. */
export const heldBytesMax: number = 16 * 1_024 * 1_024;

export interface VersionGateOptions {
  readonly log: Logger;
  /** A monotonic clock. */
  readonly nowMs: () => number;
  /** Called once when a region is found to run 0.1 or 0.2, so that the link can report `detail` to that region. */
  readonly onRejected: (region: RegionId, detail: string) => void;
}

interface RemoteRegion {
  verdict: 'unknown' | 'accepted' | 'rejected';
  isUp: boolean;
  /** The release that the region runs if it is rejected. */
  oldVersion: '0.1' | '0.2';
  /** By partition: the heartbeats since the last announcement or reconnection, and the arrival time of the first. */
  readonly heartbeats: Map<number, { count: number; readonly sinceMs: number }>;
  /** When the first frame showed a release of 0.3 or later, if the verdict has been open since. */
  announcedMs: number | null;
  /** Deliveries that wait while the verdict is unknown. */
  held: (() => void)[];
  heldBytes: number;
}

/**
 * Keeps the traffic of 0.1 and 0.2 regions from reaching the replica, on every kind of link.
 *
 * The link handshakes of all releases are identical, so only their frames distinguish them. Every partition leader
 * announces its region once a second, on the same route as its heartbeats. The gate holds a region's traffic until a
 * frame shows a release of 0.3 or later, and rejects a region that keeps sending heartbeats without such a frame.
 * Silence never causes a rejection. One such frame lifts a rejection, so the connection stays open.
 *
 * The replica rejects regions of 0.3 and 0.4. The gate holds their traffic until the replica has the frame that decides this.
 */
export class VersionGate implements Omit<LinkEvents, 'published' | 'receiving' | 'introduce' | 'admit'> {
  readonly #events: LinkEvents;
  readonly #options: VersionGateOptions;
  readonly #remotes: Map<RegionId, RemoteRegion> = new Map();

  constructor(events: LinkEvents, options: VersionGateOptions) {
    this.#events = events;
    this.#options = options;
  }

  receive(from: RegionId, frame: Uint8Array): void {
    const remote = this.#remote(from);
    const kind = kindOf(frame);
    if (kind === 'supported') {
      // Deliver the announcement before the held frames, because the replica may reject the region for its cluster
      // version.
      this.#events.receive(from, frame);
      return this.#onSupported(from, frame);
    }
    if (kind === 'featuresOf02') remote.oldVersion = '0.2';
    else if (kind === 'heartbeat') this.#countHeartbeat(from, remote, partitionOf(frame));
    // The replica counts malformed frames and does nothing else with them.
    if (remote.verdict === 'accepted' || kind === 'malformed') this.#events.receive(from, frame);
    else hold(remote, frame.length, () => this.#events.receive(from, frame));
  }

  entries(batch: LogBatch): void {
    const remote = this.#remote(batch.region);
    // A region that is down cannot announce anything, and the broker may hold its last writes.
    const isDeliverable = remote.verdict === 'accepted' || (remote.verdict === 'unknown' && !remote.isUp);
    if (isDeliverable) this.#events.entries(batch);
    else hold(remote, batch.bytes.length, () => this.#events.entries(batch));
  }

  /**
   * Inspects a peer's messages for relayed announcements. Only one node of this region receives an announcement
   * directly.
   */
  inspectRelayed(messages: readonly PeerMessage[]): void {
    for (const message of messages) {
      if (message.kind === 'relay' && kindOf(message.frame) === 'supported')
        this.#onSupported(message.region, message.frame);
    }
  }

  rejections(): { readonly region: RegionId; readonly detail: string }[] {
    return [...this.#remotes].flatMap(([region, { verdict, oldVersion }]) =>
      verdict === 'rejected' ? { region, detail: unsupportedVersion('region', oldVersion) } : [],
    );
  }

  regionUp(region: RegionId): void {
    this.#remote(region).isUp = true;
    this.#events.regionUp(region);
  }

  regionDown(region: RegionId): void {
    const remote = this.#remote(region);
    remote.isUp = false;
    // Announcements may have been lost with the connection, and each new connection starts with a heartbeat.
    remote.heartbeats.clear();
    this.#events.regionDown(region);
  }

  #onSupported(region: RegionId, frame: Uint8Array): void {
    const remote = this.#remote(region);
    remote.heartbeats.clear();
    if (remote.verdict === 'accepted') return;
    const nowMs = this.#options.nowMs();
    remote.announcedMs ??= nowMs;
    if (!revealsRelease(frame) && nowMs - remote.announcedMs < revealMsMax) return;
    remote.announcedMs = null;
    if (remote.verdict === 'rejected') this.#options.log.info({ region }, 'accepted a region that was upgraded');
    remote.verdict = 'accepted';
    for (const deliver of takeHeld(remote)) deliver();
  }

  #countHeartbeat(region: RegionId, remote: RemoteRegion, partition: number): void {
    if (remote.verdict === 'rejected') return;
    const { log, nowMs, onRejected } = this.#options;
    const streak = remote.heartbeats.get(partition) ?? { count: 0, sinceMs: nowMs() };
    remote.heartbeats.set(partition, streak);
    if (++streak.count < heartbeatsMin || nowMs() - streak.sinceMs < unannouncedMsMin) return;
    remote.verdict = 'rejected';
    takeHeld(remote);
    const detail = unsupportedVersion('region', remote.oldVersion);
    log.warn({ region, code: 'PROTOCOL_VERSION', detail }, 'rejected a region');
    onRejected(region, detail);
  }

  #remote(region: RegionId): RemoteRegion {
    let remote = this.#remotes.get(region);
    if (remote === undefined) {
      remote = {
        verdict: 'unknown',
        oldVersion: '0.1',
        isUp: false,
        heartbeats: new Map(),
        announcedMs: null,
        held: [],
        heldBytes: 0,
      };
      this.#remotes.set(region, remote);
    }
    return remote;
  }
}

function hold(remote: RemoteRegion, bytes: number, deliver: () => void): void {
  if (remote.verdict === 'rejected' || remote.heldBytes + bytes > heldBytesMax) return;
  remote.held.push(deliver);
  remote.heldBytes += bytes;
}

function takeHeld(remote: RemoteRegion): RemoteRegion['held'] {
  remote.heldBytes = 0;
  return remote.held.splice(0);
}

/*
 * A frame of link protocol 5 starts with that number, two bytes for the partition and one byte for the kind of message.
 * Up to 0.3, an announcement is encoded as a log pull with origin 1, whose `from` is the number of features. Only these
 * bytes are read here, because the replica decodes every frame anyway.
 */
const frameVersion = 5;
const headerBytes = 4;
const originBytes = 6;
const kinds = { heartbeat: 0, pull: 1, voters: 16, clockAsk: 24, announcement: 32, beat: 33, parcels: 34 } as const;
const announcementOrigin = 1;
/** A 0.3 region announces the features of 0.2 while one of its members has never connected, but it also sends the first two of these. */
const laterKinds: ReadonlySet<number | undefined> = new Set([
  kinds.voters,
  kinds.clockAsk,
  kinds.announcement,
  kinds.beat,
  kinds.parcels,
]);

function kindOf(frame: Uint8Array): 'supported' | 'featuresOf02' | 'heartbeat' | 'other' | 'malformed' {
  if (frame.length < headerBytes || frame[0] !== frameVersion) return 'malformed';
  if (frame[3] === kinds.heartbeat) return 'heartbeat';
  if (laterKinds.has(frame[3])) return 'supported';
  if (frame[3] !== kinds.pull || frame.length <= headerBytes + originBytes) return 'other';
  const reader = new ByteReader(frame.subarray(headerBytes));
  if (reader.u48() !== announcementOrigin) return 'other';
  return reader.u8() >= features.length ? 'supported' : 'featuresOf02';
}

function partitionOf(frame: Uint8Array): number {
  return new ByteReader(frame.subarray(1)).u16();
}
