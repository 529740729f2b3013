import type { NodeId } from '@skerry/base';
import { closeWithReason, type Dialer } from '@skerry/sockets';
import type { WebSocket } from 'ws';
import { peerDialer } from './dial-peer.ts';
import { emptyNodeFeatures, type PeerFeatures } from './features.ts';
import { runHandshake, type HandshakeContext, type PeerContext } from './greeting.ts';
import type { PeerRefusal } from './handshake.ts';

export interface BootstrapCheckOptions extends Omit<PeerContext, 'features'> {
  /** The handshake features to announce in addition to {@link BootstrapCheck.stateFeature}. */
  readonly features: readonly string[];
  /** The other voters of the new region. Each must admit this node. */
  readonly voters: readonly Contact[];
  /** Further nodes that may know this one. They are dialed, but not waited for. */
  readonly others: readonly Contact[];
  /** A peer has already reported that it knows this node with another data directory, so this node only accepts connections. */
  readonly isLost: boolean;
  readonly events: BootstrapCheckEvents;
}

export interface Contact {
  readonly node: NodeId;
  readonly peerUrl: string;
}

export interface BootstrapCheckEvents {
  /** Every voter has admitted this node, so either the region is new or this node was never in it. */
  agreed(): void;
  /**
   * Reports the voters that have not admitted this node after `reportDelayMs`, each with its reason. Called again whenever
   * they change.
   */
  waits(missingVoters: readonly string[]): void;
  /** The peer `by` knows this node with a different data directory. */
  lost(by: string): void;
  /** The peer `by` is in an existing region of which this node is not a member. */
  unknown(by: string): void;
}

/** Why a voter has not admitted this node yet, or null if it has. */
type VoterStatus = null | 'has not been reached yet' | 'has also lost its data' | `rejects the connection (${string})`;

/**
 * The delay before missing voters are reported, so that nodes that start together do not log that they wait for each
 * other.
 */
const reportDelayMs = 3_000;
/** After this many of the longest redial delays, every member that knows this node has dialed it. */
const listenRedialCount = 2;

/**
 * Runs before a node with an empty data directory participates in Raft. The directory is empty either because the
 * region is new or because a disk was lost. If two of three nodes lost their disks, they would elect a leader and form
 * an empty region. Only peers can distinguish the two cases, because they remember each node's directory, so the node
 * neither votes nor serves until every other voter has admitted it.
 */
export class BootstrapCheck {
  readonly #options: BootstrapCheckOptions;
  readonly #context: PeerContext;
  readonly #voterStatuses: Map<NodeId, VoterStatus>;
  readonly #dialers: Map<NodeId, Dialer>;
  readonly #sockets = new Set<WebSocket>();
  /** Active members that have been admitted once, which let them check whether they know this node. */
  readonly #admittedMembers = new Set<NodeId>();
  readonly #listenTimer: NodeJS.Timeout;
  readonly #reportTimer: NodeJS.Timeout;
  #isInGracePeriod = true;
  #hasListened = false;
  /**
   * `asks`: the check is running. `lost`: a peer has refused this node, which now only accepts connections. `over`: the
   * check has stopped.
   */
  #state: 'asks' | 'lost' | 'over' = 'asks';

