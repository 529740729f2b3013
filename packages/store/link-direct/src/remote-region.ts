import { silenceAllowanceMs, type Random, type RegionId } from '@skerry/base';
import { isAdmitted, type LinkEvents, type RegionContacts } from '@skerry/replica';
import { closeWithReason, Dialer, problemWith, proofOf, type Dialed, type LiveCertificates } from '@skerry/sockets';
import type { WebSocket } from 'ws';
import { LinkConnection } from './connection.ts';
import type { LinkCounters } from './counters.ts';
import { frameHeaderBytes } from './framing.ts';
import {
  establishedHeader,
  helloHeader,
  introductionHeader,
  introductionText,
  linkPath,
  readHello,
  readIntroduction,
  readRefusal,
  wantedHeader,
  type LinkHello,
  type LinkRefusal,
} from './hello.ts';
import type { DirectLinkLimits } from './limits.ts';

/** A duplicate connection is closed only after this time, when the first exchange on it is over and the other has proven to work. */
const duplicateKeepMs = 3_000;

/** The accepting side cannot estimate the round trip, so it waits this many times `handshakeMs` longer for the first bytes. */
const acceptGraceFactor = 3;

/** A node of the other region that this node has admitted. */
export interface AcceptedNode {
  readonly hello: LinkHello;
  readonly pairing: string;
}

export interface RemoteRegionOptions {
  readonly region: RegionId;
  readonly own: LinkHello;
  readonly limits: DirectLinkLimits;
  readonly random: Random;
  /** The node's certificates, or null for plaintext connections. */
  readonly certificates: LiveCertificates | null;
  readonly counters: LinkCounters;
  /** The number of regions to which this node has no connection. */
  readonly unreachableCount: () => number;
  readonly events: Pick<LinkEvents, 'introduce' | 'admit' | 'receive' | 'receiving'>;
  /** Called when {@link RemoteRegion.up} may have changed. */
  readonly onChange: (region: RemoteRegion) => void;
  /** Writes a message to the log. */
  readonly note: (fields: Readonly<Record<string, unknown>>, text: string) => void;
}

/**
 * One node's connections to one other region. The node dials only while it has none that works, because each idle connection
 * costs pings. All frames go out on one connection as long as that works, since two would not keep their order.
 *
 * A silent connection counts as down, but stays open (I29). Either it resumes and the dial is abandoned, or the dial replaces it.
 */
export class RemoteRegion {
  readonly region: RegionId;
  readonly #options: RemoteRegionOptions;
  readonly #dialer: Dialer;
  #dialled: LinkConnection | null = null;
  /** The inbound connections, by node name. A node has one connection at a time, so a second one replaces the first. */
  readonly #accepted: Map<string, LinkConnection> = new Map();
  /** A node's second connection waits here for its first bytes, because the node may have abandoned it in favor of the first. */
  readonly #successors: Map<string, LinkConnection> = new Map();
  /** It is never a silent connection. */
  #sender: LinkConnection | null = null;
  /** The round trip of the last connection that fell silent or ended. */
  #roundTripMs = 0;
  #duplicateTimer: NodeJS.Timeout | undefined;
  #isEstablished = false;
  #pairing: string | undefined;
  #cut = false;
  #stopped = false;
  /** The last logged reason for each URL, so that repeated dials log it only once. */
  readonly #noted: Map<string, string> = new Map();

