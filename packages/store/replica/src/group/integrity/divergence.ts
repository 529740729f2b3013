import type { NodeId, PartitionId } from '@skerry/base';
import type { ConfigState } from '@skerry/raft';
import type { HashReport } from '../../messages/hash-report.ts';
import { isSamePlace, type StateHash } from '../../state/integrity/checkpoints.ts';
import { currentRelease } from '../../state/upgrades/cluster-version.ts';
import { count, decoded, encoded } from '../../state/encoding/record.ts';
import type { Slice } from '../../state/splits/slice.ts';
import type { StateMachine } from '../../state/state-machine.ts';
import { raftKeys } from '../../store/keys.ts';
import type { OutOfService } from '../../node/out-of-service.ts';
import type { NodeContext } from '../../node/node-context.ts';

/** The hashes at checkpoints in a report. Under load, each is in three reports, so a lost message hides nothing. */
const reportedCountMax = 12;
/** A replica reports for this long after a change. An idle region then sends no hashes. */
const reportForMs = 60_000;
/** The oldest mismatches with each peer stay in the reports, so that every replica can tell which one is the outlier. */
const mismatchesMax = 4;

export interface ComparedReplica {
  readonly id: PartitionId;
  readonly nodeContext: NodeContext;
  readonly state: StateMachine;
  readonly slice: Slice;
  readonly config: ConfigState;
  readonly outOfService: OutOfService | null;
  setOutOfService(reason: OutOfService | null): void;
}

/** A peer's latest report. */
interface Peer {
  readonly report: HashReport;
  /** This replica's hashes that differ from those in the report. */
  readonly mismatches: readonly StateHash[];
  /** True if the report arrived after this replica became a suspect. */
  isFresh: boolean;
}

/**
 * Compares this replica's hashes with those of its peers (I36). Every mismatch is an alert. A false alarm must not become
 * an outage, so the replica stops only itself, and only in two steps:
 *
 * 1. A majority of the voters reports one hash, and its own differs. It becomes a *suspect*, and reports that.
 * 2. All other replicas report again. They run this release, name it as the only suspect, and a majority still differs.
 *
 * A replica that has stopped stays a suspect, so no second one stops.
 */
export class Divergence {
  readonly #replica: ComparedReplica;
  readonly #peers: Map<NodeId, Peer> = new Map();
  #isSuspect = false;
  #isStopped = false;
  /** What the last report was based on, and the time until which reports are sent. */
  #reported: readonly unknown[] = [];
  #reportUntilMs = 0;

