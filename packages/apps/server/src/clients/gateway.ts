import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { NodeId, RegionId } from '@skerry/base';
import {
  encodeFrame,
  errorEntry,
  type ErrorCode,
  type FeaturesMessage,
  type GoodbyeMessage,
  knowsRemovalHeader,
  protocolVersion,
  type SeenMessage,
  type ServerMessage,
} from '@skerry/protocol';
import { closeReason, refusalHeader, setupStepsPerTurn, TurnQueue, type IncomingUpgrade } from '@skerry/sockets';
import type { DirectoryEntry, NodeStatus, RegionDirectoryEntry, ReplicaLimits, Seen } from '@skerry/replica';
import { WebSocketServer } from 'ws';
import { tokenOf } from '../http/callers.ts';
import { anyone, type Caller } from '../callers/table.ts';
import type { ClientLimits } from '../config/limits.ts';
import { foreignOriginMessage, Origins } from '../network/origins.ts';
import { untilDrained } from '../runtime/poll.ts';
import { originForm, pathOf } from '../network/request-path.ts';
import type { OpenRequests } from '../requests/requests.ts';
import { ShortMessageFramer } from './client-socket.ts';
import { Announcer } from './announcer.ts';
import { ClientConnection, goodbyeCloseCode, type ConnectionHost } from './connection.ts';
import { MembersView } from './members.ts';
import { AppliedPositionsTracker } from './seen.ts';

export interface ClientGatewayOptions {
  readonly cluster: string;
  readonly region: RegionId;
  readonly node: NodeId;
  readonly partitionCount: number;
  readonly limits: ClientLimits;
  readonly replicaLimits: ReplicaLimits;
  readonly requests: OpenRequests;
  /** The allowed browser origins. By default, only pages served from this machine may connect. */
  readonly origins?: Origins;
  /** Maps a token (null if the client sent none) to a caller. By default, every client has full access. */
  readonly callerOf?: (token: string | null) => Caller;
  /** The cluster clock, from which clients take the creation time in their IDs. */
  readonly clusterNowMs: () => number;
}

/** The interval between periodic connection checks. */
const checkMs = 250;
/** With this many connections, one check in three is enough. A revoked token still loses its connection within a second. */
const manyConnections = 500;
/**
 * `ws` rejects a frame from its header if it exceeds the limit by this factor. A smaller oversized frame gets a goodbye
 * message.
 */
const frameSlack = 2;
/**
 * Thousands of clients can send a hello in one turn, and writing to all their sockets in that turn would delay
 * heartbeats.
 */
const flushesPerTurn = 256;
const paths: ReadonlySet<string> = new Set(['/', '/v1/ws']);

