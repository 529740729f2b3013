import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { NodeId, Random, RegionId } from '@skerry/base';
import type { LinkEvents, RegionContacts, RegionLink } from '@skerry/replica';
import { problemWith, proofOf, type LiveCertificates } from '@skerry/sockets';
import { WebSocketServer } from 'ws';
import { metricsOf, newCounters, type LinkCounters } from './counters.ts';
import { frameHeaderBytes } from './framing.ts';
import {
  establishedHeader,
  helloHeader,
  introductionHeader,
  introductionText,
  linkProtocolVersion,
  readHello,
  readIntroduction,
  refusalHeader,
  wantedHeader,
  type LinkHello,
  type LinkRefusal,
} from './hello.ts';
import { directLinkLimits, type DirectLinkLimits } from './limits.ts';
import { RemoteRegion, type AcceptedNode } from './remote-region.ts';

export interface DirectLinkOptions {
  readonly cluster: string;
  readonly region: RegionId;
  readonly node: NodeId;
  readonly partitionCount: number;
  readonly limits?: Partial<DirectLinkLimits>;
  /** The certificates with which nodes authenticate each other. By default, nodes are not authenticated. */
  readonly certificates?: LiveCertificates | null;
  readonly random: Random;
  readonly events: LinkEvents;
  /** Receives messages for the operator's log. */
  readonly note?: (fields: Readonly<Record<string, unknown>>, text: string) => void;
}

/** The limit on distinct rejections that are logged, so that a caller cannot flood the log by inventing names. */
const strangersToldMax = 100;

/**
 * Implements `RegionLink` over WebSockets. Each node accepts connections from any region that it knows, and dials the peer
 * port of one node in every region to which it has none. The link keeps no log, so the node pulls any entries that were lost.
 */
export class DirectLink implements RegionLink {
  readonly log: null = null;
  readonly #options: DirectLinkOptions;
  readonly #own: LinkHello;
  readonly #limits: DirectLinkLimits;
  readonly #counters: LinkCounters = newCounters();
  readonly #refusals: Map<string, number> = new Map();
  readonly #regions: Map<RegionId, RemoteRegion> = new Map();
  /** The header lines that describe this node, for each request that is being accepted. */
  readonly #responseLines: WeakMap<IncomingMessage, readonly string[]> = new WeakMap();
  /**
   * The regions that fault injection has disconnected. A cut persists even if the region is removed and added again.
   */
  readonly #cut: Set<RegionId> = new Set();
  /** The regions that were last reported as up. An event is emitted when the actual state differs from this. */
  readonly #toldUp: Set<RegionId> = new Set();
  #tellScheduled = false;
  /** The authentication failures that have already been logged. */
  readonly #strangers: Set<string> = new Set();
  readonly #server: WebSocketServer;
  /** Why this node links with no region at present, if its own state is the reason. */
  #unavailable: string | undefined;
  #closed: Promise<void> | null = null;

