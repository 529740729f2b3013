import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import { assert, RoundTripEstimate, type NodeId, type RegionId } from '@skerry/base';
import type { NatsConnection } from '@nats-io/transport-node';
import type { LinkEvents, LinkLog, LinkVerdict, LogBatch, RegionContacts, RegionLink } from '@skerry/replica';
import { Arrivals } from './arrivals.ts';
import { Connector } from './connector.ts';
import { requestTimeoutOf, type LinkContext, type LinkLogger } from './context.ts';
import { metricsOf, newCounters } from './counters.ts';
import { FrameChannel } from './frames/channel.ts';
import {
  checkLimits,
  defaultNatsLinkLimits,
  defaultNatsLinkTiming,
  type NatsLinkLimits,
  type NatsLinkTiming,
} from './limits.ts';
import { JetStreamApi } from './log/api.ts';
import { addressKey, type LogAddress } from './log/message.ts';
import { LogPublisher } from './log/publisher.ts';
import { ReadWindow } from './log/pulls.ts';
import { LogReader } from './log/reader.ts';
import type { StreamProblem } from './log/stream-problem.ts';
import { Names } from './names.ts';
import { withoutCredentials, type NatsTls } from './server-address.ts';
import { retryBackoff } from './retry.ts';

export interface NatsLinkOptions {
  /**
   * The name of the Skerry cluster. Clusters with different names can share a NATS system without seeing each other.
   */
  readonly cluster: string;
  /** The region of this node. */
  readonly region: RegionId;
  /** This node's name, which other regions display. */
  readonly node?: NodeId;
  /**
   * The servers of one NATS cluster, as `nats://host:port` or `tls://host:port`. The link uses one at a time.
   * `user:password@` or `token@` may precede the host.
   */
  readonly servers: readonly string[];
  /**
   * Returns the PEM certificates for `tls://`, and is called for each connection. Its CAs are trusted in addition to
   * Node's.
   */
  readonly tls?: () => NatsTls | null;
  /** A `.creds` file, or a file with an NKey seed. Each connection reads it again. */
  readonly credentialsFile?: string | null;
  readonly events: LinkEvents;
  readonly log?: LinkLogger;
  readonly limits?: Partial<NatsLinkLimits>;
  readonly timing?: Partial<NatsLinkTiming>;
  /**
   * The JetStream domains of regions, for cases where their nodes cannot report them, such as a region that is down at
   * startup.
   */
  readonly domains?: Readonly<Record<string, string>>;
}

const silent: LinkLogger = { info: () => {}, warn: () => {} };

/**
 * Implements `RegionLink` over NATS. Frames use core NATS, and each region publishes its logs to its own JetStream
 * stream. The link connects in the background and retries indefinitely. While it is disconnected, all regions are down,
 * frames are dropped, and this region's entries wait in a bounded queue.
 */
export class NatsLink implements RegionLink {
  readonly log: LinkLog;
  readonly #context: LinkContext;
  readonly #servers: readonly string[];
  readonly #domains: Readonly<Record<string, string>>;
  readonly #channel: FrameChannel;
  readonly #publisher: LogPublisher;
  readonly #readers = new Map<string, { readonly address: LogAddress; readonly reader: LogReader }>();
  /** One window for each region, because the regions' streams may be at different distances. */
  readonly #readWindows = new Map<RegionId, ReadWindow>();
  readonly #arrivals: Arrivals;
  readonly #connector: Connector;
  #connection: NatsConnection | null = null;
  #closed = false;