  constructor(replica: ComparedReplica) {
    this.#replica = replica;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** The nodes that have a replica, including this one. */
  get replicas(): readonly NodeId[] {
    const { voters, votersOutgoing, learners } = this.#replica.config;
    return [...new Set([...voters, ...votersOutgoing, ...learners])];
  }

  /** The peers whose hashes differ from this replica's, and the first index at which one does. Null if there are none. */
  get mismatch(): { readonly index: number; readonly peers: readonly NodeId[] } | null {
    const peers = [...this.#peers].filter(([, { mismatches }]) => mismatches.length > 0).map(([node]) => node);
    return peers.length === 0 ? null : { index: Math.min(...this.#mismatches().map(({ index }) => index)), peers };
  }

  /** Call it at the node's start. With `isSoleVoter`, the operator declares that no better copy is left. */
  resume(): void {
    const { nodeContext, id } = this.#replica;
    const index = decoded(count, nodeContext.store.get(raftKeys(id).diverged));
    if (index === null) return;
    if (nodeContext.options.isSoleVoter === true) nodeContext.store.delete(raftKeys(id).diverged);
    else this.#leaveService(index);
  }

  /** Takes the replica out of service until its state is replaced. */
  stop(index: number): void {
    const { nodeContext, id } = this.#replica;
    nodeContext.store.put(raftKeys(id).diverged, encoded(count, index));
    this.#leaveService(index);
  }

  /** The state was discarded, or replaced by a snapshot. Call it in the batch that stores that. The caller returns the replica to service. */
  onStateReplaced(): void {
    const { nodeContext, id } = this.#replica;
    this.#peers.clear();
    this.#isSuspect = false;
    if (!this.#isStopped) return;
    this.#isStopped = false;
    nodeContext.store.delete(raftKeys(id).diverged);
  }

  /** A peer has connected, and may have missed reports. */
  peerUp(): void {
    this.#reported = [];
  }

  /** Null if the peers have had enough time to compare the current state. */
  report(): HashReport | null {
    const { id, slice, state, nodeContext } = this.#replica;
    const basis = [state, state.applied, state.values.records.sums.passCount, state.recordScrub.result];
    if (basis.some((one, at) => one !== this.#reported[at])) {
      this.#reported = basis;
      this.#reportUntilMs = nodeContext.now.monoMs + reportForMs;
    }
    const suspects = this.#suspects();
    const mismatches = this.#mismatches();
    if (nodeContext.now.monoMs > this.#reportUntilMs && suspects.length + mismatches.length === 0) return null;
    const hashes = withoutRepeats([...mismatches, ...hashesOf(state, reportedCountMax)]);
    return { partition: id, modulus: slice.modulus, hashes, suspects };
  }

  /** Takes a peer's latest report, or null if it has none. Returns true if the peers should hear from this replica soon. */
  receive(from: NodeId, report: HashReport | null): boolean {
    if (report === null && this.#peers.size === 0) return false;
    const { slice, nodeContext } = this.#replica;
    const before = this.#summary();
    if (report?.modulus !== slice.modulus || !this.replicas.includes(from)) this.#peers.delete(from);
    else {
      const mismatches = this.#mismatchesWith(report);
      if (mismatches.length > 0 && (this.#peers.get(from)?.mismatches.length ?? 0) === 0)
        nodeContext.counters.mismatches++;
      this.#peers.set(from, { report, mismatches, isFresh: this.#isSuspect });
    }
    if (!this.#isStopped) this.#judge();
    return this.#summary() !== before;
  }

  #judge(): void {
    const outvoted = this.#mismatches().find((own) => isDecisive(own) && this.#isOutvoted(own));
    if (outvoted !== undefined && this.#isSuspect) {
      if (this.#mayStop()) this.stop(outvoted.index);
      return;
    }
    this.#isSuspect = outvoted !== undefined;
    for (const peer of this.#peers.values()) peer.isFresh = false;
  }

  /** True if a majority of the voters agrees on another hash. */
  #isOutvoted(own: StateHash): boolean {
    const { voters } = this.#replica.config;
    const others = voters
      .map((voter) => this.#peers.get(voter)?.report.hashes.find((theirs) => isSamePlace(own, theirs))?.hash)
      .filter((hash) => hash !== undefined && hash !== own.hash);
    return others.some((hash) => 2 * others.filter((other) => other === hash).length > voters.length);
  }

  #mayStop(): boolean {
    const { config, nodeContext } = this.#replica;
    const { node } = nodeContext.options;
    const confirms = (replica: NodeId): boolean => {
      const peer = this.#peers.get(replica);
      if (peer?.isFresh !== true || nodeContext.versions.releaseOf(replica) !== currentRelease) return false;
      return peer.report.suspects.length === 1 && peer.report.suspects[0] === node;
    };
    return config.votersOutgoing.length === 0 && this.replicas.every((one) => one === node || confirms(one));
  }

  #leaveService(index: number): void {
    this.#isStopped = this.#isSuspect = true;
    this.#replica.setOutOfService({ kind: 'diverged', index });
  }

  /** The current hashes go first, because a new pass of the scrub can change the hash at the applied index. */
  #mismatchesWith({ hashes }: HashReport): StateHash[] {
    const own = [...hashesOf(this.#replica.state), ...this.#mismatches()];
    return hashes
      .flatMap((theirs) => {
        const mine = own.find((one) => isSamePlace(one, theirs));
        return mine === undefined || mine.hash === theirs.hash ? [] : [mine];
      })
      .sort((a, b) => Number(isDecisive(b)) - Number(isDecisive(a)) || a.index - b.index)
      .slice(0, mismatchesMax);
  }

  #mismatches(): StateHash[] {
    return [...this.#peers.values()].flatMap(({ mismatches }) => mismatches).sort((a, b) => a.index - b.index);
  }

  #suspects(): NodeId[] {
    const others = [...this.#peers].filter(([node, { report }]) => report.suspects.includes(node));
    return [...(this.#isSuspect ? [this.#replica.nodeContext.options.node] : []), ...others.map(([node]) => node)];
  }

  /** Changes when this replica has something new to report about a mismatch. */
  #summary(): string {
    return `${this.#suspects().join()} ${this.mismatch?.peers.join() ?? ''}`;
  }
}

/**
 * False if a mismatch must not stop a replica. The hash of the records covers their very bytes, which different releases
 * may have written on different replicas, years ago.
 */
function isDecisive({ covers }: StateHash): boolean {
  return covers !== 'records';
}

function hashesOf({ checkpoints, recordScrub: { result } }: StateMachine, countMax?: number): StateHash[] {
  return [...checkpoints.latest(countMax), ...(result === null ? [] : [result])];
}

/** Keeps the last hash for each place. */
function withoutRepeats(hashes: readonly StateHash[]): StateHash[] {
  return hashes.filter((one, at) => !hashes.some((later, laterAt) => laterAt > at && isSamePlace(one, later)));
}
