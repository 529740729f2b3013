import { tlsPolicyOf, withLongDelays, withoutCredentials, type Random, type RegionId } from '@skerry/base';
import { socketOpener } from '#socket';
import type { ErrorCode, Scope } from '@skerry/protocol';
import { cleanToken, openerWithTokenFrom, type AccessTokenSource } from './connection/access-token.ts';
import { checkKinds } from './arguments.ts';
import { Client } from './client.ts';
import { SkerryError } from './errors.ts';
import type { ClientTls, Host } from './host.ts';
import type { RegionCount } from './types.ts';
import { connectNames } from './option-names.ts';
import { checkOptions } from './unknown-options.ts';
import { Regions } from './failover/regions.ts';
import { Timeouts } from './operations/timeouts.ts';
import { SessionToken } from './session/token.ts';
import { lossWarning, warnOfLoss, warnOfPlaintext } from './warnings.ts';

/** Options for {@link connect}. */
export interface ConnectOptions {
  /**
   * The `ws:`, `wss:`, `http:` or `https:` URLs of nodes in one or more regions, in order of preference. The client
   * discovers the other nodes from these. If all of them use TLS, it skips nodes that advertise an address without TLS.
   */
  readonly endpoints: readonly string[];
  /**
   * The home region. The client sends its calls there, and uses another region only while it is unreachable. The
   * default is the region of the endpoints, or the nearest at connection time if they span several regions. For mutual
   * exclusion without a global lock, all clients must name the same region and set `failover: false`.
   */
  readonly region?: string | undefined;
  /**
   * If true (the default), consistent calls fail over to another region while the home region is unreachable. If false,
   * they wait for the home region or time out. Each call can override this option.
   */
  readonly failover?: boolean | undefined;
  /** The default of {@link CallOptions.regions} for consistent reads and writes. Other calls ignore it. */
  readonly regions?: RegionCount | undefined;
  /**
   * With `'region'`, the home region decides this client's swaps, conditional transactions and locks by itself, also while it is cut off.
   * Each other region can then have a winner too. By default, they have one winner in the whole cluster.
   */
  readonly scope?: Scope | undefined;
  /**
   * How long a call may take, in milliseconds, before it rejects with `TIMEOUT`. The default is 30000, and `Infinity` removes the limit.
   * A call's own `timeoutMs` overrides the time, and a call with `blocking` ignores this option. Watches, leases and the libraries that
   * build on the client keep their own waits.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * A session token from another client's `token()`. This client then reads everything that the other had seen. For
   * authentication, use `accessToken`.
   */
  readonly token?: string | undefined;
  /** Called with the new region whenever the client fails over or returns to its home region. */
  readonly onMove?: ((region: string) => void) | undefined;
  /**
   * Called once if the client skips addresses without TLS, and whenever its session gives up writes that were lost with their region.
   * The default emits a process warning, or writes to a browser's console.
   */
  readonly onWarning?: ((message: string) => void) | undefined;
  /** If false, the client uses only the given endpoints and does not discover other nodes. The default is true. */
  readonly discover?: boolean | undefined;
  /** The expected cluster name. The client rejects nodes of any other cluster. The default is the cluster of the first node. */
  readonly cluster?: string | undefined;
  /**
   * The CA and client certificate for `wss://` endpoints. The client reads the fields for each connection, so getters can
   * supply a renewed certificate. This option is available only in Node.js.
   */
  readonly tls?: ClientTls | undefined;
  /**
   * If `tls` has a CA or a certificate, `connect()` throws a `TypeError` for an endpoint without TLS. Set this option to
   * accept that the access token and the data travel to such an endpoint in clear text.
   */
  readonly allowPlaintext?: boolean | undefined;
  /**
   * The access token to authenticate with. It is required if the cluster has access control enabled. To rotate tokens,
   * pass a function, which the client calls whenever it opens a connection, and before a JWT expires.
   */
  readonly accessToken?: string | AccessTokenSource | undefined;
  /** How long `connect()` tries before it rejects with `NO_ENDPOINT`, in milliseconds. The default is 10000. */
  readonly connectTimeoutMs?: number | undefined;
  /** Aborts connecting. `connect()` then rejects with `ABORTED`. */
  readonly signal?: AbortSignal | undefined;
  /** The maximum number of calls in flight. Further calls reject with `OVERLOADED`. The default is 16384. */
  readonly inFlightMax?: number | undefined;
  /**
   * The approximate maximum size of the calls in flight, in bytes. Further calls reject with `OVERLOADED`. The default
   * is 64 MiB.
   */
  readonly inFlightBytesMax?: number | undefined;
  /**
   * The number of keys whose last seen version the client remembers, to keep local reads monotonic. The default is
   * 10000.
   */
  readonly seenKeysMax?: number | undefined;
  /** Overrides the client's timeouts and intervals. */
  readonly timing?: Partial<ClientTiming> | undefined;
}

