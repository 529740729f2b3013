import type { NodeId, ReplicaId } from '@skerry/base';
import {
  previousRelease,
  releaseOf,
  releaseText,
  type DirectoryEntry,
  type PeerMessage,
  type Release,
} from '@skerry/replica';
import type { Dialer } from '@skerry/sockets';
import type { WebSocket } from 'ws';
import { peerDialer } from './dial-peer.ts';
import { runHandshake, type HandshakeResult, type HandshakeContext, type PeerContext } from './greeting.ts';
import type { PeerHello, PeerRefusal } from './handshake.ts';
import { emptyNodeFeatures, type PeerFeatures } from './features.ts';
import type { Incarnations } from './incarnations.ts';
import { PeerLink, type PeerCounters } from './link.ts';
import { runsBelowFloor } from './version-probe.ts';

/** The event loop receives these events. */
export interface PeerEvents {
  peerUp(node: NodeId, features: ReadonlySet<string>): void;
  peerDown(node: NodeId, reset: boolean): void;
  receive(from: NodeId, messages: readonly PeerMessage[]): void;
  /** The peer `by` rejected this node, because it knows this node with a different data directory. */
  incarnationRejectedBy(by: NodeId): void;
  /** A peer has proven its name, and may still be rejected for its data directory. */
  onHello?(hello: PeerHello, features: ReadonlySet<string>): void;
  linksChanged?(): void;
  /** Storage failed. */
  fail(cause: unknown): void;
}

export interface PeerMeshOptions extends PeerContext {
  readonly contacts: readonly { readonly node: NodeId; readonly peerUrl: string }[];
  readonly incarnations: Incarnations;
  /** Default: every node counts as a member. */
  readonly isMember?: (node: NodeId) => boolean;
  /** Whether a peer has replaced the data directory that is known under its name. Default: only the member list shows that. */
  readonly isReplacement?: (hello: PeerHello, features: ReadonlySet<string>) => boolean;
  /** A peer of an earlier release could not read the region's log or snapshots. Default: every release that can connect. */
  readonly clusterVersion?: () => Release;
  readonly events: PeerEvents;
}

/** How long a link has to respond after its peer has dialed again. */
const probeMs = 500;

/**
 * The connections to the other nodes of the region, at most one per node. Both sides dial when they have none. Of two
 * connections between the same processes, both sides keep the one that the node with the lower name dialed. A
 * connection from a restarted process always replaces the existing one.
 */
export class PeerMesh {
  readonly #options: PeerMeshOptions;
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #dialers = new Map<NodeId, Dialer>();
  readonly #contacts: ReadonlyMap<NodeId, string>;
  /** The peers whose traffic is dropped by fault injection. */
  readonly #blockedPeers = new Set<NodeId>();
  /** Links that ended during an injected network partition. Their sockets stay open until it heals. */
  readonly #severedLinks = new Set<PeerLink>();
  readonly #handshaking = new Set<WebSocket>();
  #stopped = false;
  #statusText = '';
  readonly #refusals = new Map<string, number>();
  /** The last refusal logged, by peer. */
  readonly #loggedRefusals = new Map<string, PeerRefusal>();
  /** Nodes that were rejected because their data directory has changed. */
  readonly #peersWithLostData = new Set<NodeId>();
  readonly #counters: PeerCounters = { messagesDropped: 0, bytesSent: 0, bytesReceived: 0 };

  constructor(options: PeerMeshOptions) {
    this.#options = options;
    this.#contacts = new Map(options.contacts.map(({ node, peerUrl }) => [node, peerUrl]));
  }

  /** Dials the contacts. */
  start(): void {
    this.#setTargets(new Map(Array.from(this.#contacts, ([node, url]) => [node, [url]])));
  }

