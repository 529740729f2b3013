import type { NodeId } from '@skerry/base';
import type { PeerMessage } from '../messages/peer-message.ts';
import type { Room } from '../store/room.ts';

/** The parts of `NodeContext` that `PeerRooms` uses. */
interface RoomContext {
  readonly options: { readonly node: NodeId };
  readonly store: { readonly durableSource: Room };
  readonly connected: ReadonlySet<NodeId>;
  readonly peersFull: Set<NodeId>;
  readonly send: (to: NodeId, message: PeerMessage) => void;
}

interface KnownRoom {
  readonly reserveBytes: number;
  readonly spareBytes: number;
}

const unlimited: KnownRoom = { reserveBytes: Number.POSITIVE_INFINITY, spareBytes: Number.POSITIVE_INFINITY };
/** A node reports its room again once that has changed by this share. */
const changeShare = 1 / 8;
/** The largest size that a notice carries. It also stands for a file system that does not report its space. */
const reportedBytesMax = 2 ** 47;

const capped = (bytes: number): number => Math.floor(Math.min(bytes, reportedBytesMax));

/**
 * The space that the region's nodes have left. Followers store whatever the leader sends, so a node with a large disk must
 * not send more than the others can take. A peer that has reported nothing counts as unlimited.
 */
export class PeerRooms {
  readonly #nodeContext: RoomContext;
  /** A report outlives its connection, because a node without a quorum collects writes that its peers will have to store. */
  readonly #reports: Map<NodeId, KnownRoom> = new Map();
  /** The room that this node last reported to all peers. */
  #reportedBytes = 2 * reportedBytesMax;

  constructor(nodeContext: RoomContext) {
    this.#nodeContext = nodeContext;
  }

  /** The peer may have restarted with another disk or release. */
  peerUp(peer: NodeId): void {
    this.#reports.delete(peer);
    this.reportTo([peer]);
  }

  receive(peer: NodeId, report: Extract<PeerMessage, { readonly kind: 'room' | 'peerState' }>): void {
    if (report.kind === 'room') this.#reports.set(peer, report);
    else if (report.storageFull) this.#nodeContext.peersFull.add(peer);
    else this.#nodeContext.peersFull.delete(peer);
  }

  /** The room that both this node and a majority of the voters have. While a majority is reachable, the others do not count. */
  ofMajority(voters: readonly NodeId[]): KnownRoom {
    const own = this.#own();
    if (this.#reports.size === 0) return own;
    const { options, connected } = this.#nodeContext;
    const reachable = voters.filter((node) => node === options.node || connected.has(node));
    const rooms = (2 * reachable.length > voters.length ? reachable : voters).map((node) =>
      node === options.node ? own : (this.#reports.get(node) ?? unlimited),
    );
    const least = (field: keyof KnownRoom): number => {
      const descending = rooms.map((room) => room[field]).sort((a, b) => (a < b ? 1 : a > b ? -1 : 0));
      return Math.min(own[field], descending[Math.floor(voters.length / 2)] ?? own[field]);
    };
    return { reserveBytes: least('reserveBytes'), spareBytes: least('spareBytes') };
  }

  reportTo(peers: Iterable<NodeId>): void {
    if (this.#own() !== unlimited) this.#send(peers);
  }

  reportIfChanged(): void {
    const { reserveBytes, spareBytes } = this.#own();
    const bytes = capped(reserveBytes) + capped(spareBytes);
    if (Math.abs(bytes - this.#reportedBytes) <= this.#reportedBytes * changeShare) return;
    this.#reportedBytes = bytes;
    this.#send(this.#nodeContext.connected);
  }

  #send(peers: Iterable<NodeId>): void {
    const own = this.#own();
    const notice = {
      kind: 'room',
      reserveBytes: capped(own.reserveBytes),
      spareBytes: capped(own.spareBytes),
    } as const;
    for (const peer of peers) this.#nodeContext.send(peer, notice);
  }

  #own(): KnownRoom {
    const { reserveBytes, spareBytes = 0 } = this.#nodeContext.store.durableSource;
    return reserveBytes === undefined ? unlimited : { reserveBytes, spareBytes };
  }
}
