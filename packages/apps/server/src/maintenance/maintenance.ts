import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { nodeId, type NodeId } from '@skerry/base';
import type { DirectoryEntry, NodeStatus } from '@skerry/replica';
import { untilCaughtUp, pollUntil, systemRuntime, type OpenRequests } from '@skerry/node';
import type { NodeServerParts } from '../lifecycle/node-parts.ts';
import type { PeerHello } from '../peers/handshake.ts';
import type { PeerMesh } from '../peers/mesh.ts';
import { AutoJoinAdmitter } from './auto-join-admitter.ts';
import { formatPresence, readPresence, type Presence } from './presence.ts';
import {
  awaitedPromotions,
  hasEveryQuorum,
  missingLinks,
  partitionsNeedingThisNode,
  type RegionView,
} from './rules.ts';

/** A consistent read that takes at most this long shows that the node has no backlog. */
const promptMs = 200;

const pollMs = 100;
/** The time for nodes that were signaled together to learn that the others are stopping too. */
const announceMs = 250;
/** How long a restarted node waits for a quorum before it reports ready for local reads only. */
const quorumWaitMs = 10_000;
/** How long a readiness check waits for a node that has not caught up yet. Probes commonly time out after a second. */
const catchUpWaitMs = 300;
/** Stores the {@link fingerprintOf} the settings with which the node last caught up with the region. */
const provenKey = 'server/proven-settings';

export interface MaintenanceSources {
  readonly requests: OpenRequests;
  readonly status: () => NodeStatus;
  readonly directory: () => readonly DirectoryEntry[];
  readonly mesh: () => PeerMesh | null;
  readonly isServing: () => boolean;
  readonly isRemoved: () => boolean;
  /** See `CoreStatus.stoppedPartitions`. */
  readonly stoppedPartitions: () => readonly number[];
}

/**
 * Provides rolling readiness, safe shutdown and automatic joins, so that an orchestrator can restart, add and replace
 * nodes without knowing about quorums.
 */
export class Maintenance {
  readonly #parts: NodeServerParts;
  readonly #sources: MaintenanceSources;
  readonly #node: NodeId;
  readonly #admitter: AutoJoinAdmitter | null;
  #phase: Presence['phase'] = 'serving';
  /**
   * Why `/readyz?mode=rolling` fails. Once null, it stays null, so that local reads remain reachable if the quorum is
   * lost later.
   */
  #rollingReason: string | null = 'the node is catching up with the region';
  #isTracking = false;
  #catchUp: 'unknown' | 'underWay' | 'done' = 'unknown';
  #isStopped = false;
  /** True while `--sole-survivor` removes the other members. */
  isRecovering = false;

