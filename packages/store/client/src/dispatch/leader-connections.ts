import { backoffMs, type NodeId, type RegionId } from '@skerry/base';
import type { MembersMessage, ServerMessage } from '@skerry/protocol';
import { endpointUrls } from '../connection/directory.ts';
import type { Host } from '../host.ts';
import { Link, type LinkEnd, type LinkOptions } from '../connection/link.ts';
import { Views } from '../session/views.ts';
import { Credit, type Route } from './route.ts';

export interface LeaderConnectionOptions extends LinkOptions {
  /** The client connects to a leader if the mean interval between calls for it is shorter than this. 0 disables that. */
  readonly shortcutEveryMs: number;
  readonly lingerMs: number;
}

export interface RegionMap extends Pick<MembersMessage, 'members' | 'leaders'> {
  readonly region: RegionId;
  /** The node of the main connection. */
  readonly node: NodeId;
}

export interface LeaderConnectionListener {
  readonly onMessages: (route: Route, messages: readonly ServerMessage[]) => void;
  /** The calls on this route, or those for one partition, must take another route. */
  readonly onLost: (route: Route, partition: number | null) => void;
}

/** The number of calls over which the rate is measured. */
const callsMin = 16;
/**
 * The initial delays before redialing a node whose connection was lost, and a node that was unreachable. They double
 * with each failure.
 */
const pauseMsLost = 1_000;
const pauseMsUnreached = 10_000;
const pauseMsMax = 600_000;
/** A connection that lasts this long resets the count of failures. */
const goodLifeMs = 60_000;
/** A former leader has this long to forward its open calls. */
const forwardMs = 150;

const unused = 'not used';

interface LeaderConnection extends Route {
  readonly link: Link;
  /** When the welcome arrived, if it has. */
  upMs: number | null;
  usedMs: number;
  /** The partitions that the node no longer leads, and since when. */
  readonly left: Map<number, number>;
  /** The connection takes no new calls, and closes after the last response. */
  isDraining: boolean;
}

interface Target {
  connection: LeaderConnection | null;
  /** The calls for this leader that used the main connection since `sinceMs`. */
  calls: number;
  sinceMs: number;
  failures: number;
  notBeforeMs: number;
}

/**
 * Connections to partition leaders, which save calls the hop through the main node. Calls use the main connection until one is up,
 * and again when it fails. A leader that is only slow keeps its calls, because any other node would forward them to it.
 */
export class LeaderConnections {
  readonly #host: Host;
  readonly #options: LeaderConnectionOptions;
  readonly #views: Views;
  readonly #urls: () => readonly string[];
  readonly #listener: LeaderConnectionListener;
  readonly #targets = new Map<NodeId, Target>();
  #map: RegionMap | null = null;

  /** `views` belongs to the main connection, and `urls` lists the nodes that may be dialed. */
  constructor(
    { host, options, views }: { readonly host: Host; readonly options: LeaderConnectionOptions; readonly views: Views },
    urls: () => readonly string[],
    listener: LeaderConnectionListener,
  ) {
    this.#host = host;
    this.#options = options;
    this.#views = views;
    this.#urls = urls;
    this.#listener = listener;
  }