  /** Sets the nodes to dial. Other nodes may still connect, because this node's member list can be outdated. */
  setDirectory(entries: readonly DirectoryEntry[]): void {
    if (entries.length === 0) return;
    this.#options.incarnations.learn(entries).catch((error: unknown) => this.#options.events.fail(error));
    const targets = new Map<NodeId, readonly string[]>();
    for (const { node, peerUrl } of entries) {
      const urls = this.#addressesOf(node, peerUrl);
      if (urls.length > 0 && node !== this.#options.own.node) targets.set(node, urls);
    }
    this.#setTargets(targets);
    for (const link of this.#links.values()) {
      const admitted = entries.find(({ node }) => node === link.node)?.replica ?? link.replica;
      if (admitted !== link.replica) link.close('WRONG_INCARNATION', 'the member was replaced');
    }
  }

  /** Closes the connections to nodes whose release is older than the cluster version. */
  rejectOldPeers(): void {
    for (const link of this.#links.values()) {
      const refusal = this.#refusalOfRelease(link.node, link.release);
      if (refusal !== null) link.close(refusal.code, refusal.detail);
    }
  }

  send(to: NodeId, messages: readonly PeerMessage[]): void {
    const link = this.#links.get(to);
    if (link === undefined) this.#counters.messagesDropped += messages.length;
    else link.send(messages);
  }

  /** Accepts an incoming connection. */
  accept(socket: WebSocket, features: PeerFeatures): void {
    void this.#handshake(socket, { features });
  }

  /** Sets a short status text, and sends it to every connected peer. */
  setStatusText(statusText: string): void {
    this.#statusText = statusText;
    for (const link of this.#links.values()) link.sendStatusText(statusText);
  }

  /** The last status text of `node`: empty if it sent none, and null if it is not connected. */
  statusTextOf(node: NodeId): string | null {
    return this.#links.get(node)?.statusText ?? null;
  }

  connected(): NodeId[] {
    return [...this.#links.keys()];
  }

  /** Nodes that were rejected because they have lost their data. */
  peersWithLostData(): NodeId[] {
    return [...this.#peersWithLostData];
  }

  get hello(): PeerHello {
    return this.#options.own;
  }

  /** The link to `node`, for status and tests. */
  describe(
    node: NodeId,
  ): { readonly replica: ReplicaId; readonly dialledHere: boolean; readonly linkAgeMs: number } | null {
    const link = this.#links.get(node);
    if (link === undefined) return null;
    return { replica: link.replica, dialledHere: link.dialledHere, linkAgeMs: performance.now() - link.startedAtMs };
  }

  /** Fault injection: silently drops all traffic to and from `node`. */
  cut(node: NodeId): void {
    this.#blockedPeers.add(node);
    this.#links.get(node)?.cut();
    this.#dialers.get(node)?.pause();
  }

  heal(node: NodeId): void {
    if (!this.#blockedPeers.delete(node)) return;
    for (const link of this.#severedLinks) {
      if (link.node !== node) continue;
      this.#severedLinks.delete(link);
      link.terminate();
    }
    // Messages were lost, which both sides learn only from a new connection.
    this.#links.get(node)?.terminate();
    if (!this.#links.has(node)) this.#dialers.get(node)?.resume();
  }

  cutNodes(): NodeId[] {
    return [...this.#blockedPeers];
  }

  /** The mesh's counters and gauges, by metric name. */
  metrics(): Record<string, number> {
    return {
      peer_links: this.#links.size,
      peer_messages_dropped_total: this.#counters.messagesDropped,
      peer_sent_bytes_total: this.#counters.bytesSent,
      peer_received_bytes_total: this.#counters.bytesReceived,
    };
  }

  /** The members whose last handshake failed because of their release or this node's. */
  versionRefusals(): { readonly node: string; readonly detail: string }[] {
    return [...this.#loggedRefusals].flatMap(([node, { code, detail }]) =>
      code === 'PROTOCOL_VERSION' && this.#dialers.has(node as NodeId) ? { node, detail } : [],
    );
  }

  /** Handshakes refused, by code. */
  refusals(): ReadonlyMap<string, number> {
    return this.#refusals;
  }

  /** Closes all connections, and tells the peers why. */
  stop(): void {
    this.#stopped = true;
    for (const link of this.#links.values()) link.close('STOPPING', 'the node is shutting down');
    this.terminate();
  }

  /** Closes all connections as a crash would. */
  terminate(): void {
    this.#stopped = true;
    this.#setTargets(new Map());
    for (const socket of this.#handshaking) socket.terminate();
    for (const link of this.#links.values()) link.terminate();
    for (const link of this.#severedLinks) link.terminate();
  }

  #onEnd(link: PeerLink, reset: boolean): void {
    if (link.isCut) this.#severedLinks.add(link);
    if (this.#links.get(link.node) !== link) return;
    this.#links.delete(link.node);
    this.#options.log.info({ peer: link.node, reset }, 'lost the connection to a peer');
    if (this.#stopped) return;
    this.#options.events.peerDown(link.node, reset);
    this.#options.events.linksChanged?.();
    if (!this.#blockedPeers.has(link.node)) this.#dialers.get(link.node)?.resume();
  }

  /**
   * The stored address and the configured one. A node can replace its stored address only once it has a quorum, so the stored ones
   * are outdated when all nodes have moved, or TLS was turned on or off.
   */
  #addressesOf(node: NodeId, stored: string): readonly string[] {
    const configured = this.#contacts.get(node);
    if (configured === undefined) return stored === '' ? [] : [stored];
    const usesTls = (this.#options.certificates ?? null) !== null;
    // Without certificates, a different wss:// address may belong to a proxy that terminates TLS.
    const isUseless = usesTls ? stored.startsWith('ws:') : stored.replace(/^wss:/, 'ws:') === configured;
    return stored === '' || stored === configured || isUseless ? [configured] : [stored, configured];
  }

  #setTargets(targets: ReadonlyMap<NodeId, readonly string[]>): void {
    for (const [node, dialer] of this.#dialers) {
      if (targets.has(node)) continue;
      dialer.abort();
      this.#dialers.delete(node);
    }
    if (this.#stopped) return;
    for (const [node, urls] of targets) {
      const known = this.#dialers.get(node);
      const dialer = known ?? peerDialer(this.#options, node, (socket, attempt) => this.#handshake(socket, attempt));
      this.#dialers.set(node, dialer);
      dialer.setAddresses(urls);
      if (known === undefined && !this.#links.has(node) && !this.#blockedPeers.has(node)) dialer.resume();
    }
  }

  /** Resolves to true if the socket became the link to its node. */
  async #handshake(socket: WebSocket, attempt: HandshakeContext): Promise<boolean> {
    const { limits, events } = this.#options;
    const dialled = attempt.dialed?.node ?? null;
    const dialledHere = dialled !== null;
    this.#handshaking.add(socket);
    try {
      const result = await runHandshake(socket, this.#options, {
        ...attempt,
        ignore: ({ node }) => this.#blockedPeers.has(node),
        check: (hello, features) => this.#admit(hello, features, dialledHere),
      });
      if ('code' in result) {
        if (result.code === 'WRONG_INCARNATION' && result.isTheirs === true && dialled !== null)
          events.incarnationRejectedBy(dialled);
        this.#recordRefusal(dialled, result);
        return false;
      }
      // The cluster may have been finalized, or another connection made, during this handshake.
      const refusal =
        this.#refusalOfRelease(result.hello.node, releaseOf(result.features)) ??
        this.#duplicateRefusal(this.#links.get(result.hello.node), result.hello, dialledHere);
      const link = new PeerLink(socket, result, {
        dialledHere,
        limits,
        counters: this.#counters,
        onMessages: (from, messages) => events.receive(from, messages),
        onEnd: (ended, reset) => this.#onEnd(ended, reset),
      });
      if (this.#blockedPeers.has(link.node)) {
        link.cut();
        this.#severedLinks.add(link);
        return false;
      }
      if (refusal === null) this.#activate(link, result);
      else link.close(refusal.code, refusal.detail);
      return refusal === null;
    } catch (error) {
      socket.terminate();
      events.fail(error);
      return false;
    } finally {
      this.#handshaking.delete(socket);
    }
  }

  async #admit(hello: PeerHello, features: ReadonlySet<string>, dialledHere: boolean): Promise<PeerRefusal | null> {
    const tooOld =
      this.#refusalOfRelease(hello.node, releaseOf(features)) ?? this.#refusalBelowFloor(hello.node, features);
    if (tooOld !== null) return tooOld;
    this.#options.events.onHello?.(hello, features);
    // Two removed nodes that have since lost their disks would otherwise elect each other and form a second region.
    if (features.has(emptyNodeFeatures.new) && this.#options.isMember?.(hello.node) === false)
      return { code: 'NOT_A_MEMBER', detail: `the region already exists, and ${hello.node} is not a member` };
    const isReplacement = (): boolean => this.#options.isReplacement?.(hello, features) === true;
    if (!(await this.#options.incarnations.admit(hello.node, hello.replica, isReplacement))) {
      const known = this.#options.incarnations.known(hello.node);
      this.#peersWithLostData.add(hello.node);
      return {
        code: 'WRONG_INCARNATION',
        detail: `the data directory of ${hello.node} has changed: its ID was ${known}, and is now ${hello.replica}`,
      };
    }
    if (this.#stopped) return { code: 'STOPPING', detail: 'the node is shutting down' };
    return this.#duplicateRefusal(this.#links.get(hello.node), hello, dialledHere);
  }

  #refusalOfRelease(node: NodeId, release: Release): PeerRefusal | null {
    const version = this.#options.clusterVersion?.() ?? release;
    if (release >= version) return null;
    const detail = `the cluster version is ${releaseText(version)}, and the node runs ${releaseText(release)}: upgrade the node`;
    return { code: 'PROTOCOL_VERSION', detail, node };
  }

  /** A node that is at the floor passes it on to such a peer. Any other node would follow the peer's log, or migrate it as leader. */
  #refusalBelowFloor(node: NodeId, features: ReadonlySet<string>): PeerRefusal | null {
    if ((this.#options.clusterVersion?.() ?? previousRelease) >= previousRelease || !runsBelowFloor(features))
      return null;
    const detail = `the cluster version is below ${releaseText(previousRelease)}: run skerry upgrade finalize, or stop all nodes and upgrade them`;
    return { code: 'PROTOCOL_VERSION', detail, node };
  }

  /** Returns null if the new connection may replace `existing`, and a `DUPLICATE` refusal otherwise. */
  #duplicateRefusal(existing: PeerLink | undefined, hello: PeerHello, dialledHere: boolean): PeerRefusal | null {
    if (existing === undefined || existing.process !== hello.process) return null;
    // A side that dials again has abandoned its old connection.
    if (existing.dialledHere === dialledHere) return null;
    // True if the node with the lower name dialed the new connection.
    const lowerDialled = dialledHere === this.#options.own.node < hello.node;
    if (lowerDialled) return null;
    // Either both sides dialed concurrently, or the peer has lost the connection and this node has not noticed.
    existing.probe(probeMs);
    return { code: 'DUPLICATE', detail: 'a connection already exists' };
  }

  #activate(link: PeerLink, { earlyFrames, features }: HandshakeResult): void {
    const { events, log } = this.#options;
    const existing = this.#links.get(link.node);
    this.#links.set(link.node, link);
    if (existing !== undefined) {
      const restarted = existing.process !== link.process;
      existing.close('DUPLICATE', 'replaced by a newer connection');
      // Messages in flight on the old connection are lost, so the core must resend them.
      events.peerDown(link.node, restarted);
    }
    log.info({ peer: link.node, dialledHere: link.dialledHere }, 'connected to a peer');
    this.#dialers.get(link.node)?.pause();
    this.#loggedRefusals.delete(link.node);
    this.#peersWithLostData.delete(link.node);
    events.peerUp(link.node, features);
    events.linksChanged?.();
    link.sendStatusText(this.#statusText);
    link.start(earlyFrames);
  }

  #recordRefusal(dialled: NodeId | null, { code, detail, node }: PeerRefusal): void {
    this.#refusals.set(code, (this.#refusals.get(code) ?? 0) + 1);
    if (code === 'DUPLICATE' || code === 'TIMEOUT' || code === 'STOPPING') return;
    // Only known names are remembered, so that invented ones cannot fill the log.
    const peerName = dialled ?? (node !== undefined && this.#dialers.has(node) ? node : 'unknown');
    // Dialing repeats twice a second, so each refusal is logged once.
    if (this.#loggedRefusals.get(peerName)?.detail === detail) return;
    this.#loggedRefusals.set(peerName, { code, detail });
    this.#options.log.warn({ peer: peerName, code, detail }, 'cannot connect to a peer: the handshake was rejected');
  }
}