/** The client's timeouts and intervals. All values are in milliseconds. */
export interface ClientTiming {
  /**
   * The time allowed for connecting to a node, before the client dials again. The default is 1000. It grows while dials
   * keep failing, and the first connection to a region may take eight times as long. Once the node has accepted the
   * connection, the handshake may take 20 seconds. The client dials the other nodes meanwhile.
   */
  readonly openTimeoutMs: number;
  /**
   * How long a node with open requests may send nothing before the client pings it. The default is 100. The pause grows to
   * at most 2 seconds while the node responds late, or only to the pings.
   */
  readonly quietMs: number;
  /** How long a node without open requests may send nothing before the client pings it. The default is 10000. */
  readonly idleMs: number;
  /**
   * How long the client waits after a ping before it looks for another node. It keeps using the current node until it
   * finds one. The default is 100.
   */
  readonly suspectMs: number;
  /**
   * How long the client waits after a ping before it counts the connection as lost. The connection stays open until
   * another replaces it, because a paused node resumes it. The default is 550.
   */
  readonly pongTimeoutMs: number;
  /**
   * How long past a write's deadline the client waits for the response. It must exceed the nodes' `fenceGraceMs`. The
   * default is 750.
   */
  readonly graceMs: number;
  /** How long past a read's deadline the client waits for the response. The default is 250. */
  readonly readGraceMs: number;
  /** How long a blocking consistent call may wait before the client looks for another node. The default is 2000. */
  readonly stallMs: number;
  /** How long a read waits for a node to catch up with the session. The default is 1000. */
  readonly catchUpMs: number;
  /**
   * How long no node of the region may respond before the client also opens a standby connection to another region. The
   * default is 100.
   */
  readonly standbyMs: number;
  /**
   * How long all nodes of a region must refuse connections before the client fails over. The default is 1000. If the
   * nodes are unresponsive instead, the client waits three times as long. Four round trips are added in both cases.
   * Time during which this process was paused, or could not reach any other region either, does not count.
   */
  readonly regionGoneMs: number;
  /** How long the home region must be healthy before the client returns to it. The default is 10000. */
  readonly returnAfterMs: number;
  /** The interval between probes of a region, with a jitter of ±50%. The default is 30000. */
  readonly probeEveryMs: number;
  /** The interval between probes of the home region after a failover. The default is 2000. */
  readonly returnProbeEveryMs: number;
  /** How long an idle connection to another region or to a leader stays open. The default is 10000. */
  readonly lingerMs: number;
  /**
   * The client connects directly to a leader when consistent calls for it are more frequent than this interval. The
   * default is 25, and 0 disables direct connections.
   */
  readonly shortcutEveryMs: number;
}

const connectTimeoutMsDefault = 10_000;
/** The errors with which a node would reject every later connection attempt too. */
const lastingRefusals: ReadonlySet<ErrorCode> = new Set(['WRONG_CLUSTER', 'PROTOCOL_VERSION', 'UNAUTHENTICATED']);

