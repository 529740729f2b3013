import { closeReason, setupStepsPerTurn, TurnQueue, type NodeId, type RegionId } from '@skerry/base';
import {
  encodeFrame,
  type ErrorCode,
  type FeaturesMessage,
  type GoodbyeMessage,
  protocolVersion,
  type SeenMessage,
  type ServerMessage,
} from '@skerry/protocol';
import type { DirectoryEntry, NodeStatus, RegionDirectoryEntry, NodeLimits, Seen } from '@skerry/replica';
import type { Caller } from '../callers/table.ts';
import type { ClientLimits } from './limits.ts';
import type { OpenRequests } from '../requests/requests.ts';
import { Announcer } from './announcer.ts';
import { ClientConnection, goodbyeCloseCode, type ConnectionHost } from './connection.ts';
import { MembersView } from './members.ts';
import { AppliedPositionsTracker } from './seen.ts';
import type { ClientSocket } from './client-socket.ts';
import type { CancelTimer, NodeRuntime } from '../runtime/runtime.ts';

export interface ConnectingClient {
  readonly caller: Caller;
  /** True if the client fails over by itself when the region is removed. */
  readonly knowsRemoval: boolean;
}

/** The node refuses the upgrade to WebSocket, or completes it only to send a goodbye message. */
export type ConnectionRefusal =
  | { readonly kind: 'upgrade'; readonly code: ErrorCode; readonly detail?: string }
  | GoodbyeMessage;

/** Sends the goodbye message of a refusal, and closes the socket. */
export function rejectWithGoodbye(socket: ClientSocket, goodbye: GoodbyeMessage): void {
  socket.on('error', () => socket.terminate());
  socket.send(encodeFrame([goodbye]), { binary: true, fin: true }, () => {});
  socket.close(goodbyeCloseCode, closeReason(goodbye.code, goodbye.detail));
}

export interface ClientGatewayOptions {
  readonly runtime: NodeRuntime;
  readonly cluster: string;
  readonly region: RegionId;
  readonly node: NodeId;
  readonly partitionCount: number;
  readonly limits: ClientLimits;
  readonly nodeLimits: NodeLimits;
  readonly requests: OpenRequests;
  /** Maps a token (null if the client sent none) to a caller. */
  readonly callerOf: (token: string | null) => Caller;
  /** The cluster clock, from which clients take the creation time in their IDs. */
  readonly clusterNowMs: () => number;
}

/** The interval between periodic connection checks. */
const checkMs = 250;
/** With this many connections, one check in three is enough. A revoked token still loses its connection within a second. */
const manyConnections = 500;
/**
 * Thousands of clients can send a hello in one turn, and writing to all their sockets in that turn would delay
 * heartbeats.
 */
const flushesPerTurn = 256;

/** Admits and manages all connections of the native client protocol, on whatever sockets they arrive. */
export class ClientGateway implements ConnectionHost {
  readonly #options: ClientGatewayOptions;
  readonly #runtime: NodeRuntime;
  readonly #connections = new Set<ClientConnection>();
  readonly #unflushed = new Set<ClientConnection>();
  #isFlushScheduled = false;
  readonly #members: MembersView;
  readonly #announcer = new Announcer((run) => this.nextTurn(run));
  /** Paces the steps in the setup of a connection: its upgrade, its hello and its first requests. */
  readonly #setups = new TurnQueue(setupStepsPerTurn, (run) => this.nextTurn(run));
  readonly #positions: AppliedPositionsTracker = new AppliedPositionsTracker();
  /** Runs only while connections exist, so that an idle node is not woken up. */
  #cancelChecks: CancelTimer | undefined;
  #checkedAtMs = 0;
  #checkCount = 0;
  #turn = 0;
  /** Whether an increment of `#turn` is scheduled. The counter advances only after a turn in which it was read. */
  #isTurnEndScheduled = false;
  /** True until the node is ready, and again once it starts to shut down. */
  #refusing = true;
  /**
   * The goodbye message for clients that connect while the node is not ready. If null, the upgrade is refused instead.
   */
  #notReadyGoodbye: GoodbyeMessage | null = null;
  /** Set while the region is removed from its cluster. */
  #regionRemoval: Pick<GoodbyeMessage, 'code' | 'detail'> | null = null;
  /** The connections whose clients fail over by themselves when the region is removed. */
  readonly #knowingRemoval = new WeakSet<ClientConnection>();
  readonly backlog: ConnectionHost['backlog'] = new Set();
  /** Counts since startup: requests by operation, and error responses and goodbyes by code. */
  readonly requestCounts: Map<string, number> = new Map();
  readonly errorCounts: Map<string, number> = new Map();
  readonly goodbyeCounts: Map<string, number> = new Map();