  constructor(options: DirectLinkOptions) {
    this.#options = options;
    const { cluster, region, node, partitionCount } = options;
    this.#limits = directLinkLimits(options.limits);
    const { frameBytesMax } = this.#limits;
    this.#own = { linkProtocolVersion, cluster, region, node, partitionCount, frameBytesMax };
    this.#server = new WebSocketServer({
      noServer: true,
      maxPayload: frameBytesMax + frameHeaderBytes,
      perMessageDeflate: false,
      autoPong: false,
      clientTracking: false,
    });
    this.#server.on('headers', (headers, request) => headers.push(...(this.#responseLines.get(request) ?? [])));
  }

  send(region: RegionId, frame: Uint8Array): void {
    const remote = this.#regions.get(region);
    if (remote === undefined || this.#closed !== null) this.#counters.droppedUnreachable++;
    else remote.send(frame);
  }

  setRegions(regions: readonly RegionContacts[], unavailable?: string): void {
    if (this.#closed !== null) return;
    this.#unavailable = unavailable;
    const named = new Map(regions.map((contacts) => [contacts.region, contacts]));
    named.delete(this.#options.region);
    for (const [region, remote] of this.#regions) {
      if (named.has(region)) continue;
      this.#regions.delete(region);
      if (unavailable === undefined) void remote.close('UNKNOWN_REGION', `region ${region} is no longer known`);
      else void remote.close('UNAVAILABLE', unavailable);
      this.#tellSoon();
    }
    for (const [region, contacts] of named) this.#remote(region).setContacts(contacts);
  }

  /** Handles a WebSocket upgrade request that the peer listener received for {@link linkPath}. */
  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    socket.on('error', () => socket.destroy());
    const hello = this.#identify(request);
    if ('code' in hello) return this.#refuse(socket, hello);
    const { region } = hello;
    const { events } = this.#options;
    const verdict = events.admit({
      region,
      introduction: readIntroduction(request.headers),
      address: '',
      remembersUs: request.headers[establishedHeader] !== undefined,
    });
    const lines = [
      `${helloHeader}: ${JSON.stringify(this.#own)}`,
      `${introductionHeader}: ${introductionText(events.introduce(region))}`,
    ];
    if ('code' in verdict) return this.#refuse(socket, verdict, lines);
    const remote = this.#regions.get(region);
    if (remote === undefined && this.#unavailable !== undefined)
      return this.#refuse(socket, { code: 'UNAVAILABLE', detail: this.#unavailable });
    if (remote === undefined)
      return this.#refuse(socket, {
        code: 'UNKNOWN_REGION',
        detail: `${this.#own.node} does not link with region ${region} now`,
      });
    const overload = remote.refusal(hello.node);
    if (overload !== null) return this.#refuse(socket, overload);
    this.#responseLines.set(request, lines);
    const node: AcceptedNode = { hello, pairing: verdict.pairing };
    this.#server.handleUpgrade(request, socket, head, (webSocket) => remote.accept(webSocket, node));
  }

  /** With `ownLines`, the caller can judge this node in turn, and learns why it is refused. */
  #refuse(socket: Duplex, { code, detail }: LinkRefusal, ownLines: readonly string[] = []): void {
    this.#countRefusal(code);
    if (code === 'WRONG_CERTIFICATE') this.#tellStranger(detail);
    const lines = [
      'HTTP/1.1 403 Forbidden',
      `${refusalHeader}: ${code}: ${detail}`,
      ...ownLines,
      'content-length: 0',
      'connection: close',
    ];
    socket.end(`${lines.join('\r\n')}\r\n\r\n`, () => socket.destroy());
  }

  /** Closes the connections to a region with a reason that its nodes log, and counts a refusal. Both sides then dial again. */
  disconnect(region: RegionId, { code, detail }: LinkRefusal): void {
    this.#countRefusal(code);
    for (const connection of this.#regions.get(region)?.connections ?? []) connection.close(code, detail);
  }

  cut(region: RegionId): void {
    this.#cut.add(region);
    this.#regions.get(region)?.cut();
  }

  heal(region: RegionId): void {
    this.#cut.delete(region);
    this.#regions.get(region)?.heal();
  }

  metrics(): Readonly<Record<string, number>> {
    const connections = [...this.#regions.values()].flatMap((remote) => remote.connections);
    return {
      ...metricsOf(this.#counters),
      link_connections: connections.filter(({ isSilent }) => !isSilent).length,
      link_unsent_bytes: connections.reduce((sum, { unsentBytes }) => sum + unsentBytes, 0),
    };
  }

  /** Returns the number of connections that this node has rejected, by code. */
  refusals(): ReadonlyMap<string, number> {
    return this.#refusals;
  }

  /** Returns the node that receives the frames for each other region, as `region/node`, or null if there is none. */
  routes(): { readonly region: RegionId; readonly via: string | null }[] {
    return [...this.#regions.values()].map(({ region, via }) => ({ region, via }));
  }

  /** The regions that refuse this one because it was removed from the cluster. */
  removedBy(): RegionId[] {
    return [...this.#regions.values()].filter(({ reportsRemoval }) => reportsRemoval).map(({ region }) => region);
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  /** Drops all connections without a close handshake, as a crash would. */
  terminate(): void {
    this.#closed ??= Promise.resolve();
    for (const remote of this.#regions.values()) remote.terminate();
  }

  async #close(): Promise<void> {
    await Promise.all(
      [...this.#regions.values()].map((remote) => remote.close('STOPPING', 'the node is shutting down')),
    );
  }

  #remote(region: RegionId): RemoteRegion {
    const existing = this.#regions.get(region);
    if (existing !== undefined) return existing;
    const { random, events, certificates = null, note = () => {} } = this.#options;
    const remote = new RemoteRegion({
      region,
      own: this.#own,
      limits: this.#limits,
      random,
      certificates,
      counters: this.#counters,
      unreachableCount: () => this.#regions.size - this.#toldUp.size,
      events,
      onChange: () => this.#tellSoon(),
      note,
    });
    if (this.#cut.has(region)) remote.cut();
    this.#regions.set(region, remote);
    return remote;
  }

  #countRefusal(code: LinkRefusal['code']): void {
    this.#refusals.set(code, (this.#refusals.get(code) ?? 0) + 1);
  }

  /** Logs each authentication failure only once, because a rejected node keeps retrying. */
  #tellStranger(detail: string): void {
    if (this.#strangers.has(detail) || this.#strangers.size >= strangersToldMax) return;
    this.#strangers.add(detail);
    this.#options.note?.({ detail }, 'rejected a connection from another region');
  }

  #identify({ headers, socket }: IncomingMessage): LinkHello | LinkRefusal {
    const own = this.#own;
    if (this.#closed !== null) return { code: 'STOPPING', detail: 'the node is shutting down' };
    const hello = readHello(headers, own);
    if ('code' in hello) return hello;
    const stranger = (this.#options.certificates ?? null) === null ? null : problemWith(proofOf(socket), hello);
    if (stranger !== null) return { code: 'WRONG_CERTIFICATE', detail: stranger };
    const wanted = headers[wantedHeader];
    if (wanted !== own.region || hello.region === own.region)
      return { code: 'WRONG_REGION', detail: `the address belongs to region ${own.region}` };
    return this.#cut.has(hello.region) ? { code: 'CUT', detail: 'disconnected by fault injection' } : hello;
  }

  /**
   * Reports up and down events in a microtask. Listeners are thus never called re-entrantly, and a connection that is
   * replaced immediately causes no event.
   */
  #tellSoon(): void {
    if (this.#tellScheduled) return;
    this.#tellScheduled = true;
    queueMicrotask(() => {
      this.#tellScheduled = false;
      this.#tell();
    });
  }

  #tell(): void {
    const { events } = this.#options;
    for (const region of [...this.#toldUp]) {
      if (this.#closed !== null || this.#regions.get(region)?.up === true) continue;
      this.#toldUp.delete(region);
      events.regionDown(region);
    }
    for (const { region, up } of this.#regions.values()) {
      if (this.#closed !== null || !up || this.#toldUp.has(region)) continue;
      this.#toldUp.add(region);
      events.regionUp(region);
    }
  }
}