export const defaultTiming: ClientTiming = {
  openTimeoutMs: 1_000,
  quietMs: 100,
  idleMs: 10_000,
  suspectMs: 100,
  pongTimeoutMs: 550,
  graceMs: 750,
  readGraceMs: 250,
  stallMs: 2_000,
  catchUpMs: 1_000,
  standbyMs: 100,
  regionGoneMs: 1_000,
  returnAfterMs: 10_000,
  probeEveryMs: 30_000,
  returnProbeEveryMs: 2_000,
  lingerMs: 10_000,
  shortcutEveryMs: 25,
};

/**
 * Connects to a cluster, through a node of the home region or, if that is unreachable, of another region.
 *
 * Rejects with `NO_ENDPOINT` if no node accepts the connection within `connectTimeoutMs`. Rejects with `WRONG_CLUSTER`,
 * `PROTOCOL_VERSION` or `UNAUTHENTICATED` if every endpoint rejects the client for such a reason. If only some endpoints
 * belong to another cluster, that error is the `cause` of `NO_ENDPOINT`.
 */
export async function connect(options: ConnectOptions): Promise<Client> {
  checkConnectOptions(options);
  return connectWith(thisHost(options), options);
}

/** Like {@link connect}, but takes the clock, timers and sockets from `host`. Use it for tests or other runtimes. */
export async function connectWith(host: Host, options: ConnectOptions): Promise<Client> {
  checkConnectOptions(options);
  checkOptions('The timing of connect()', options.timing, new Set(Object.keys(defaultTiming)));
  if (options.endpoints.length === 0) throw new SkerryError({ code: 'NO_ENDPOINT', detail: 'no endpoint was given' });
  // Many libraries take 0 for "no timeout", but here it would fail every call.
  if (options.timeoutMs === 0)
    throw new TypeError('timeoutMs: expected more than 0; to wait without a limit, pass Infinity');
  const token = new SessionToken(options.token);
  token.onLoss.add(() => (options.onWarning ?? warnOfLoss)(lossWarning));
  const timing = { ...defaultTiming, ...options.timing };
  const regions = new Regions(
    host,
    {
      ...timing,
      endpoints: options.endpoints,
      discover: options.discover ?? true,
      tlsPolicy: tlsPolicyOf(options.endpoints, {
        warn: options.onWarning ?? warnOfPlaintext,
        tls: options.tls,
        allowPlaintext: options.allowPlaintext,
      }),
      cluster: { name: options.cluster ?? token.cluster },
      failover: options.failover ?? true,
      rotatesToken: typeof options.accessToken === 'function',
      inFlightMax: options.inFlightMax ?? 16_384,
      inFlightBytesMax: options.inFlightBytesMax ?? 64 * 1_024 * 1_024,
    },
    token,
  );
  try {
    await firstWelcome(host, regions, options);
    regions.settle((options.region || (await regions.nearest())) as RegionId);
    // The move from the first responding region to the home region is no failover.
    if (options.onMove !== undefined) regions.onMove.add(options.onMove);
    await untilUp(host, regions, options);
  } catch (error) {
    regions.close();
    throw error;
  }
  return new Client(host, regions, {
    seenKeysMax: options.seenKeysMax ?? 10_000,
    regions: options.regions ?? undefined,
    scope: options.scope ?? undefined,
    timeouts: new Timeouts(options.timeoutMs ?? null, () => host.nowMs()),
  });
}

function checkConnectOptions(options: Partial<ConnectOptions> | undefined): void {
  if (typeof options === 'object') checkKinds(options);
  checkOptions('connect()', options, connectNames);
  if (options?.endpoints === undefined)
    throw new TypeError("connect() needs the option endpoints, as in connect({ endpoints: ['ws://127.0.0.1:7110'] })");
}