/** Accepts and manages all WebSocket client connections. */
export class ClientGateway implements ConnectionHost {
  readonly #options: ClientGatewayOptions;
  readonly #sockets: WebSocketServer;
  readonly #connections = new Set<ClientConnection>();
  readonly #unflushed = new Set<ClientConnection>();
  #isFlushScheduled = false;
  readonly #members: MembersView;
  readonly #announcer = new Announcer((run) => this.nextTurn(run));
  /** Paces the steps in the setup of a connection: its upgrade, its hello and its first requests. */
  readonly #setups = new TurnQueue(setupStepsPerTurn);
  readonly #origins: Origins;
  readonly #framer: ShortMessageFramer = new ShortMessageFramer();
  readonly #positions: AppliedPositionsTracker = new AppliedPositionsTracker();
  /** Runs only while connections exist, so that an idle node is not woken up. */
  #checkTimer: NodeJS.Timeout | undefined;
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
    this.#origins = options.origins ?? new Origins([]);
    this.#members = new MembersView(options.region, options.partitionCount);
    this.#sockets = new WebSocketServer({
      noServer: true,
      maxPayload: frameSlack * options.limits.frameBytesMax,
      perMessageDeflate: false,
      clientTracking: false,
    });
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

  get callerOf(): ConnectionHost['callerOf'] {
    return this.#options.callerOf;
  }

  get connectionCount(): number {
    return this.#connections.size;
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

  /** Tells clients that the region was removed, or with null that it was added again. Clients that cannot read that are sent away. */
  setRegionRemoval(reason: Pick<GoodbyeMessage, 'code' | 'detail'> | null): void {
    this.#regionRemoval = reason;
    this.#members.setRegionRemoved(reason !== null);
    this.#sendMembers();
    if (reason === null) return;
    for (const connection of this.#connections) if (!this.#knowingRemoval.has(connection)) connection.stop();
  }

  /** Handles an HTTP request to upgrade to WebSocket. */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    // The HTTP server no longer handles this socket's errors, and the client may disconnect while it waits.
    destroyOnError(socket);
    this.paceSetup(() => {
      if (!socket.destroyed) this.#verify({ request, socket, head });
    });
  }

  #verify({ request, socket, head }: IncomingUpgrade): void {
    if (!paths.has(pathOf(originForm(request.url ?? '')))) {
      refuseUpgrade(socket, 'NOT_FOUND');
      return;
    }
    if (this.#origins.classify(request) === 'foreign') {
      this.countGoodbye('BAD_REQUEST');
      refuseUpgrade(socket, 'BAD_REQUEST', { detail: foreignOriginMessage(request) });
      return;
    }
    const caller = this.#options.callerOf?.(tokenOf(request.headers)) ?? anyone;
    const verification = caller.authenticate?.();
    if (verification == null) return this.#accept(caller, { request, socket, head });
    void verification.then(() => this.#accept(caller, { request, socket, head }));
  }

  #accept(caller: Caller, { request, socket, head }: IncomingUpgrade): void {
    const problem = caller.problem();
    const knowsRemoval = knowsRemovalHeader in request.headers;
    if (this.#regionRemoval !== null && !knowsRemoval)
      refuseUpgrade(socket, this.#regionRemoval.code, { detail: this.#regionRemoval.detail, isShown: true });
    else if (this.#refusing && this.#notReadyGoodbye !== null)
      this.#rejectWithGoodbye(this.#notReadyGoodbye, { request, socket, head });
    else if (this.#refusing) refuseUpgrade(socket, 'STOPPING');
    else if (problem !== null)
      this.#rejectWithGoodbye({ kind: 'goodbye', code: 'UNAUTHENTICATED', detail: problem }, { request, socket, head });
    else if (this.#connections.size >= this.limits.connectionsMax) {
      this.countGoodbye('OVERLOADED');
      refuseUpgrade(socket, 'OVERLOADED');
    } else {
      this.#sockets.handleUpgrade(request, socket, head, (webSocket) => {
        // An HTTP server's upgraded socket is a TCP or TLS socket, so it has `bytesRead`.
        const receivedBytes = (): number => (socket as Duplex & { readonly bytesRead?: number }).bytesRead ?? 0;
        const connection = new ClientConnection(this.#framer.extend(webSocket, socket), this, receivedBytes, caller);
        this.#connections.add(connection);
        if (knowsRemoval) this.#knowingRemoval.add(connection);
        if (this.#checkTimer !== undefined) return;
        this.#checkedAtMs = performance.now();
        this.#checkTimer = setInterval(() => this.#check(), checkMs);
      });
    }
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

  /**
   * Shuts down gracefully: open requests complete, and then clients are told to reconnect elsewhere. After `drainMs`,
   * the remaining connections close even if they have open requests.
   */
  async stop(drainMs: number, isRemoved?: () => boolean): Promise<void> {
    this.#refusing = true;
    for (const connection of this.#connections) connection.stop();
    await untilDrained(() => this.#connections.size === 0, drainMs, isRemoved);
    for (const connection of this.#connections) connection.goodbye('STOPPING', 'the node is shutting down');
    this.#stopChecking();
    this.#sockets.close();
  }

  /** Closes all connections without a goodbye message. */
  terminate(): void {
    this.#refusing = true;
    this.#stopChecking();
    for (const connection of this.#connections) connection.terminate();
  }

  nowMs(): number {
    return performance.now();
  }

  schedule(delayMs: number, run: () => void): void {
    setTimeout(run, delayMs).unref();
  }

  turn(): number {
    if (!this.#isTurnEndScheduled) {
      this.#isTurnEndScheduled = true;
      setImmediate(() => {
        this.#isTurnEndScheduled = false;
        this.#turn++;
      });
    }
    return this.#turn;
  }

  nextTurn(run: () => void): void {
    setImmediate(run);
  }

  paceSetup(step: () => void): void {
    if (this.#setups.admit()) step();
    else this.#setups.defer(step);
  }

  welcome(): ServerMessage {
    const { cluster, region, node, partitionCount, limits, replicaLimits } = this.#options;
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
        keyBytesMax: replicaLimits.keyBytesMax,
        valueBytesMax: replicaLimits.valueBytesMax,
        txnOperationsMax: replicaLimits.txnOperationsMax,
        listLimitMax: replicaLimits.listLimitMax,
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
    // Messages that do not come from the replica, such as refusals, must also be flushed at the end of this turn.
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

  #rejectWithGoodbye(goodbye: GoodbyeMessage, { request, socket, head }: IncomingUpgrade): void {
    this.countGoodbye(goodbye.code);
    this.#sockets.handleUpgrade(request, socket, head, (webSocket) => {
      webSocket.on('error', () => webSocket.terminate());
      webSocket.send(encodeFrame([goodbye]));
      webSocket.close(goodbyeCloseCode, closeReason(goodbye.code, goodbye.detail));
    });
  }

  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    setImmediate(() => {
      this.#isFlushScheduled = false;
      this.endTurn();
    });
  }

  #stopChecking(): void {
    clearInterval(this.#checkTimer);
    this.#checkTimer = undefined;
  }

  #sendMembers(): void {
    if (this.#connections.size === 0) return;
    this.#announcer.announce(encodeFrame([this.#members.message]), this.#connections);
  }

  #check(): void {
    const nowMs = performance.now();
    // After a pause of this process, data that the clients sent is still unread and they would appear idle, so skip
    // this check.
    const paused = nowMs - this.#checkedAtMs > 2 * checkMs;
    this.#checkedAtMs = nowMs;
    if (paused || (this.#connections.size >= manyConnections && ++this.#checkCount % 3 !== 0)) return;
    for (const connection of this.#connections) connection.check(nowMs);
  }
}

/** A listener made inside `upgrade` would keep the HTTP request in memory for as long as the connection lasts. */
function destroyOnError(socket: Duplex): void {
  socket.on('error', () => socket.destroy());
}

function increment(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}

/** With `isShown`, the detail is repeated in the header that client libraries report. It must then be the node's own text. */
function refuseUpgrade(
  socket: Duplex,
  code: ErrorCode,
  { detail, isShown = false }: { readonly detail?: string; readonly isShown?: boolean } = {},
): void {
  const { text, httpStatus } = errorEntry(code);
  const body = JSON.stringify({ title: text, status: httpStatus, code, ...(detail === undefined ? {} : { detail }) });
  socket.end(
    `HTTP/1.1 ${httpStatus} ${code}\r\nContent-Type: application/problem+json\r\n` +
      (isShown ? `${refusalHeader}: ${detail}\r\n` : '') +
      `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`,
  );
}
