import type { RegionId } from '@skerry/base';
import type { LinkEvents, LogBatch, PeerMessage } from '@skerry/replica';

/** The limit per region for frames and entries that wait for its first announcement. The core requests dropped ones again. */
export const heldBytesMax: number = 16 * 1_024 * 1_024;

interface RemoteRegion {
  isAnnounced: boolean;
  isUp: boolean;
  /** Deliveries that wait for the first announcement. */
  readonly held: (() => void)[];
  heldBytes: number;
}

/**
 * Holds a region's traffic until the core has that region's first announcement, on every kind of link. The link handshake
 * carries no cluster version, and the core may reject the region for it.
 */
export class VersionGate implements Omit<LinkEvents, 'published' | 'receiving' | 'introduce' | 'admit'> {
  readonly #events: LinkEvents;
  readonly #remotes: Map<RegionId, RemoteRegion> = new Map();

  constructor(events: LinkEvents) {
    this.#events = events;
  }

  receive(from: RegionId, frame: Uint8Array): void {
    const remote = this.#remote(from);
    if (remote.isAnnounced) return this.#events.receive(from, frame);
    const kind = kindOf(frame);
    if (kind === 'other') return hold(remote, frame.length, () => this.#events.receive(from, frame));
    this.#events.receive(from, frame);
    if (kind === 'announcing') this.#onAnnounced(from);
  }

  entries(batch: LogBatch): void {
    const remote = this.#remote(batch.region);
    // A region that is down cannot announce anything, and the broker may hold its last writes.
    if (remote.isAnnounced || !remote.isUp) this.#events.entries(batch);
    else hold(remote, batch.bytes.length, () => this.#events.entries(batch));
  }

  /**
   * Inspects a peer's messages for relayed announcements. Only one node of this region receives an announcement
   * directly.
   */
  inspectRelayed(messages: readonly PeerMessage[]): void {
    for (const message of messages) {
      if (message.kind === 'relay' && kindOf(message.frame) === 'announcing') this.#onAnnounced(message.region);
    }
  }

  regionUp(region: RegionId): void {
    this.#remote(region).isUp = true;
    this.#events.regionUp(region);
  }

  regionDown(region: RegionId): void {
    this.#remote(region).isUp = false;
    this.#events.regionDown(region);
  }

  #onAnnounced(region: RegionId): void {
    const remote = this.#remote(region);
    remote.isAnnounced = true;
    for (const deliver of remote.held.splice(0)) deliver();
  }

  #remote(region: RegionId): RemoteRegion {
    let remote = this.#remotes.get(region);
    if (remote === undefined) {
      remote = { isAnnounced: false, isUp: false, held: [], heldBytes: 0 };
      this.#remotes.set(region, remote);
    }
    return remote;
  }
}

function hold(remote: RemoteRegion, bytes: number, deliver: () => void): void {
  if (remote.heldBytes + bytes > heldBytesMax) return;
  remote.held.push(deliver);
  remote.heldBytes += bytes;
}

/*
 * A frame of link protocol 5 starts with that number, two bytes for the partition and one byte for the kind of message.
 * Only these bytes are read here, because the core decodes every frame anyway.
 */
const frameVersion = 5;
const headerBytes = 4;
const kinds = { voters: 16, clockAsk: 24, announcement: 32, beat: 33, parcels: 34 } as const;
/** A beat carries the announcement, and a region sends parcels only to regions with which it exchanges beats. */
const announcingKinds: ReadonlySet<number | undefined> = new Set([kinds.announcement, kinds.beat, kinds.parcels]);

/** `passing` frames carry no writes, so they do not wait. The core only counts a malformed one. */
function kindOf(frame: Uint8Array): 'announcing' | 'passing' | 'other' {
  if (frame.length < headerBytes || frame[0] !== frameVersion) return 'passing';
  if (announcingKinds.has(frame[3])) return 'announcing';
  return frame[3] === kinds.voters || frame[3] === kinds.clockAsk ? 'passing' : 'other';
}
