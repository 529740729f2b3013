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
   * Reports the voters that have not admitted this node after `patienceMs`, each with its reason. Called again whenever
   * they change.
   */
  waits(whom: readonly string[]): void;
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
const patienceMs = 3_000;
/** After this many of the longest redial delays, every member that knows this node has dialed it. */
const listenPauses = 2;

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
  readonly #met = new Set<NodeId>();
  readonly #listening: NodeJS.Timeout;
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
      const dialer = peerDialer(this.#context, node, (socket, meeting) => this.#handshake(socket, meeting));
      dialer.setAddresses([peerUrl]);
      return dialer;
    };
    this.#dialers = new Map([...voters, ...others].map((contact) => [contact.node, dial(contact)]));
    this.#listening = setTimeout(() => {
      this.#hasListened = true;
      this.#endIfAgreed();
    }, listenPauses * limits.redialMsMax);
    this.#reportTimer = setTimeout(() => {
      this.#isInGracePeriod = false;
      this.#reportMissingVoters();
    }, patienceMs);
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
    clearTimeout(this.#listening);
    clearTimeout(this.#reportTimer);
    for (const dialer of this.#dialers.values()) dialer.abort();
    this.#dialers.clear();
  }

  /** Runs the handshake. Resolves to true if the peer need not be dialed again. */
  async #handshake(socket: WebSocket, meeting: HandshakeContext): Promise<boolean> {
    if (this.#state === 'over') {
      socket.on('error', () => {}).terminate();
      return true;
    }
    this.#sockets.add(socket);
    let node = meeting.dialed?.node;
    const greeted = await runHandshake(socket, this.#context, {
      ...meeting,
      check: async (hello, features) => {
        node = hello.node;
        return meeting.dialed === undefined ? this.#refusalOf(hello.node, features) : null;
      },
    });
    this.#sockets.delete(socket);
    if ('code' in greeted) return this.#refused(node ?? greeted.node ?? null, greeted, meeting.features);
    closeWithReason(socket, 'STOPPING', 'the node has not joined the region yet');
    return this.#admitted(greeted.hello.node, greeted.features);
  }

  /** An active member is admitted only once. It redials forever, and would count this node as up each time. */
  #refusalOf(node: NodeId, features: ReadonlySet<string>): PeerRefusal | null {
    if (features.has(emptyNodeFeatures.new) || features.has(emptyNodeFeatures.waits)) return null;
    if (this.#met.has(node)) return { code: 'STOPPING', detail: 'the node has not joined the region yet' };
    this.#met.add(node);
    return null;
  }

  #admitted(node: NodeId, features: ReadonlySet<string>): boolean {
    const waits = features.has(emptyNodeFeatures.waits);
    this.#setVoterStatus(node, waits ? 'has also lost its data' : null);
    // That node may get its data back, so keep dialing it.
    if (waits) this.#dialers.get(node)?.resume();
    this.#endIfAgreed();
    return !waits;
  }

  #refused(node: NodeId | null, { code, detail, isTheirs }: PeerRefusal, features: PeerFeatures): boolean {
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
    if (code === 'DUPLICATE' && isTheirs === true && node !== null && features !== null)
      return this.#admitted(node, features);
    const passes = code === 'TIMEOUT' || code === 'STOPPING';
    if (!passes && node !== null) this.#setVoterStatus(node, `rejects the connection (${code}: ${detail})`);
    return false;
  }

  #setVoterStatus(node: NodeId, word: VoterStatus): void {
    if (!this.#voterStatuses.has(node) || this.#voterStatuses.get(node) === word) return;
    this.#voterStatuses.set(node, word);
    this.#reportMissingVoters();
  }

  #reportMissingVoters(): void {
    const whom = this.#waitsFor();
    if (!this.#isInGracePeriod && this.#state === 'asks' && whom.length > 0) this.#options.events.waits(whom);
  }

  #waitsFor(): string[] {
    return Array.from(this.#voterStatuses, ([node, word]) => (word === null ? '' : `${node} ${word}`)).filter(
      (text) => text !== '',
    );
  }

  #endIfAgreed(): void {
    if (this.#state !== 'asks' || !this.#hasListened || this.#waitsFor().length > 0) return;
    this.stop();
    this.#options.events.agreed();
  }
}
