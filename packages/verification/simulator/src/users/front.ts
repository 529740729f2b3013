import type { RegionId } from '@skerry/base';
import {
  encodeFrame,
  protocolVersion,
  type FeaturesMessage,
  type SeenMessage,
  type ServerMessage,
} from '@skerry/protocol';
import type { Answer, Effects } from '@skerry/replica';
import { defaultLimits } from '@skerry/replica';
import {
  ClientConnection,
  defaultClientLimits,
  MembersView,
  OpenRequests,
  AppliedPositionsTracker,
  type ClientLimits,
  type ConnectionHost,
} from '@skerry/node';
import type { EventQueue } from '../event-queue.ts';
import type { Machine } from '../machine.ts';
import type { Plan } from '../plan.ts';
import type { ServedSocket } from './served-socket.ts';

/** The request handles of real clients start here, above the handles that `World` assigns. */
const firstHandle = 2 ** 40;
/** How often the production server checks its connections. */
const checkMs = 250;

export interface FrontOptions {
  readonly machine: Machine;
  readonly region: RegionId;
  readonly plan: Plan;
  readonly queue: EventQueue;
}

/** The client port of one process: the production server's connections, in front of the simulated replica. */
export class Front implements ConnectionHost {
  readonly cluster: string = 'sim';
  readonly limits: ClientLimits = defaultClientLimits;
  readonly requests: OpenRequests;
  readonly backlog: ConnectionHost['backlog'] = new Set();
  readonly #options: FrontOptions;
  readonly #life: number;
  readonly #members: MembersView;
  readonly #seen: AppliedPositionsTracker = new AppliedPositionsTracker();
  readonly #connections: Map<ClientConnection, ServedSocket> = new Map();
  #touched: Set<ClientConnection> = new Set();

  constructor(options: FrontOptions) {
    this.#options = options;
    const { machine, region, plan } = options;
    this.#life = machine.life;
    this.#members = new MembersView(region, plan.partitionCount);
    // These callbacks are only called while the machine is already handling an input.
    this.requests = new OpenRequests(
      {
        request: (handle, request) => machine.replica?.request(firstHandle + handle, request, machine.now),
        cancel: (handle) => machine.replica?.cancel(firstHandle + handle),
        watchReady: (handle) => machine.replica?.watchReady(firstHandle + handle, machine.now),
        msSinceOtherWriter: (partition) => machine.replica?.msSinceOtherWriter(partition) ?? Infinity,
      },
      {
        partitionCount: plan.partitionCount,
        nowMs: () => this.nowMs(),
        schedule: (delayMs, run) => this.schedule(delayMs, run),
      },
    );
  }

  /** Accepts a connection. `heardBytes` returns the number of bytes received from the client so far. */
  accept(socket: ServedSocket, heardBytes: () => number): void {
    this.#connections.set(new ClientConnection(socket, this, heardBytes), socket);
    if (this.#connections.size === 1) this.schedule(checkMs, () => this.#check());
  }

  /** Delivers a response. Returns false if it belongs to a simulated client instead of one of these connections. */
  answered({ handle, answer }: { readonly handle: number; readonly answer: Answer }): boolean {
    if (handle < firstHandle) return false;
    const seen = this.#options.machine.replica?.seen();
    if (seen !== undefined) this.#seen.set(seen);
    this.requests.deliver([{ handle: handle - firstHandle, answer }]);
    return true;
  }

  learned({ directory, regions }: Pick<Effects, 'directory' | 'regions'>): void {
    const status = this.#options.machine.replica?.status();
    if (directory !== null && status !== undefined) this.#members.set(directory, status);
    if (regions !== null) this.#members.setRegions(regions);
    const frame = encodeFrame([this.#members.message]);
    for (const connection of this.#connections.keys()) {
      connection.sendFrame(frame);
      connection.updateFeatures();
    }
  }

  features(): FeaturesMessage {
    return this.#members.features;
  }

  /** Drops all connections when the process exits. With `reset`, its kernel notifies the clients. */
  ends(reset: boolean): void {
    for (const socket of this.#connections.values()) socket.die(reset);
    this.#connections.clear();
  }

  wallMs(): number {
    return this.#options.machine.clock.wallMs;
  }

  nowMs(): number {
    return this.#options.queue.nowMs;
  }

  schedule(delayMs: number, run: () => void): void {
    const { machine, queue } = this.#options;
    queue.after(delayMs, () => machine.input(this.#life, run));
  }

  /** Returns the current time. A turn takes no virtual time, however much a client sends. */
  turn(): number {
    return this.nowMs();
  }

  nextTurn(run: () => void): void {
    this.schedule(0, run);
  }

  /** A simulation has too few clients to fill the production server's setup queue. */
  paceSetup(step: () => void): void {
    step();
  }

  welcome(): ServerMessage {
    const { machine, region, plan } = this.#options;
    const { members, leaders, regions } = this.#members.message;
    const replicaLimits = { ...defaultLimits, ...plan.limits };
    return {
      kind: 'welcome',
      protocolVersion,
      cluster: this.cluster,
      region,
      node: machine.name,
      partitionCount: plan.partitionCount,
      nowMs: machine.replica?.clusterNowMs(machine.now) ?? 0,
      limits: { ...replicaLimits, ...this.limits },
      members,
      leaders,
      regions,
    };
  }

  seenVersion(): number {
    return this.#seen.version;
  }

  seenSince(version: number): SeenMessage {
    return this.#seen.since(version);
  }

  scheduleFlush(connection: ClientConnection): void {
    const { machine, queue } = this.#options;
    if (this.#touched.size === 0)
      queue.after(0, () => {
        if (machine.paused) machine.input(this.#life, () => this.#endTurn());
        else if (machine.isUp && machine.life === this.#life) this.#endTurn();
      });
    this.#touched.add(connection);
  }

  countRequest(): void {}

  countError(): void {}

  countGoodbye(): void {}

  onEnded(connection: ClientConnection): void {
    this.#connections.delete(connection);
  }

  #check(): void {
    for (const connection of this.#connections.keys()) connection.check(this.nowMs());
    if (this.#connections.size > 0) this.schedule(checkMs, () => this.#check());
  }

  #endTurn(): void {
    const touched = this.#touched;
    this.#touched = new Set();
    for (const connection of touched) connection.flush();
  }
}
