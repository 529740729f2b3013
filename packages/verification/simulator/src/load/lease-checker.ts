import { hashText } from '@skerry/base';
import type { Lease } from '@skerry/client';
import type { Now, NodeCore, RequestHandle } from '@skerry/replica';
import type { World } from '../world.ts';
import { WatchedCore, type Replica, type Renewal, type CoreWatcher } from './watched-core.ts';

/** Cluster time is rounded down to milliseconds, once by each leader that continues it. */
const roundingMs = 3;

interface HeldLease {
  readonly lease: Lease;
  /** True once the write that attaches the lease's key was acknowledged. */
  hasKey: boolean;
}

/** A renewal that reached a leader while its lease was alive, and that no node has applied yet. */
interface WaitingRenewal extends Renewal {
  readonly leader: NodeCore;
  readonly partition: number;
  readonly term: number;
  /** The lease's expiry, and the time left until then, when the renewal arrived. */
  readonly expiresMs: number;
  readonly leftMs: number;
}

/**
 * Compares the newest applied state of one region with the time that its lease holders count on, and with the renewals
 * that its leaders have received.
 */
export class LeaseChecker implements CoreWatcher {
  /** True once all faults have ended, and every evicted region has rejoined. */
  isClusterWhole = false;
  readonly #world: World;
  readonly #fail: (invariant: string, message: string) => void;
  readonly #held: Map<string, HeldLease> = new Map();
  readonly #waiting: Set<WaitingRenewal> = new Set();
  /** The leases that their holders end on purpose, so that no renewal has to succeed. */
  readonly #revoked: Set<string> = new Set();
  /** For each partition, the replica that was the first to apply the latest entry, and the index of that entry. */
  readonly #newest: Map<number, { readonly replica: Replica; readonly applied: number }> = new Map();

  /**
   * The highest cluster time that the leader of each partition and term has had, and may have put into its log. Its clock
   * steps back when it applies the entries of earlier terms.
   */
  readonly #leaderTimes: Map<string, number> = new Map();

  /** Create the checker before the nodes start. */
  constructor(world: World, fail: (invariant: string, message: string) => void) {
    this.#world = world;
    this.#fail = fail;
    for (const machine of world.machines.values()) machine.newCore = (...options) => new WatchedCore(this, ...options);
  }

  /** The other regions delete the leased keys of an evicted region, although their holders have not noticed. */
  get mayLoseKeys(): boolean {
    return !this.isClusterWhole && this.#world.evicted.has(this.#world.region);
  }

  /** Checks the lease after each applied entry and each renewal, until it is lost or stopped. */
  async follow(lease: Lease): Promise<void> {
    const held = { lease, hasKey: false };
    this.#held.set(lease.id, held);
    do this.#checkHeld(held);
    while (await lease.renewed());
    this.#held.delete(lease.id);
  }

  /** Records that `lease.key` is attached to the lease. */
  attached({ id }: Lease): void {
    const held = this.#held.get(id);
    if (held !== undefined) held.hasKey = true;
  }