  constructor(options: ClientGatewayOptions) {
    this.#options = options;
    this.#runtime = options.runtime;
    this.#members = new MembersView(options.region, options.partitionCount);
  }

  get cluster(): string {
    return this.#options.cluster;
  }

  get limits(): ClientLimits {
    return this.#options.limits;
  }

  get requests(): OpenRequests {
    return this.#options.requests;
  }

  get callerOf(): ClientGatewayOptions['callerOf'] {
    return this.#options.callerOf;
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  get previousClientCount(): number {
    return [...this.#connections].filter(({ isPreviousClient }) => isPreviousClient).length;
  }

  start(): void {
    this.#refusing = false;
    this.#notReadyGoodbye = null;
  }

  /** Drains the open connections, and rejects new ones with the given reason until {@link start} is called. */
  rejectClients(notReadyReason: Pick<GoodbyeMessage, 'code' | 'detail'>): void {
    this.#notReadyGoodbye = { kind: 'goodbye', ...notReadyReason };
    this.#refusing = true;
    for (const connection of this.#connections) connection.stop();
  }

  /** Tells clients the region's life, which is 0 while it has none. */
  setLife(life: number): void {
    const before = this.#members.features;
    this.#members.setLife(life);
    if (this.#members.features !== before) this.#sendMembers();
  }

  /** Keeps the clients that have failed over away until the region is synchronized. */
  setSynchronized(isSynchronized: boolean): void {
    if (isSynchronized === this.#members.isSynchronized) return;
    this.#members.isSynchronized = isSynchronized;
    this.#sendMembers();
  }

  /** Tells clients that the region was removed, or with null that it was added again. Clients that cannot read that are sent away. */
  setRegionRemoval(reason: Pick<GoodbyeMessage, 'code' | 'detail'> | null): void {
    this.#regionRemoval = reason;
    this.#members.setRegionRemoved(reason !== null);
    this.#sendMembers();
    if (reason === null) return;
    for (const connection of this.#connections) if (!this.#knowingRemoval.has(connection)) connection.stop();
  }

  /** Returns the reason to refuse a client's connection, or null if it may be {@link accept}ed. */
  refusalOf({ caller, knowsRemoval }: ConnectingClient): ConnectionRefusal | null {
    const problem = caller.problem();
    const counted = (refusal: ConnectionRefusal): ConnectionRefusal => {
      this.countGoodbye(refusal.code);
      return refusal;
    };
    if (this.#regionRemoval !== null && !knowsRemoval) return { kind: 'upgrade', ...this.#regionRemoval };
    if (this.#refusing)
      return this.#notReadyGoodbye === null ? { kind: 'upgrade', code: 'STOPPING' } : counted(this.#notReadyGoodbye);
    // Clients take a goodbye for a sign that the region is alive, and fail over only if it refuses the upgrade itself.
    if (problem !== null)
      return counted({ kind: problem.code === 'UNAUTHENTICATED' ? 'goodbye' : 'upgrade', ...problem });
    return this.#connections.size < this.limits.connectionsMax
      ? null
      : counted({ kind: 'upgrade', code: 'OVERLOADED' });
  }

  /** `receivedBytes` returns the total that has arrived on the socket, including incomplete messages. */
  accept(socket: ClientSocket, receivedBytes: () => number, { caller, knowsRemoval }: ConnectingClient): void {
    const connection = new ClientConnection(socket, this, receivedBytes, caller);
    this.#connections.add(connection);
    if (knowsRemoval) this.#knowingRemoval.add(connection);
    if (this.#cancelChecks !== undefined) return;
    this.#checkedAtMs = this.nowMs();
    this.#cancelChecks = this.#runtime.setRepeatingTimer(checkMs, () => this.#check());
  }

  /** Called after the turn's responses have been dispatched. Sends one frame to each connection that has responses. */
  endTurn(): void {
    let left = Math.min(this.#unflushed.size, flushesPerTurn);
    for (const connection of this.#unflushed) {
      if (left-- === 0) return this.#flushSoon();
      this.#unflushed.delete(connection);
      this.#announcer.update(connection);
      connection.flush();
    }
  }

  /** Called when the member directory, a role or a leader changes. */
  setDirectory(entries: readonly DirectoryEntry[], status: NodeStatus): void {
    this.#members.set(entries, status);
    this.#sendMembers();
  }

  /** Called when a region or one of its addresses is added or removed. */
  setRegions(entries: readonly RegionDirectoryEntry[]): void {
    this.#members.setRegions(entries);
    this.#sendMembers();
  }

  features(): FeaturesMessage {
    return this.#members.features;
  }

  /** Records the node's applied positions. Call it before dispatching a turn's responses, which depend on them. */
  setSeen(seen: Seen): void {
    this.#positions.set(seen);
  }

  seenVersion(): number {
    return this.#positions.version;
  }

  seenSince(version: number): SeenMessage {
    return this.#positions.since(version);
  }

  /** Begins a graceful shutdown: open requests complete, and then their clients are told to reconnect elsewhere. */
  drain(): void {
    this.#refusing = true;
    for (const connection of this.#connections) connection.stop();
  }

  /** Ends a graceful shutdown. The remaining connections close even if they have open requests. */
  close(): void {
    for (const connection of this.#connections) connection.goodbye('STOPPING', 'the node is shutting down');
    this.#stopChecking();
  }

  /** Closes all connections without a goodbye message. */
  terminate(): void {
    this.#refusing = true;
    this.#stopChecking();
    for (const connection of this.#connections) connection.terminate();
  }

  nowMs(): number {
    return this.#runtime.nowMs();
  }

  wallMs(): number {
    return this.#runtime.wallMs();
  }

  schedule(delayMs: number, run: () => void): void {
    this.#runtime.setTimer(delayMs, run);
  }

  turn(): number {
    if (!this.#isTurnEndScheduled) {
      this.#isTurnEndScheduled = true;
      this.#runtime.nextTurn(() => {
        this.#isTurnEndScheduled = false;
        this.#turn++;
      });
    }
    return this.#turn;
  }

  nextTurn(run: () => void): void {
    this.#runtime.nextTurn(run);
  }

  paceSetup(step: () => void): void {
    if (this.#setups.admit()) step();
    else this.#setups.defer(step);
  }

  welcome(): ServerMessage {
    const { cluster, region, node, partitionCount, limits, nodeLimits } = this.#options;
    const { members, leaders, regions } = this.#members.message;
    return {
      kind: 'welcome',
      protocolVersion,
      cluster,
      region,
      node,
      partitionCount,
      nowMs: this.#options.clusterNowMs(),
      limits: {
        keyBytesMax: nodeLimits.keyBytesMax,
        valueBytesMax: nodeLimits.valueBytesMax,
        txnOperationsMax: nodeLimits.txnOperationsMax,
        listLimitMax: nodeLimits.listLimitMax,
        frameBytesMax: limits.frameBytesMax,
        // Clients expect one limit that covers both calls and watches.
        requestsOpenMax: limits.requestsOpenMax + limits.watchesMax,
      },
      members,
      leaders,
      regions,
    };
  }

  scheduleFlush(connection: ClientConnection): void {
    // Messages that do not come from the core, such as refusals, must also be flushed at the end of this turn.
    this.#flushSoon();
    this.#unflushed.add(connection);
  }

  countRequest(operation: string): void {
    increment(this.requestCounts, operation);
  }

  countError(code: ErrorCode): void {
    increment(this.errorCounts, code);
  }

  countGoodbye(code: ErrorCode): void {
    increment(this.goodbyeCounts, code);
  }

  onEnded(connection: ClientConnection): void {
    this.#connections.delete(connection);
    if (this.#connections.size === 0) this.#stopChecking();
  }

  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#runtime.nextTurn(() => {
      this.#isFlushScheduled = false;
      this.endTurn();
    });
  }

  #stopChecking(): void {
    this.#cancelChecks?.();
    this.#cancelChecks = undefined;
  }

  #sendMembers(): void {
    if (this.#connections.size === 0) return;
    this.#announcer.announce(encodeFrame([this.#members.message]), this.#connections);
  }

  #check(): void {
    const nowMs = this.#runtime.nowMs();
    // After a pause of this process, data that the clients sent is still unread and they would appear idle, so skip
    // this check.
    const paused = nowMs - this.#checkedAtMs > 2 * checkMs;
    this.#checkedAtMs = nowMs;
    if (paused || (this.#connections.size >= manyConnections && ++this.#checkCount % 3 !== 0)) return;
    for (const connection of this.#connections) connection.check(nowMs);
  }
}

function increment(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}
