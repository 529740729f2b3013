import { assertPresent } from '@skerry/base';
import type { Socket, SocketListener } from '@skerry/client';
import { rejectWithGoodbye, type ClientGateway, type ConnectingClient } from '@skerry/node';
import type { Machine } from '../machines/machine.ts';
import type { Road } from './road.ts';
import { ServedSocket } from './served-socket.ts';
import { Stream } from './stream.ts';
import type { UserProcess } from './user-process.ts';
import type { Environment } from '../environment.ts';
import { urlsOf } from '../machines/settings.ts';

/** The two directions of the network path between a client and a region. */
export interface Roads {
  readonly to: Road;
  readonly from: Road;
}

/** A client's connection, from its dial on. */
export interface Connection {
  readonly process: UserProcess;
  readonly machine: Machine;
  readonly to: Stream;
  readonly from: Stream;
  /** True from the node's acceptance until the client learns of the end. */
  isAccepted: boolean;
}

export interface ConnectionWatcher {
  onDial(connection: Connection): void;
  /** Called when either end closes the connection. The exit of the node counts as closing it. */
  onClose(connection: Connection, by: 'client' | 'node', detail?: string): void;
}

/** If two connections to one region both last this long, the client is using both. */
const besidesMs = 1_000;
/** The approximate sizes of a handshake and of a frame header. */
const handshakeBytes = 200;
const headBytes = 60;
/** The client's Node.js socket sends a ping after this many bytes. The pongs show the progress of a large frame. */
const pingEveryBytes = 32 * 1_024;
const pongBytes = 6;
/** The kernel repeats a dial that gets no response, so it reaches a machine whose power has returned. */
const synRetryMs = 1_000;
/** The client's Node.js socket sends TCP keepalive probes at this interval, until the node has responded to its dial. */
const dialProbeMs = 1_000;

/** The client ports of all simulated machines, which real clients dial by address. */
export class ClientListeners {
  watcher: ConnectionWatcher | null = null;
  readonly #shared: Environment;
  readonly #sockets: Map<Machine, Set<ServedSocket>> = new Map();
  /** The dials that a machine's kernel has accepted and its node has not served yet, each as the function that drops it. */
  readonly #backlogs: Map<Machine, Set<() => void>> = new Map();
  /** The machines that have lost power. Connections to them get no reset, so they time out. */
  readonly #dark: Set<Machine> = new Set();
  readonly #machines: ReadonlyMap<string, Machine>;
  /** Since when each process has had a connection to a machine. */
  readonly #open: Map<UserProcess, Map<Machine, number>> = new Map();
  readonly #roads: Set<Road> = new Set();

  constructor(shared: Environment, machines: readonly Machine[]) {
    this.#shared = shared;
    this.#machines = new Map(machines.map((machine) => [hostOf(urlsOf(machine.name).clientUrl), machine]));
  }