  constructor(options: RemoteRegionOptions) {
    this.#options = options;
    this.region = options.region;
    const headers = { [helloHeader]: JSON.stringify(options.own), [wantedHeader]: options.region };
    this.#dialer = new Dialer({
      ...options,
      limitsName: 'linkLimits',
      waitsOnceAccepted: true,
      path: linkPath,
      slowdownMax: options.unreachableCount,
      roundTripMs: () => this.#roundTripMs,
      socketOptions: () => ({
        headers: {
          ...headers,
          [introductionHeader]: introductionText(options.events.introduce(options.region)),
          ...(this.#isEstablished && { [establishedHeader]: 'true' }),
        },
        maxPayload: options.limits.frameBytesMax + frameHeaderBytes,
      }),
      onOpen: (dialed) => this.#opened(dialed),
      // A refusal can tell this region that it was removed, or show the life that `region add` waits for.
      onRefusal: (url, response) => {
        if (readIntroduction(response.headers) !== null) this.#judge(url, response);
      },
      onFailure: ({ url, reason, refusal }) =>
        this.#refused(
          url,
          refusal ? readRefusal(refusal.headers, refusal.statusCode ?? 0) : { code: 'UNREACHABLE', detail: reason },
        ),
    });
  }

  get up(): boolean {
    return this.#sender !== null;
  }

  /** True if the region's latest refusal said that this region was removed from the cluster. */
  get reportsRemoval(): boolean {
    return [...this.#noted.values()].includes('REGION_REMOVED');
  }

  get isCut(): boolean {
    return this.#cut;
  }

  get connections(): LinkConnection[] {
    return [
      ...(this.#dialled === null ? [] : [this.#dialled]),
      ...this.#accepted.values(),
      ...this.#successors.values(),
    ];
  }

  /** The node that frames are sent to, as `region/node`, or null if there is no connection. */
  get via(): string | null {
    return this.#sender === null ? null : `${this.#sender.hello.region}/${this.#sender.hello.node}`;
  }

  setContacts({ urls, isEstablished, admits }: RegionContacts): void {
    this.#isEstablished = isEstablished === true;
    this.#dialer.setAddresses(urls);
    const { url } = this.#dialled ?? {};
    if (typeof url === 'string' && !urls.includes(url))
      this.#dialled?.close('MOVED', 'the address is no longer listed for the region');
    if (admits?.pairing !== this.#pairing) {
      // The refusals so far were about other lives.
      this.#dialer.pause();
      this.#dialer.reset();
    }
    this.#pairing = admits?.pairing;
    for (const connection of this.connections)
      if (!isAdmitted(connection.pairing, admits)) connection.close('NOT_ADMITTED', 'the admitted lives have changed');
    this.#resume();
  }

  send(frame: Uint8Array): void {
    const { counters } = this.#options;
    if (this.#sender?.isOpen === false) this.#sender = this.#openConnection() ?? this.#sender;
    if (this.#cut) counters.droppedCut++;
    else if (this.#sender === null) counters.droppedUnreachable++;
    else if (frame.length > this.#sender.frameBytesMax) counters.droppedOversized++;
    else if (!this.#sender.send(frame)) counters.droppedUnsent++;
  }

  /** Returns the reason why this node of the remote region may not connect, or null if it may. */
  refusal(node: string): LinkRefusal | null {
    const { acceptedMax } = this.#options.limits;
    if (this.#accepted.size < acceptedMax || this.#accepted.has(node)) return null;
    return {
      code: 'OVERLOADED',
      detail: `${acceptedMax} nodes of ${this.region} are already connected (linkLimits.acceptedMax)`,
    };
  }

  accept(socket: WebSocket, node: AcceptedNode): void {
    const { hello } = node;
    const graceMs = acceptGraceFactor * this.#options.limits.handshakeMs;
    const connection = this.#connect(socket, node, { url: null, graceMs });
    replace(this.#accepted.has(hello.node) ? this.#successors : this.#accepted, connection);
    this.#dialer.connected();
    this.#connected(connection);
  }

  cut(): void {
    this.#cut = true;
    this.#dialer.abort();
    for (const connection of this.connections) connection.terminate('disconnected by fault injection');
  }

  heal(): void {
    if (!this.#cut) return;
    this.#cut = false;
    this.#dialer.reset();
    this.#resume();
  }

  /** Resolves when all connections are closed. */
  async close(code: string, detail: string): Promise<void> {
    this.#stopped = true;
    this.#dialer.abort();
    const { connections } = this;
    for (const connection of connections) connection.close(code, detail);
    await Promise.all(connections.map(({ closed }) => closed));
  }

  /** Closes all connections without telling the other side why. */
  terminate(): void {
    this.#stopped = true;
    this.#dialer.abort();
    for (const connection of this.connections) connection.terminate('closed by this node');
  }

  #connect(socket: WebSocket, node: AcceptedNode, origin: { url: string | null; graceMs: number }): LinkConnection {
    const { limits, counters, events } = this.#options;
    return new LinkConnection(socket, {
      ...node,
      ...origin,
      limits,
      counters,
      onFrame: (frame) => events.receive(this.region, frame),
      onReceiving: () => events.receiving?.(this.region),
      onAlive: (connection, before) => this.#alive(connection, before),
      onSilent: (connection, reason) => this.#silent(connection, reason),
      onEnd: (connection, reason) => this.#ended(connection, reason),
    });
  }

  /** Checks that the node that responded at `url` belongs to this region, and to its admitted life. */
  #judge(url: string, { headers, socket }: Dialed['response']): AcceptedNode | LinkRefusal {
    const hello = readHello(headers, this.#options.own);
    if ('code' in hello) return hello;
    const problem = this.#options.certificates === null ? null : problemWith(proofOf(socket), hello);
    if (problem !== null) return { code: 'WRONG_CERTIFICATE', detail: problem };
    if (hello.region !== this.region)
      return { code: 'WRONG_REGION', detail: `the address belongs to region ${hello.region}` };
    const introduction = readIntroduction(headers);
    const verdict = this.#options.events.admit({ region: this.region, introduction, address: url, remembersUs: false });
    if (!('code' in verdict)) return { hello, pairing: verdict.pairing };
    if (verdict.code === 'PROTOCOL_VERSION') return verdict;
    return { code: 'NOT_ADMITTED', detail: `this node refuses the region at that address with ${verdict.code}` };
  }

  #opened({ socket, url, response, elapsedMs }: Dialed): boolean {
    const node = this.#judge(url, response);
    if ('code' in node) {
      this.#refused(url, node);
      if (node.code === 'PROTOCOL_VERSION') closeWithReason(socket, node.code, node.detail);
      else socket.terminate();
      return false;
    }
    const before = this.#dialled;
    this.#dialled = this.#connect(socket, node, { url, graceMs: silenceAllowanceMs(elapsedMs / 2) });
    this.#connected(this.#dialled);
    before?.terminate('it was silent, and a new connection has replaced it');
    return true;
  }

  #connected(connection: LinkConnection): void {
    if (connection.wasEstablished) this.#noteEstablished(connection);
    this.#sender ??= connection;
    this.#options.onChange(this);
    this.#checkDuplicate();
  }

  /** An accepted connection is logged only at its first bytes, because the other side may have abandoned its attempt. */
  #noteEstablished(connection: LinkConnection): void {
    this.#noted.clear();
    if (!this.connections.some((other) => other !== connection && other.wasEstablished && !other.isSilent))
      this.#options.note(this.#logFields(connection), 'connected to a region');
  }

  #logFields({ hello, url }: LinkConnection): Record<string, unknown> {
    return { region: this.region, remoteNode: hello.node, url };
  }

  #alive(connection: LinkConnection, before: 'new' | 'silent'): void {
    const { node } = connection.hello;
    if (this.#successors.get(node) === connection) {
      this.#successors.delete(node);
      replace(this.#accepted, connection);
    }
    if (before === 'new') {
      if (connection.url === null) this.#noteEstablished(connection);
      return;
    }
    this.#options.note(this.#logFields(connection), 'a silent connection to a region has resumed');
    this.#dialer.connected();
    this.#dialer.abort();
    if (this.#sender?.wasEstablished !== true) this.#sender = connection;
    this.#options.onChange(this);
    this.#checkDuplicate();
  }

  #silent(connection: LinkConnection, reason: string): void {
    this.#options.note({ ...this.#logFields(connection), reason }, 'a connection to a region is silent');
    this.#stopSending(connection);
    this.#resume();
  }

  #stopSending(connection: LinkConnection): void {
    this.#roundTripMs = connection.roundTripMs;
    if (this.#sender === connection)
      this.#sender = this.#openConnection() ?? this.connections.find(({ isSilent }) => !isSilent) ?? null;
    this.#options.onChange(this);
  }

  /** If two nodes have dialed each other at the same time, the node whose region name sorts last closes its outbound connection. */
  #checkDuplicate(): void {
    const { own } = this.#options;
    if (own.region < this.region || this.#dialled === null || !this.#accepted.has(this.#dialled.hello.node)) return;
    clearTimeout(this.#duplicateTimer);
    this.#duplicateTimer = setTimeout(() => this.#retireDuplicate(), duplicateKeepMs).unref();
  }

  #retireDuplicate(): void {
    const dialled = this.#dialled;
    const accepted = dialled === null ? undefined : this.#accepted.get(dialled.hello.node);
    if (dialled === null || accepted?.isOpen !== true || accepted.isSilent) return;
    // Wait until this connection's backlog is sent, because frames on the other connection would overtake it.
    if (dialled.unsentBytes > 0) this.#duplicateTimer?.refresh();
    else dialled.retire();
  }

  #openConnection(): LinkConnection | undefined {
    return this.connections.find(({ isOpen, isSilent }) => isOpen && !isSilent);
  }

  #ended(connection: LinkConnection, reason: string): void {
    if (this.#dialled === connection) this.#dialled = null;
    const { node } = connection.hello;
    const successor = this.#successors.get(node);
    if (successor === connection) this.#successors.delete(node);
    else if (this.#accepted.get(node) === connection) {
      this.#successors.delete(node);
      if (successor === undefined) this.#accepted.delete(node);
      else this.#accepted.set(node, successor);
    }
    this.#stopSending(connection);
    if (this.#stopped || (connection.isRetired && this.up)) return;
    // If the other side's abandoned attempts reset this side's timeouts, and vice versa, neither would grow long enough.
    if (!connection.wasEstablished) return this.#needsDial ? this.#dialer.resumeWithoutReset() : undefined;
    this.#options.counters.connectionsLost++;
    this.#options.note({ ...this.#logFields(connection), reason }, 'lost a connection to a region');
    this.#resume();
  }

  get #needsDial(): boolean {
    return !this.up && !this.#cut && !this.#stopped;
  }

  #resume(): void {
    if (this.#needsDial) this.#dialer.resume();
  }

  #refused(url: string, { code, detail }: LinkRefusal): void {
    if (this.#noted.get(url) === code) return;
    this.#noted.set(url, code);
    this.#options.note({ region: this.region, url, code, detail }, 'cannot connect to a region');
  }
}

function replace(connections: Map<string, LinkConnection>, connection: LinkConnection): void {
  const before = connections.get(connection.hello.node);
  connections.set(connection.hello.node, connection);
  before?.close('REPLACED', 'replaced by a newer connection');
}
