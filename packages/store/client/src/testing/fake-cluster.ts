import {
  knowsAddedFields,
  knowsLaterTypes,
  nodeFeatures,
  decodeClientFrame,
  encodeFrame,
  frameBytesMaxDefault,
  isLossQuery,
  protocolVersion,
  type Answer,
  type ClientMessage,
  type HelloMessage,
  type RegionClients,
  type RequestMessage,
  type ServerMessage,
  type WelcomeMessage,
} from '@skerry/protocol';
import { connectWith, type ConnectOptions } from '../connect.ts';
import type { Client } from '../client.ts';
import { FakeHost, type ServerSocket } from './fake-host.ts';

/** A received request, with a function that sends its response. */
export interface Arrived {
  readonly node: string;
  readonly request: RequestMessage;
  readonly answer: (answer: Answer) => void;
}

/**
 * Fake nodes `a`, `b`, … at `ws://a/` and so on, which a test scripts. By default they only complete the handshake and
 * respond to pings.
 */
export class FakeCluster {
  readonly host: FakeHost;
  /** Nodes that refuse connections. */
  readonly dead = new Set<string>();
  /** Nodes that accept connections and then send nothing. */
  readonly silent = new Set<string>();
  /** Nodes whose host is partitioned from the client, so that no connection is accepted and nothing arrives. */
  readonly unreachable = new Set<string>();
  /** Nodes whose host accepts connections and data, which they handle after {@link resume}. */
  readonly paused = new Set<string>();
  /** Nodes that send a welcome but ignore pings. */
  readonly mute = new Set<string>();
  /** The messages that follow a node's welcome in the same frame. */
  afterWelcome: (node: string) => readonly ServerMessage[] = () => [nodeFeatures];
  readonly dials: string[] = [];
  readonly frames: ClientMessage[][] = [];
  readonly requests: Arrived[] = [];
  readonly cancelled: number[] = [];
  /** The delay of each node's responses, in milliseconds. The default is 0. */
  readonly delaysMs = new Map<string, number>();
  /** Nodes that know of no leader. */
  readonly leaderless = new Set<string>();
  /** The regions that the nodes announce, each with the names of its nodes. */
  readonly layout: Readonly<Record<string, readonly string[]>>;
  /** What each paused or unreachable node has yet to handle. TCP loses nothing. */
  readonly #backlog = new Map<string, (() => void)[]>();
  readonly #sockets = new Map<string, Set<ServerSocket>>();
  /** Selects the messages that a node treats as undecodable. A frame that contains one closes the connection. */
  refuses: (message: ClientMessage) => boolean = () => false;
  /** Returns the response to send immediately, or undefined to leave the request open. */
  onRequest: (arrived: Arrived) => Answer | undefined = () => undefined;
  welcome: (node: string, hello: HelloMessage) => ServerMessage = (node) => this.welcomeOf(node);

  constructor(layout: Readonly<Record<string, readonly string[]>> = {}) {
    this.host = new FakeHost();
    this.layout = layout;
    this.host.onDial = (socket) => {
      this.#accept(socket);
    };
  }

  /** Returns the node's region in the layout, or `region-1` if it is not listed. */
  regionOf(node: string): string {
    return Object.entries(this.layout).find(([, nodes]) => nodes.includes(node))?.[0] ?? 'region-1';
  }

  /** All nodes of a region. */
  nodesOf(region: string): readonly string[] {
    return this.layout[region] ?? [];
  }

  get regionClients(): RegionClients[] {
    return Object.entries(this.layout).map(([region, nodes]) => ({
      region: region as never,
      clientUrls: nodes.map((node) => `ws://${node}`),
    }));
  }

  /** Simulates a crash of all nodes of a region: their connections close, and new ones are refused. */
  kill(region: string): void {
    for (const node of this.nodesOf(region)) {
      this.dead.add(node);
      this.cut(node);
    }
  }

  /** Simulates a network partition: the region sends nothing, and its connections are not closed. */
  blackHole(region: string): void {
    for (const node of this.nodesOf(region)) this.unreachable.add(node);
  }

  revive(region: string): void {
    for (const node of this.nodesOf(region)) {
      this.dead.delete(node);
      this.silent.delete(node);
      this.resume(node);
    }
  }