  onRenewal(leader: NodeCore, renewal: Renewal, now: Now): void {
    for (const {
      id: partition,
      isLeader,
      currentTerm: term,
      state,
      clusterTime,
      canPropose,
    } of leader.replicasForTests) {
      if (partition !== (renewal.partition ?? partition)) continue;
      // Until a leader has applied an entry of its own term, its log may hold an expiry from before the renewal.
      if (!isLeader || !canPropose || state.header.term !== term) continue;
      const lease = state.leases.findLive(renewal.lease);
      if (lease === null || isRepeated(renewal, state)) continue;
      const leftMs =
        lease.expiresMs - Math.max(this.#leaderTimes.get(`${partition}/${term}`) ?? 0, clusterTime.at(now.monoMs));
      if (leftMs <= 0) continue;
      this.#waiting.add({ ...renewal, leader, partition, term, expiresMs: lease.expiresMs, leftMs });
      if (leftMs < Math.min(250, lease.ttlMs / 20)) this.#world.sometimes.saw('renewal arrived at the last moment');
      if (renewal.handle === null) this.#world.sometimes.saw('renewal forwarded by a follower');
    }
  }

  onCancel(core: NodeCore, handle: RequestHandle): void {
    for (const renewal of this.#waiting)
      if (renewal.leader === core && renewal.handle === handle) this.#waiting.delete(renewal);
  }

  onRevocation(lease: string): void {
    this.#revoked.add(lease);
  }

  onTurn({ replicasForTests }: NodeCore): void {
    for (const replica of replicasForTests) {
      const { id, state } = replica;
      if (replica.isLeader) this.#recordTime(replica);
      if (state.applied <= (this.#newest.get(id)?.applied ?? 0)) continue;
      this.#newest.set(id, { replica, applied: state.applied });
      for (const held of this.#held.values()) if (this.#holdsKey(replica, held.lease.key)) this.#checkHeld(held);
      for (const renewal of this.#waiting) if (renewal.partition === id) this.#checkWaiting(renewal, state);
    }
  }

  /** A key moves to another partition in a split, and a replica loses its state when its partition moves to another node. */
  #holdsKey({ id, state, hasState }: Replica, key: string): boolean {
    return hasState && hashText(key) % (state.header.split.modulus || this.#world.plan.partitionCount) === id;
  }

  #recordTime({ id, currentTerm, proposals }: Replica): void {
    const name = `${id}/${currentTerm}`;
    this.#leaderTimes.set(name, Math.max(this.#leaderTimes.get(name) ?? 0, proposals.clusterMs()));
  }

  /**
   * Cluster time is never faster than true time. A lease is therefore safe exactly if the committed state gives it at
   * least as much time as its holder counts on, whatever happens to the entries that are not committed.
   */
  #checkHeld({ lease, hasKey }: HeldLease): void {
    const state = [...this.#newest.values()].find(({ replica }) => this.#holdsKey(replica, lease.key))?.replica.state;
    if (state === undefined || !lease.held) return;
    const stored = state.leases.findLive(lease.id);
    const leftMs = stored === null ? 0 : stored.expiresMs - state.header.clusterMs;
    let problem: string;
    if (stored === null) problem = 'has ended';
    else if (leftMs + roundingMs < lease.remainingMs) problem = `has only ${leftMs} ms left`;
    else if (hasKey && !this.mayLoseKeys && !state.leases.hasKey(lease.id, lease.key)) problem = 'has lost its key';
    else return;
    this.#held.delete(lease.id);
    const belief = `its holder relies on it for another ${Math.round(lease.remainingMs)} ms`;
    this.#fail('lease', `the lease of ${lease.key} ${problem} at index ${state.applied}, but ${belief}`);
  }

  #checkWaiting(renewal: WaitingRenewal, state: Replica['state']): void {
    const lease = state.leases.findLive(renewal.lease);
    const isSameLeader = state.header.term === renewal.term;
    // A new leader's first entries can all have the same cluster time, so an applied renewal need not move the expiry.
    if (isSameLeader && lease?.expiresMs === renewal.expiresMs && !isRepeated(renewal, state)) return;
    this.#waiting.delete(renewal);
    if (!isSameLeader || lease !== null || this.#revoked.has(renewal.lease)) return;
    const arrival = `reached the leader of term ${renewal.term} with ${renewal.leftMs} ms left`;
    this.#fail(
      'overtaken',
      `the lease ${renewal.lease} expired at index ${state.applied}, although a renewal ${arrival}`,
    );
  }
}

/** True if the renewal is a late copy of a command that was already decided. */
function isRepeated({ id }: Renewal, state: Replica['state']): boolean {
  const retryRecord = id === null ? null : state.retries.find(id.client);
  return (
    id !== null &&
    retryRecord !== null &&
    (retryRecord.done.has(id.sequence) || id.sequence < retryRecord.answeredBelow)
  );
}