function firstWelcome(
  host: Host,
  regions: Regions,
  { endpoints, connectTimeoutMs = connectTimeoutMsDefault, signal }: ConnectOptions,
): Promise<void> {
  const refusals = new Set<string>();
  let lastDetail = '';
  let wrongCluster: SkerryError | null = null;
  return new Promise<void>((resolve, reject) => {
    const end = (error: SkerryError | null): void => {
      cancel();
      signal?.removeEventListener('abort', onAbort);
      regions.onFailure.clear();
      regions.onWelcome.clear();
      if (error === null) resolve();
      else reject(error);
    };
    const onAbort = (): void => {
      end(new SkerryError({ code: 'ABORTED', definite: true }));
    };
    const cancel = host.setTimer(connectTimeoutMs, () => {
      const error = new SkerryError({ code: 'NO_ENDPOINT', detail: wrongCluster?.detail ?? lastDetail });
      end(wrongCluster === null ? error : Object.assign(error, { cause: wrongCluster }));
    });
    regions.onWelcome.add(() => {
      end(null);
    });
    regions.onFailure.add(({ goodbye, detail }, url) => {
      lastDetail = `${withoutCredentials(url)}: ${detail}`;
      if (goodbye?.code === 'WRONG_CLUSTER') wrongCluster = new SkerryError({ code: goodbye.code, detail: lastDetail });
      // A node that is only starting may be reachable later; one that refuses this client will not change its mind.
      if (goodbye === null || !lastingRefusals.has(goodbye.code)) refusals.delete(url);
      else refusals.add(url);
      if (goodbye !== null && refusals.size === endpoints.length)
        end(new SkerryError({ code: goodbye.code, detail: lastDetail }));
    });
    if (signal?.aborted === true) onAbort();
    else {
      signal?.addEventListener('abort', onAbort, { once: true });
      regions.start();
    }
  });
}

/** Waits until the client is connected to a node that can serve calls, in the home region or in a failover region. */
function untilUp(
  host: Host,
  regions: Regions,
  { connectTimeoutMs = connectTimeoutMsDefault, signal }: ConnectOptions,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (settle: () => void): void => {
      cancel();
      signal?.removeEventListener('abort', onAbort);
      regions.onLaneUp.delete(look);
      regions.onMove.delete(look);
      settle();
    };
    const onAbort = (): void => {
      end(() => {
        reject(new SkerryError({ code: 'ABORTED', definite: true }));
      });
    };
    const look = (): void => {
      if (regions.endpoint !== null) end(resolve);
    };
    // Some node has already responded, so the timeout is not an error. Calls wait for the home region or a failover.
    const cancel = host.setTimer(connectTimeoutMs, () => {
      end(resolve);
    });
    signal?.addEventListener('abort', onAbort, { once: true });
    regions.onLaneUp.add(look);
    regions.onMove.add(look);
    if (signal?.aborted === true) onAbort();
    else look();
  });
}

function thisHost({ tls, accessToken }: ConnectOptions): Host {
  const nowMs = (): number => performance.now();
  return {
    nowMs,
    wallMs: () => Date.now(),
    setTimer,
    endOfTurn: planEndOfTurn(),
    random: strongRandom,
    openSocket:
      typeof accessToken === 'function'
        ? openerWithTokenFrom(accessToken, (token) => socketOpener({ tls, accessToken: token }), nowMs)
        : socketOpener({ tls, accessToken: accessToken && cleanToken(accessToken) }),
  };
}

const setTimer = withLongDelays((delayMs, run) => {
  const timer = setTimeout(run, Math.ceil(delayMs));
  return () => {
    clearTimeout(timer);
  };
});

/**
 * Returns a function that runs a callback after the timers and socket events that are ready now. It uses `setImmediate`
 * in Node.js, and a `MessageChannel` in a browser.
 */
function planEndOfTurn(): (run: () => void) => void {
  const { setImmediate: immediate } = globalThis as { readonly setImmediate?: (run: () => void) => void };
  if (immediate !== undefined)
    return (run) => {
      immediate(run);
    };
  const { port1, port2 } = new MessageChannel();
  const planned: (() => void)[] = [];
  port1.onmessage = () => {
    planned.shift()?.();
  };
  return (run) => {
    planned.push(run);
    port2.postMessage(null);
  };
}

const strongRandom: Random = {
  uint32: () => crypto.getRandomValues(new Uint32Array(1))[0] as number,
};