  /** Ends the pause or the partition of a node. */
  resume(node: string): void {
    this.paused.delete(node);
    this.unreachable.delete(node);
    for (const handle of this.#backlog.get(node)?.splice(0) ?? []) handle();
  }

  welcomeOf(node: string, change: Partial<WelcomeMessage> = {}): WelcomeMessage {
    const leader = this.leaderless.has(node) ? null : ('l' as never);
    return {
      kind: 'welcome',
      protocolVersion,
      cluster: 'test',
      region: this.regionOf(node) as never,
      node: node as never,
      partitionCount: 4,
      nowMs: 1_700_000_000_000,
      limits: {
        keyBytesMax: 1_024,
        valueBytesMax: 524_288,
        txnOperationsMax: 512,
        frameBytesMax: frameBytesMaxDefault,
        requestsOpenMax: 20_000,
        listLimitMax: 1_000,
      },
      members: [],
      leaders: [leader, leader, leader, leader],
      regions: this.regionClients,
      ...change,
    };
  }

  async connect(options: Partial<ConnectOptions> = {}): Promise<Client> {
    const client = connectWith(this.host, { endpoints: ['ws://a', 'ws://b'], ...options });
    // Prevent an unhandled rejection. The caller sees the error when it awaits the result.
    client.catch(() => {});
    await this.host.settle();
    return client;
  }

  /** The last request that arrived. */
  get last(): Arrived {
    const arrived = this.requests.at(-1);
    if (arrived === undefined) throw new Error('no request arrived');
    return arrived;
  }

  /** Closes all connections of `node`. */
  cut(node: string): void {
    for (const socket of this.#sockets.get(node) ?? []) socket.cut();
    this.#sockets.delete(node);
  }

  /** The number of open connections to a node, including those that it has not served. */
  openTo(node: string): number {
    return this.#sockets.get(node)?.size ?? 0;
  }

  /** Returns the number of open connections to the nodes of a region. */
  openAt(region: string): number {
    return this.nodesOf(region).reduce((sum, node) => sum + this.openTo(node), 0);
  }

  send(node: string, ...messages: ServerMessage[]): void {
    for (const socket of this.#sockets.get(node) ?? []) socket.send(encodeFrame(messages).slice());
  }

  sendRaw(node: string, bytes: Uint8Array): void {
    for (const socket of this.#sockets.get(node) ?? []) socket.send(bytes);
  }

  /** Simulates the arrival of part of a message from `node`. */
  drip(node: string, bytes: number): void {
    for (const socket of this.#sockets.get(node) ?? []) socket.drip(bytes);
  }

  #accept(socket: ServerSocket): void {
    const node = new URL(socket.url).hostname;
    this.dials.push(node);
    if (this.dead.has(node)) {
      socket.cut('refused');
      return;
    }
    const sockets = this.#sockets.get(node) ?? new Set();
    this.#sockets.set(node, sockets.add(socket));
    socket.onClose = () => {
      sockets.delete(socket);
    };
    const whenRunning = (handle: () => void): void => {
      if (!this.paused.has(node) && !this.unreachable.has(node)) return handle();
      this.#backlog.set(node, [...(this.#backlog.get(node) ?? []), handle]);
    };
    const receive = (bytes: Uint8Array): void => {
      if (this.silent.has(node)) return;
      const messages = decodeClientFrame(bytes) as ClientMessage[];
      this.frames.push(messages);
      if (messages.some(this.refuses)) {
        socket.send(encodeFrame([{ kind: 'goodbye', code: 'MALFORMED_FRAME', detail: 'told by the test' }]).slice());
        this.host.endOfTurn(() => {
          socket.cut();
        });
        return;
      }
      for (const message of messages) this.#take(node, socket, message);
    };
    socket.onFrame = (bytes) => whenRunning(() => receive(bytes));
    socket.isConnecting = this.unreachable.has(node);
    whenRunning(() => {
      socket.isConnecting = false;
      socket.open();
    });
  }

  #take(node: string, socket: ServerSocket, message: ClientMessage): void {
    const send = (...answers: ServerMessage[]): void => {
      const delayMs = this.delaysMs.get(node) ?? 0;
      const frame = encodeFrame(answers).slice();
      if (delayMs === 0) socket.send(frame);
      else
        this.host.setTimer(delayMs, () => {
          socket.send(frame);
        });
    };
    switch (message.kind) {
      case 'hello':
        send(this.welcome(node, message), ...this.afterWelcome(node));
        return;
      case 'ping':
        if (!this.mute.has(node)) send({ kind: 'pong', nonce: message.nonce });
        return;
      case 'dropped':
      case 'features':
      case 'token':
      case 'piece':
      case 'mark':
      case 'ack':
        return;
      case 'cancel':
        if (![knowsLaterTypes.requestId, knowsAddedFields.requestId].includes(message.requestId))
          this.cancelled.push(message.requestId);
        return;
      case 'request': {
        const arrived: Arrived = {
          node,
          request: message,
          answer: (answer) => {
            send({ kind: 'answer', requestId: message.requestId, answer });
          },
        };
        // These nodes lose no writes.
        if (isLossQuery(message)) return arrived.answer({ kind: 'replicated', replicatedTo: [], timeout: true });
        this.requests.push(arrived);
        const answer = this.onRequest(arrived);
        if (answer !== undefined) arrived.answer(answer);
      }
    }
  }
}

export const applied: Answer = {
  kind: 'key',
  valid: true,
  timeout: false,
  value: null,
  version: '0'.repeat(27) + '1',
  outcome: 'applied',
};

export function keyAnswer(change: Partial<Extract<Answer, { kind: 'key' }>>): Answer {
  return { kind: 'key', valid: true, timeout: false, value: null, version: null, ...change };
}

export function errorAnswer(code: Extract<Answer, { kind: 'error' }>['code'], ticket?: string): Answer {
  return { kind: 'error', code, detail: 'told by the test', ...(ticket === undefined ? {} : { ticket }) };
}

/** Exposes the state of a promise, so that a test can inspect it without awaiting it. */
export function track<T>(promise: Promise<T>): { value?: T; error?: unknown; done: boolean } {
  const state: { value?: T; error?: unknown; done: boolean } = { done: false };
  promise.then(
    (value) => Object.assign(state, { value, done: true }),
    (error: unknown) => Object.assign(state, { error, done: true }),
  );
  return state;
}
