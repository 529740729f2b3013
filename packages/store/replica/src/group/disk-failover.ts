import type { ReplicaContext } from './replica-context.ts';

/** A voter's disk must be this many times as fast as the leader's, so that ordinary variation moves no leader. */
const fasterFactor = 4;

interface Probe {
  /** The stall in which the probe was made, as `DiskHealth.completedCount`. */
  readonly stall: number;
  readonly term: number;
  /** The first entry that was appended after the probe began. */
  readonly index: number;
  /** The probe has failed once the stall is this long. */
  readonly untilStalledMs: number;
}

/**
 * Replaces a leader whose disk is stalled, but only with a voter whose disk is faster. If all disks are slow, another
 * leader would be no better, and each election would cost several writes.
 *
 * An earlier measurement says nothing about a voter's disk now, and an idle voter has none. The leader therefore appends
 * an empty entry during its stall, the *probe*. A voter that acknowledges it promptly has a fast disk, a working
 * connection and an up-to-date log. The first probe ends when the stall reaches `storageStallMs`, so it delays no
 * failover. Each further probe allows more time, in proportion to the stall.
 */
export class DiskFailover {
  readonly #replica: ReplicaContext;
  #probe: Probe | null = null;
  /** The latest entry that was appended as a probe, with the stall at that time. */
  #appended: { readonly index: number; readonly stall: number; readonly stalledMs: number } | null = null;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  /** Call it in every tick in which this node leads and a write has been waiting for `stalledMs`. */
  tick(stalledMs: number): void {
    const { nodeContext, config, currentTerm: term } = this.#replica;
    const { storageStallMs } = nodeContext.options.timing;
    if (stalledMs < storageStallMs / fasterFactor) return;
    const roundTripMs = nodeContext.roundTrips.toMajorityMs(config);
    const firstProbeMs = storageStallMs * (1 - 1 / fasterFactor);
    if (stalledMs < firstProbeMs - roundTripMs || config.voters.every((voter) => voter === nodeContext.options.node))
      return;
    const stall = nodeContext.disks.completedCount;
    const probe = this.#probe?.stall === stall && this.#probe.term === term ? this.#probe : null;
    if (probe !== null && stalledMs > storageStallMs && this.#hasFasterVoter(probe)) {
      // Otherwise the heartbeats would prevent an election for as long as the disk hangs (hashicorp/raft #503).
      this.#replica.driveRaft().stepDown('the disk is stalled, and another voter has a faster one');
    } else if (probe === null || stalledMs > probe.untilStalledMs) {
      const untilStalledMs = stalledMs + Math.max(stalledMs, firstProbeMs) / (fasterFactor - 1) + roundTripMs;
      this.#probe = { stall, term, index: this.#append(stall, stalledMs), untilStalledMs };
    }
  }

  #hasFasterVoter({ index }: Probe): boolean {
    const { peers, config } = this.#replica.raft.status();
    return peers.some(({ id, match, recentActive }) => match >= index && recentActive && config.voters.includes(id));
  }

  /** Returns the index of the next entry, and appends that entry if the stall is news. */
  #append(stall: number, stalledMs: number): number {
    const { lastIndex } = this.#replica.raft.status();
    const last = this.#appended;
    // Storing a probe stalls a slow disk again. If that caused the next probe, a region without writes would probe forever.
    const isEcho = last?.index === lastIndex && last.stall !== stall && stalledMs < 2 * last.stalledMs;
    if (!isEcho && this.#replica.driveRaft().proposeNoop().ok)
      this.#appended = { index: lastIndex + 1, stall, stalledMs };
    return lastIndex + 1;
  }
}