  /** When any of these nodes last sent a byte, or 0 if none has. */
  get heardMs(): number {
    return Math.max(0, ...Array.from(this.#targets.values(), ({ connection }) => connection?.link.heardMs ?? 0));
  }

  to(partition: number, nowMs: number): Route | null {
    if (this.#targets.size === 0) return null;
    const connection = this.#targetOf(partition)?.connection;
    if (connection == null || connection.upMs === null || connection.isDraining) return null;
    connection.usedMs = nowMs;
    return connection;
  }

  /** Counts a call for a leader that used the main connection. Returns true if that starts a dial, which needs a {@link tick}. */
  forwarded(partition: number, nowMs: number): boolean {
    const leader = this.#map?.leaders[partition] ?? null;
    if (leader === null || leader === this.#map?.node || this.#options.shortcutEveryMs === 0) return false;
    let target = this.#targets.get(leader);
    if (target === undefined) {
      target = { connection: null, calls: 0, sinceMs: nowMs, failures: 0, notBeforeMs: 0 };
      this.#targets.set(leader, target);
    }
    if (target.calls++ === 0) target.sinceMs = nowMs;
    if (target.calls < callsMin) return false;
    target.calls = 0;
    const isOften = nowMs - target.sinceMs <= callsMin * this.#options.shortcutEveryMs;
    if (!isOften || target.connection !== null || nowMs < target.notBeforeMs) return false;
    return this.#dial(leader, target);
  }

  learn(map: RegionMap, nowMs: number): void {
    const before = this.#map?.leaders ?? [];
    this.#map = map;
    before.forEach((leader, partition) => {
      const connection = leader === null ? null : this.#targets.get(leader)?.connection;
      if (connection != null && map.leaders[partition] !== leader) connection.left.set(partition, nowMs);
    });
  }

  /** Sends no more calls to a failing node, but waits for its open ones. */
  leave(route: Route): void {
    for (const target of this.#targets.values()) {
      if (target.connection !== route || target.connection.isDraining) continue;
      target.connection.isDraining = true;
      this.#failed(target, target.connection.upMs);
    }
  }

  /** Closes the connection immediately. Its calls take another route. */
  drop(route: Route, detail: string): void {
    this.leave(route);
    route.link?.close(detail);
  }

  /**
   * Runs the keepalive checks, reroutes the calls of former leaders, and closes idle connections. Returns when to call
   * this method again.
   */
  tick(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [node, { connection }] of this.#targets) {
      if (connection === null) continue;
      const { link } = connection;
      nextMs = Math.min(nextMs, link.tick(nowMs));
      if (connection.upMs === null) continue;
      for (const [partition, sinceMs] of connection.left) {
        // A silent leader may only be slow, but a silent former leader is not worth waiting for.
        if (nowMs < sinceMs + forwardMs && !link.isSuspect(nowMs)) {
          nextMs = Math.min(nextMs, sinceMs + forwardMs);
          continue;
        }
        connection.left.delete(partition);
        if (this.#map?.leaders[partition] !== node) this.#listener.onLost(connection, partition);
      }
      if (connection.awaited > 0) continue;
      const idleMs = connection.usedMs + this.#options.lingerMs;
      if (connection.isDraining || node === this.#map?.node || nowMs >= idleMs) link.close(unused);
      else nextMs = Math.min(nextMs, idleMs);
    }
    return nextMs;
  }

  close(detail: string): void {
    for (const { connection } of this.#targets.values()) connection?.link.close(detail);
    this.#targets.clear();
  }

  #targetOf(partition: number): Target | undefined {
    const leader = this.#map?.leaders[partition] ?? null;
    return leader === null || leader === this.#map?.node ? undefined : this.#targets.get(leader);
  }

  /** Returns false if the node's address is unknown, or the client may not use it. */
  #dial(node: NodeId, target: Target): boolean {
    const member = this.#map?.members.find((each) => each.node === node);
    const [url] = endpointUrls(member === undefined ? [] : [member.clientUrl]);
    if (url === undefined || !this.#urls().includes(url)) return false;
    const link = new Link(url, {
      host: this.#host,
      options: this.#options,
      listener: {
        onWelcome: (welcome) => {
          // A load balancer may have several nodes behind one address.
          if (welcome.node !== node || welcome.region !== this.#map?.region)
            link.close(`reached a different node: ${welcome.node}`);
          else connection.upMs = connection.usedMs = this.#host.nowMs();
        },
        onMessages: (messages) => {
          this.#listener.onMessages(connection, messages);
        },
        onDown: (end) => {
          this.#down(target, connection, end);
        },
      },
    });
    const views = new Views(this.#views.token, this.#views);
    const connection: LeaderConnection = {
      link,
      views,
      credit: new Credit(),
      awaited: 0,
      upMs: null,
      usedMs: 0,
      left: new Map(),
      isDraining: false,
    };
    target.connection = connection;
    return true;
  }

  #down(target: Target, connection: LeaderConnection, { detail }: LinkEnd): void {
    const { upMs, isDraining } = connection;
    target.connection = null;
    if (!isDraining && detail !== unused) this.#failed(target, upMs);
    if (upMs !== null) this.#listener.onLost(connection, null);
  }

  #failed(target: Target, upMs: number | null): void {
    const nowMs = this.#host.nowMs();
    if (upMs !== null && nowMs - upMs >= goodLifeMs) target.failures = 0;
    const range = { minMs: upMs === null ? pauseMsUnreached : pauseMsLost, maxMs: pauseMsMax, jitter: 0 };
    target.notBeforeMs = nowMs + backoffMs(target.failures++, range, this.#host.random);
  }
}