  /** True if nothing is in flight between any client and any node. */
  get isIdle(): boolean {
    return [...this.#roads].every(({ isIdle }) => isIdle);
  }

  started(machine: Machine): void {
    this.#dark.delete(machine);
    this.#sockets.set(machine, new Set());
    this.#backlogs.set(machine, new Set());
  }

  /** Drops the connections of a process that has exited. With `reset`, its kernel notifies the clients. */
  crashed(machine: Machine, reset: boolean): void {
    if (!reset) this.#dark.add(machine);
    for (const socket of this.#sockets.get(machine) ?? []) socket.die(reset);
    this.#sockets.delete(machine);
    for (const drop of this.#backlogs.get(machine) ?? []) drop();
    this.#backlogs.delete(machine);
  }

  /**
   * Detects direct connections to leaders. Only lasting connections count, because a client that switches nodes briefly
   * has two.
   */
  #lookForShortcuts(machine: Machine, open: ReadonlyMap<Machine, number>): void {
    const { queue, sometimes } = this.#shared;
    const since = queue.nowMs - besidesMs;
    const lasting = [...open].filter(([other, sinceMs]) => sinceMs < since && other.region === machine.region);
    if (lasting.length > 1) sometimes.saw('client connected directly to a leader');
  }

  #track(machine: Machine, socket: ServedSocket): void {
    const sockets = this.#sockets.get(machine);
    sockets?.add(socket);
    socket.on('close', () => sockets?.delete(socket));
  }

  /** Opens a connection from the process of a client. */
  dial(
    url: string,
    {
      process,
      listener,
      roads,
      accessToken,
    }: {
      process: UserProcess;
      listener: SocketListener;
      roads: (machine: Machine) => Roads;
      accessToken?: string | undefined;
    },
  ): Socket {
    const machine = assertPresent(this.#machines.get(hostOf(url)), 'a node', { url });
    const { queue } = this.#shared;
    const way = roads(machine);
    this.#roads.add(way.to).add(way.from);
    const to = new Stream(queue, way.to);
    const from = new Stream(queue, way.from);
    const pieces: Uint8Array[] = [];
    let served: ServedSocket | null = null;
    let isOver = false;
    /** A node that is charged for CPU time can accept a connection after its client has closed it. */
    let isAbandoned = false;
    const connection: Connection = { process, machine, to, from, isAccepted: false };
    this.watcher?.onDial(connection);
    const open = this.#open.get(process) ?? new Map<Machine, number>();
    this.#open.set(process, open);
    const end = (detail: string): void => {
      if (isOver) return;
      isOver = true;
      open.delete(machine);
      connection.isAccepted = false;
      listener.onClose(detail);
    };
    const tell = (bytes: number, run: () => void, onTaken?: () => void): void => {
      from.send(
        bytes,
        () =>
          process.receive(() => {
            if (!isOver) run();
          }),
        onTaken,
      );
    };
    const refuse = (detail: string): void => {
      if (!this.#dark.has(machine)) tell(headBytes, () => end(detail));
    };
    const retry = (): void => {
      if (!isOver) to.send(handshakeBytes, arrive);
    };
    /** A kernel resets its backlog when the process exits. After a power cut, the first probe that it receives does that. */
    const drop = (): void => {
      if (isOver) return;
      if (this.#dark.has(machine)) queue.after(dialProbeMs, () => to.send(headBytes, drop));
      else refuse('the connection was reset');
    };
    const arrive = (): void => {
      if (this.#dark.has(machine)) return queue.after(synRetryMs, retry);
      if (!machine.isUp) return refuse('the node is stopped');
      const accept = (gateway: ClientGateway, client: ConnectingClient): void => {
        this.#backlogs.get(machine)?.delete(drop);
        if (isAbandoned) return;
        const refusal = gateway.refusalOf(client);
        if (refusal?.kind === 'upgrade') return refuse(refusal.code);
        connection.isAccepted = refusal === null;
        served = new ServedSocket({
          bufferedBytes: () => from.bufferedBytes,
          send: (piece, fin, onTaken) => {
            const { life } = machine;
            const come = (): void => {
              pieces.push(piece);
              if (fin) listener.onFrame(joined(pieces.splice(0)));
            };
            tell(piece.length + headBytes, come, () => machine.receive(life, onTaken));
          },
          ping: () =>
            tell(headBytes, () => to.send(headBytes, () => machine.receive(machine.life, () => served?.ponged()))),
          close: (detail) => {
            this.watcher?.onClose(connection, 'node', detail);
            tell(headBytes, () => end(detail));
          },
        });
        tell(handshakeBytes, listener.onOpen);
        if (refusal !== null) return rejectWithGoodbye(served, refusal);
        this.#track(machine, served);
        gateway.accept(served, () => to.heardBytes, client);
        open.set(machine, queue.nowMs);
      };
      this.#backlogs.get(machine)?.add(drop);
      authenticate(machine, accessToken ?? null, accept);
    };
    to.send(handshakeBytes, arrive);
    return {
      send: (frame) => {
        const bytes = frame.slice();
        this.#lookForShortcuts(machine, open);
        to.send(bytes.length + headBytes, () => {
          if (served?.isOpen !== true) return refuse('the connection was reset');
          machine.receive(machine.life, () => served?.receive(bytes), 'request');
        });
      },
      bufferedBytes: () => to.unheardBytes,
      // A refused dial delivers no bytes, so it is no sign of life.
      heardBytes: () =>
        served === null ? 0 : from.heardBytes + pongBytes * Math.floor(to.heardBytes / pingEveryBytes),
      close: () => {
        if (isOver) return;
        this.watcher?.onClose(connection, 'client');
        process.endOfTurn(() => end('closed'));
        const leave = (): void => {
          isAbandoned = machine.cpu !== null;
          served?.left();
        };
        to.send(headBytes, () => machine.receive(machine.life, leave));
      },
    };
  }
}

function hostOf(url: string): string {
  return new URL(url).hostname;
}

/** Takes the steps of a server from a new TCP connection to the decision about it. */
function authenticate(
  machine: Machine,
  token: string | null,
  accept: (gateway: ClientGateway, client: ConnectingClient) => void,
): void {
  const { life, node } = machine;
  const { gateway } = assertPresent(node, 'the machine is down');
  const verify = (): void => {
    const caller = gateway.callerOf(token);
    const decide = (): void => accept(gateway, { caller, knowsRemoval: true });
    const verification = caller.authenticate?.();
    if (verification == null) decide();
    else void verification.then(() => machine.receive(life, decide));
  };
  machine.receive(life, () => gateway.paceSetup(verify), 'connection');
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  const [first] = pieces;
  if (pieces.length === 1 && first !== undefined) return first;
  const whole = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}