  constructor(options: NatsLinkOptions) {
    assert(options.servers.length > 0, 'a NATS link requires at least one server');
    const limits = { ...defaultNatsLinkLimits, ...options.limits };
    checkLimits(limits);
    this.#domains = options.domains ?? {};
    this.#servers = options.servers.map(withoutCredentials);
    this.#context = {
      names: new Names(options.cluster),
      region: options.region,
      node: options.node ?? null,
      limits,
      timing: { ...defaultNatsLinkTiming, ...options.timing },
      events: this.#guarded(options.events),
      logger: options.log ?? silent,
      counters: newCounters(),
      roundTrip: new RoundTripEstimate(),
    };
    this.#channel = new FrameChannel(this.#context, { reached: (region) => this.#nudge(region) });
    this.#publisher = new LogPublisher(this.#context);
    // The stream of a region that is down still delivers its backlog, which is no sign of life.
    this.#arrivals = new Arrivals((region) => {
      if (this.#channel.isResponsive(region)) this.#context.events.receiving?.(region);
    });
    this.log = {
      publish: (batch) => this.#publish(batch),
      subscribe: (partition, origin, from) => this.#subscribe({ partition, ...origin }, from),
    };
    this.#connector = new Connector(
      this.#context,
      { servers: options.servers, tls: options.tls ?? (() => null), credentialsFile: options.credentialsFile ?? null },
      {
        up: (connection) => void this.#attach(connection),
        down: () => this.#detach(),
        publishDenied: (subject) => this.#channel.publishDenied(subject),
      },
    );
  }

  send(region: RegionId, frame: Uint8Array): void {
    if (!this.#closed) this.#channel.send(region, frame);
  }

  setRegions(regions: readonly RegionContacts[]): void {
    if (!this.#closed) this.#channel.setRegions(regions);
  }

  cut(region: RegionId): void {
    this.#channel.cut(region);
    for (const reader of this.#readersOf(region)) reader.detach();
  }

  heal(region: RegionId): void {
    if (this.#closed || !this.#channel.isCut(region)) return;
    this.#channel.heal(region);
    if (this.#connection === null) return;
    for (const reader of this.#readersOf(region)) reader.attach(this.#connection);
  }

  metrics(): Readonly<Record<string, number>> {
    return {
      ...metricsOf(this.#context.counters),
      link_unsent_bytes: this.#channel.unsentBytes() + this.#publisher.queueBytes,
      link_connected: this.#connection === null ? 0 : 1,
      link_log_writable: this.#publisher.isOpen ? 1 : 0,
      link_log_unavailable: this.streamProblems().length > 0 ? 1 : 0,
      link_log_queue_bytes: this.#publisher.queueBytes,
      link_log_readers: this.#readers.size,
    };
  }

  /** The configured servers, without credentials, and whether the link is connected to one of them. */
  status(): { readonly servers: readonly string[]; readonly connected: boolean } {
    return { servers: this.#servers, connected: this.#connection !== null };
  }

  /** Returns the node that receives the region's frames, or null if any node may receive them or the region is down. */
  via(region: RegionId): string | null {
    return this.#channel.contactOf(region);
  }

  /** The regions that refuse this one because it was removed from the cluster. */
  removedBy(): RegionId[] {
    return this.#channel.removedBy();
  }

  /** Why connecting fails, or which permission is missing; null if there is no such error. */
  error(): string | null {
    return this.#connector.error;
  }

  /** Why JetStream refuses this region's stream, or why another region's stream cannot be read. */
  streamProblems(): StreamProblem[] {
    const all = [this.#publisher.problem, ...Array.from(this.#readers.values(), ({ reader }) => reader.problem)];
    return [
      ...new Map(all.flatMap((problem) => (problem === null ? [] : [[problem.what, problem] as const]))).values(),
    ];
  }

  /** Closes the link without waiting for the close to finish, for an abrupt shutdown. */
  terminate(): void {
    this.close().catch(() => {});
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#detach();
    this.#channel.close();
    this.#readers.clear();
    // The readers' last requests must start first. The library never cancels a request that starts while it is closing.
    await nextTurn();
    await this.#connector.close();
  }

  #publish(batch: LogBatch): void {
    assert(batch.region === this.#context.region, 'a region publishes its own log only', { region: batch.region });
    if (!this.#closed) this.#publisher.publish(batch);
  }

  #subscribe(address: LogAddress, from: number | null): void {
    const key = addressKey(address);
    const known = this.#readers.get(key);
    if (from === null || this.#closed) {
      known?.reader.detach();
      this.#readers.delete(key);
      return;
    }
    if (known !== undefined) return known.reader.seek(from);
    const { region } = address;
    const domain = (): string | null => this.#domains[region] ?? this.#channel.domainOf(region);
    // Readers start one at a time, so assume at least one log per region from the start.
    const readerCount = (): number => Math.max(this.#readers.size, this.#channel.regionCount);
    const reader = new LogReader(this.#context, {
      address,
      from,
      window: this.#readWindowOf(region),
      arrivals: this.#arrivals,
      domain,
      readerCount,
      allowanceMs: () => this.#channel.allowanceOf(region),
      isRegionUp: () => this.#channel.isUp(region),
    });
    this.#readers.set(key, { address, reader });
    if (this.#connection !== null && !this.#channel.isCut(region)) reader.attach(this.#connection);
  }

  #readWindowOf(region: RegionId): ReadWindow {
    const { readWindowBytesMax } = this.#context.limits;
    const window =
      this.#readWindows.get(region) ??
      new ReadWindow(() => readWindowBytesMax / Math.max(1, this.#channel.regionCount));
    this.#readWindows.set(region, window);
    return window;
  }

  async #attach(connection: NatsConnection): Promise<void> {
    const domain = await domainOf(connection, this.#context);
    if (this.#closed || connection.isClosed()) return;
    this.#connection = connection;
    this.#channel.attach(connection, domain ?? null);
    this.#publisher.attach(connection);
    for (const { address, reader } of this.#readers.values()) {
      if (!this.#channel.isCut(address.region)) reader.attach(connection);
    }
    if (domain === undefined) await this.#findDomain(connection);
  }

  /** Other regions cannot read this region's stream until they learn its domain. */
  async #findDomain(connection: NatsConnection): Promise<void> {
    const backoff = retryBackoff(this.#context.timing);
    while (this.#connection === connection) {
      await delay(backoff.nextMs(), undefined, { ref: false });
      const domain = await domainOf(connection, this.#context);
      if (domain !== undefined && this.#connection === connection) return this.#channel.setDomain(domain);
    }
  }

  #detach(): void {
    this.#connection = null;
    this.#publisher.detach();
    for (const { reader } of this.#readers.values()) reader.detach();
    this.#channel.detach();
  }

  #nudge(region: RegionId): void {
    for (const reader of this.#readersOf(region)) reader.nudge();
  }

  #readersOf(region: RegionId): LogReader[] {
    return [...this.#readers.values()].filter(({ address }) => address.region === region).map(({ reader }) => reader);
  }

  /** Wraps the listener so that it gets no events after close, and gets up and down events asynchronously. */
  #guarded(events: LinkEvents): LinkEvents {
    // The NATS library swallows exceptions from its callbacks. Rethrow them outside, because a broken invariant must
    // end the process.
    const now = (tell: () => void): void => {
      if (this.#closed) return;
      try {
        tell();
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    };
    const later = (tell: () => void): void => queueMicrotask(() => now(tell));
    return {
      receive: (from, frame) => now(() => events.receive(from, frame)),
      entries: (batch) => now(() => events.entries(batch)),
      published: (partition, origin, last) => now(() => events.published(partition, origin, last)),
      receiving: (region) => now(() => events.receiving?.(region)),
      introduce: (region) => events.introduce(region),
      admit: (caller) => {
        let verdict: LinkVerdict = { code: 'NOT_ADMITTED', detail: 'the link is closed' };
        now(() => (verdict = events.admit(caller)));
        return verdict;
      },
      regionUp: (region) => later(() => events.regionUp(region)),
      regionDown: (region) => later(() => events.regionDown(region)),
    };
  }
}

/** The JetStream domain that this connection's server belongs to or reaches: null if it has none, undefined if the request failed. */
async function domainOf(connection: NatsConnection, context: LinkContext): Promise<string | null | undefined> {
  try {
    const api = new JetStreamApi(connection, { domain: null, timeoutMs: () => requestTimeoutOf(context) });
    const { domain } = await api.call((manager) => manager.getAccountInfo());
    return domain ?? null;
  } catch {
    return undefined;
  }
}