  constructor(options: BootstrapCheckOptions) {
    this.#options = options;
    const { voters, others, limits, features } = options;
    this.#voterStatuses = new Map(voters.map(({ node }) => [node, 'has not been reached yet']));
    this.#context = { ...options, features: () => [...features, this.stateFeature] };
    const dial = ({ node, peerUrl }: Contact): Dialer => {
      const dialer = peerDialer(this.#context, node, (socket, attempt) => this.#handshake(socket, attempt));
      dialer.setAddresses([peerUrl]);
      return dialer;
    };
    this.#dialers = new Map([...voters, ...others].map((contact) => [contact.node, dial(contact)]));
    this.#listenTimer = setTimeout(() => {
      this.#hasListened = true;
      this.#endIfAgreed();
    }, listenRedialCount * limits.redialMsMax);
    this.#reportTimer = setTimeout(() => {
      this.#isInGracePeriod = false;
      this.#reportMissingVoters();
    }, reportDelayMs);
    if (options.isLost) this.#markLost();
    else for (const dialer of this.#dialers.values()) dialer.resume();
  }

  /** The state that this node announces with its features. */
  get stateFeature(): string {
    return this.#state === 'lost' ? emptyNodeFeatures.waits : emptyNodeFeatures.new;
  }

  /** Accepts an incoming connection. */
  accept(socket: WebSocket, features: PeerFeatures): void {
    void this.#handshake(socket, { features });
  }

  stop(): void {
    this.#markLost();
    this.#state = 'over';
    for (const socket of this.#sockets) socket.terminate();
  }

  /** Stops dialing, but still accepts connections. */
  #markLost(): void {
    this.#state = 'lost';
    clearTimeout(this.#listenTimer);
    clearTimeout(this.#reportTimer);
    for (const dialer of this.#dialers.values()) dialer.abort();
    this.#dialers.clear();
  }

  /** Runs the handshake. Resolves to true if the peer need not be dialed again. */
  async #handshake(socket: WebSocket, attempt: HandshakeContext): Promise<boolean> {
    if (this.#state === 'over') {
      socket.on('error', () => {}).terminate();
      return true;
    }
    this.#sockets.add(socket);
    let node = attempt.dialed?.node;
    const result = await runHandshake(socket, this.#context, {
      ...attempt,
      check: async (hello, features) => {
        node = hello.node;
        return attempt.dialed === undefined ? this.#refusalOf(hello.node, features) : null;
      },
    });
    this.#sockets.delete(socket);
    if ('code' in result) return this.#onRefused(node ?? result.node ?? null, result, attempt.features);
    closeWithReason(socket, 'STOPPING', 'the node has not joined the region yet');
    return this.#onAdmitted(result.hello.node, result.features);
  }

  /** An active member is admitted only once. It redials forever, and would count this node as up each time. */
  #refusalOf(node: NodeId, features: ReadonlySet<string>): PeerRefusal | null {
    if (features.has(emptyNodeFeatures.new) || features.has(emptyNodeFeatures.waits)) return null;
    if (this.#admittedMembers.has(node)) return { code: 'STOPPING', detail: 'the node has not joined the region yet' };
    this.#admittedMembers.add(node);
    return null;
  }

  #onAdmitted(node: NodeId, features: ReadonlySet<string>): boolean {
    const hasLostData = features.has(emptyNodeFeatures.waits);
    this.#setVoterStatus(node, hasLostData ? 'has also lost its data' : null);
    // That node may get its data back, so keep dialing it.
    if (hasLostData) this.#dialers.get(node)?.resume();
    this.#endIfAgreed();
    return !hasLostData;
  }

  #onRefused(node: NodeId | null, { code, detail, isTheirs }: PeerRefusal, features: PeerFeatures): boolean {
    if (this.#state !== 'asks') return true;
    if (code === 'WRONG_INCARNATION' && isTheirs === true) {
      this.#markLost();
      this.#options.events.lost(node ?? 'another member');
      return true;
    }
    if (code === 'NOT_A_MEMBER' && isTheirs === true) {
      this.#markLost();
      this.#options.events.unknown(node ?? 'another node');
      return true;
    }
    // A peer that already has a connection has admitted this node.
    if (code === 'DUPLICATE' && isTheirs === true && node !== null) return this.#onAdmitted(node, features);
    const isTransient = code === 'TIMEOUT' || code === 'STOPPING';
    if (!isTransient && node !== null) this.#setVoterStatus(node, `rejects the connection (${code}: ${detail})`);
    return false;
  }

  #setVoterStatus(node: NodeId, status: VoterStatus): void {
    if (!this.#voterStatuses.has(node) || this.#voterStatuses.get(node) === status) return;
    this.#voterStatuses.set(node, status);
    this.#reportMissingVoters();
  }

  #reportMissingVoters(): void {
    const missingVoters = this.#missingVoters();
    if (!this.#isInGracePeriod && this.#state === 'asks' && missingVoters.length > 0)
      this.#options.events.waits(missingVoters);
  }

  #missingVoters(): string[] {
    return Array.from(this.#voterStatuses, ([node, status]) => (status === null ? '' : `${node} ${status}`)).filter(
      (text) => text !== '',
    );
  }

  #endIfAgreed(): void {
    if (this.#state !== 'asks' || !this.#hasListened || this.#missingVoters().length > 0) return;
    this.stop();
    this.#options.events.agreed();
  }
}