  constructor(parts: NodeServerParts, sources: MaintenanceSources) {
    this.#parts = parts;
    this.#sources = sources;
    this.#node = nodeId(parts.config.node);
    const view = (): RegionView | null => (sources.isServing() && !this.isRecovering ? this.#view() : null);
    const connectedAs = (node: NodeId): PeerHello['replica'] | null => sources.mesh()?.describe(node)?.replica ?? null;
    this.#admitter = parts.config.autoJoin
      ? new AutoJoinAdmitter({ ...sources, log: parts.log, view, connectedAs })
      : null;
  }

  start(): void {
    if (this.#parts.config.stopWaitMsMax > 0) this.#startTracking();
  }

  stop(): void {
    this.#isStopped = true;
    this.#admitter?.stop();
  }

  onHandshake(hello: PeerHello, features: ReadonlySet<string>): void {
    this.#admitter?.onHandshake(hello, features);
  }

  /** Sends this node's presence to its peers. Call it when a connection or the member list has changed. */
  announce(): void {
    this.#sources.mesh()?.setStatusText(formatPresence({ phase: this.#phase, links: this.#peers().size }));
  }

  /** Why a rolling restart must not continue with the next node; null if it may. */
  rollingNotReadyReason(): string | null {
    this.#startTracking();
    return this.#rollingReason;
  }

  /** Whether the node has worked off the backlog that it had at its start. Until then, its consistent calls are slow. */
  async hasCaughtUp(): Promise<boolean> {
    await pollUntil(() => this.#isCaughtUp(), catchUpWaitMs);
    return this.#isCaughtUp();
  }

  /** The first call starts the consistent reads that find out, so that only nodes that use the result pay for them. */
  #isCaughtUp(): boolean {
    if (this.#catchUp === 'unknown') {
      this.#catchUp = 'underWay';
      const read = (): Promise<void> => untilCaughtUp(this.#sources.requests, systemRuntime, () => this.#isStopped);
      void untilBacklogIsApplied(read, () => performance.now()).then(() => (this.#catchUp = 'done'));
    }
    return this.#catchUp === 'done';
  }

  /** The gauges `serving` and `voters_missing`. */
  metrics(): Record<string, number> {
    const { directory, isServing } = this.#sources;
    const peers = this.#peers();
    const missing = directory().filter(({ node, role }) => role === 'voter' && node !== this.#node && !peers.has(node));
    return { serving: isServing() ? 1 : 0, voters_missing: directory().length === 0 ? Number.NaN : missing.length };
  }

  /** Resolves when stopping this node costs no partition its quorum, or after `stopWaitMsMax`. */
  async untilSafeToStop(): Promise<void> {
    const { config, log } = this.#parts;
    if (config.stopWaitMsMax === 0 || this.#peers().size === 0) return;
    const startMs = performance.now();
    this.#phase = 'stopping';
    this.announce();
    await delay(Math.min(announceMs, config.stopWaitMsMax));
    const partitions = this.#dependentPartitions();
    if (partitions.length === 0) return;
    log.warn(
      { partitions },
      'delaying the shutdown until another voter is healthy, because the quorum needs this node',
    );
    // A peer's presence arrives just after its connection, so one safe poll could be premature.
    for (let safePolls = 0; safePolls < 2 && !this.#isStopped;) {
      if (performance.now() - startMs >= config.stopWaitMsMax)
        return log.warn('stopWaitMsMax has passed: shutting down although the quorum needs this node');
      await delay(pollMs);
      safePolls = this.#dependentPartitions().length === 0 ? safePolls + 1 : 0;
    }
  }

  #dependentPartitions(): number[] {
    // A removed node may never learn that it has left its partitions.
    if (this.#sources.isRemoved()) return [];
    return partitionsNeedingThisNode(this.#view());
  }

  /** Starts tracking rolling readiness, which happens on demand. */
  #startTracking(): void {
    if (this.#isTracking || this.#phase === 'stopping') return;
    this.#isTracking = true;
    this.#phase = 'starting';
    this.announce();
    void this.#pollRollingReadiness();
  }

  async #pollRollingReadiness(): Promise<void> {
    const { storage } = this.#parts;
    const startMs = performance.now();
    const fingerprint = fingerprintOf(this.#parts);
    // Changed settings may be the reason for the missing quorum, and a rollout must not carry them to the next node.
    const isProven = fingerprint.equals(storage.get(provenKey) ?? new Uint8Array());
    for (; !this.#isStopped && this.#phase === 'starting'; await delay(pollMs, null, { ref: false })) {
      const view = this.#view();
      const problem = problemOf(view, this.#isCaughtUp(), this.#sources.stoppedPartitions());
      if (problem === null) {
        this.#phase = 'serving';
        this.#rollingReason = null;
        this.announce();
        // Storage reports its own failures, and a lost record only keeps the next start unready without a quorum.
        if (!isProven) storage.submit([{ key: provenKey, value: fingerprint }]).catch(() => {});
      } else if (this.#rollingReason !== null) {
        const isOutage = !hasEveryQuorum(view) && missingLinks(view).length === 0;
        this.#rollingReason = isProven && isOutage && performance.now() - startMs > quorumWaitMs ? null : problem;
      }
    }
  }

  #peers(): Map<NodeId, Presence | null> {
    const mesh = this.#sources.mesh();
    const peers = new Map<NodeId, Presence | null>();
    for (const { node } of this.#sources.directory()) {
      const statusText = mesh?.statusTextOf(node) ?? null;
      if (statusText !== null) peers.set(node, readPresence(statusText));
    }
    return peers;
  }

  #view(): RegionView {
    return {
      node: this.#node,
      members: this.#sources.directory().map(({ node }) => node),
      peers: this.#peers(),
      partitions: this.#sources.status().partitions,
      replication: this.#parts.config.replication,
    };
  }
}

/** The rolling update may be what brings the `stopped` partitions back, so it does not wait for them (I35). */
function problemOf(view: RegionView, isCaughtUp: boolean, stopped: readonly number[]): string | null {
  const missing = missingLinks(view);
  if (missing.length > 0) return `the node is not connected to ${missing.join(', ')} yet`;
  const running = { ...view, partitions: view.partitions.filter(({ partition }) => !stopped.includes(partition)) };
  const isAllStopped = stopped.length > 0 && running.partitions.length === 0;
  if (!isAllStopped && !hasEveryQuorum(running)) return 'the node does not reach the leader of every partition yet';
  // Catching up takes a consistent read of all partitions.
  if ((!isCaughtUp && stopped.length === 0) || !view.members.includes(view.node))
    return 'the node is catching up with the region';
  const promotions = awaitedPromotions(running);
  return promotions.length === 0 ? null : `the node does not vote in these partitions yet: ${promotions.join(', ')}`;
}

/** Hashes the version and settings that determine whether the node can communicate with its peers. */
function fingerprintOf({ config, version, certificates }: NodeServerParts): Buffer {
  const { peers, advertisePeerUrl, peerPort, peerLimits, timing } = config;
  const parts = [version, peers, advertisePeerUrl, peerPort, peerLimits, timing, certificates?.current.ca];
  return createHash('sha256').update(JSON.stringify(parts)).digest();
}

/**
 * Resolves once a started node has worked off its backlog. `read` makes one consistent read, which waits for the entries
 * that were committed when it began. More are committed meanwhile, so the reads repeat until one is prompt, as in section
 * 4.2.1 of the Raft thesis. They also end when they stop getting faster, because latency or load then explains their time.
 */
export async function untilBacklogIsApplied(read: () => Promise<void>, nowMs: () => number): Promise<void> {
  let previousMs = Number.POSITIVE_INFINITY;
  for (;;) {
    const startMs = nowMs();
    await read();
    const tookMs = nowMs() - startMs;
    if (tookMs <= promptMs || tookMs >= previousMs) return;
    previousMs = tookMs;
  }
}
