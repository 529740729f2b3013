import { assertPresent, replicaId, randomChance, type NodeId, type SeededRandom } from '@skerry/base';
import { decodePeerFrame, encodePeerFrame, handshakeFeatures, type PeerMessage } from '@skerry/replica';
import type { Machine } from '../machines/machine.ts';
import { draw, type Range } from '../time/range.ts';
import type { Environment } from '../environment.ts';

/** One direction between two nodes. */
interface Direction {
  readonly from: NodeId;
  readonly to: NodeId;
  cut: boolean;
  /** Frames that wait for the end of a cut; they are lost when the connection is reset. */
  stalled: Uint8Array[];
  lastArrivalMs: number;
}

/** Two nodes and the one connection between them. */
interface Pair {
  readonly nodes: readonly [NodeId, NodeId];
  /** The ID of the current connection, or null if there is none. */
  connection: number | null;
  dialling: boolean;
}

export interface MessageFaults {
  lossy: boolean;
  duplicates: boolean;
  reordering: boolean;
}

export interface NetworkShape {
  /** How long a frame takes. */
  readonly delayMs: Range;
  /** The chance that one message is lost, repeated or late while that fault is on. */
  readonly messageFaultChance: number;
}

interface NetworkOptions extends Environment {
  readonly random: SeededRandom;
  readonly shape: NetworkShape;
  readonly machines: ReadonlyMap<NodeId, Machine>;
}

/**
 * Simulates TCP connections within a region. They deliver in order, notice a partition only after a delay, and lose all
 * frames in flight on a reset. While the message faults are active, single messages are also dropped (as by an
 * overloaded link), duplicated or delayed.
 */
export class Network {
  readonly faults: MessageFaults = { lossy: false, duplicates: false, reordering: false };
  /** How long a frame takes. */
  delayMs: Range;
  /** The partition whose Raft messages are all lost, so that only it has no quorum. */
  silencedPartition: number | null = null;
  readonly #options: NetworkOptions;
  readonly #directions: Map<string, Direction> = new Map();
  readonly #pairs: Map<string, Pair> = new Map();
  /** The connection that each process was last notified of, by `node|peer`. */
  readonly #believed: Map<string, number> = new Map();
  #nextConnection = 1;
  /** The features that every node announces. */
  readonly #features: ReadonlySet<string> = new Set(handshakeFeatures);

  constructor(options: NetworkOptions) {
    this.#options = options;
    this.delayMs = options.shape.delayMs;
    const names = [...options.machines.keys()];
    for (const [i, a] of names.entries()) {
      for (const b of names.slice(i + 1)) {
        this.#pairs.set(pairName(a, b), { nodes: [a, b], connection: null, dialling: false });
        for (const [from, to] of [
          [a, b],
          [b, a],
        ] as const) {
          this.#directions.set(`${from}|${to}`, { from, to, cut: false, stalled: [], lastArrivalMs: 0 });
        }
      }
    }
  }

  /** True if no frame is in flight, provided that none is reordered or held up by a cut. */
  get isIdle(): boolean {
    return [...this.#directions.values()].every(({ lastArrivalMs }) => lastArrivalMs < this.#options.queue.nowMs);
  }

  /** True if some direction between two nodes is cut, or some partition's messages are dropped. */
  get hasCuts(): boolean {
    return this.silencedPartition !== null || [...this.#directions.values()].some(({ cut }) => cut);
  }

  send(from: Machine, to: NodeId, all: readonly PeerMessage[]): void {
    const messages = all.filter((message) => message.kind !== 'raft' || message.partition !== this.silencedPartition);
    const pair = this.#pairs.get(pairName(from.name, to));
    if (pair === undefined || pair.connection === null || this.#believed.get(`${from.name}|${to}`) !== pair.connection)
      return;
    const direction = this.#direction(from.name, to);
    const { random, shape } = this.#options;
    const { sometimes } = this.#options;
    // The marks of a node's history open a connection, so a real network loses them only with all that follows.
    const isKept = ({ kind }: PeerMessage): boolean =>
      kind === 'history' || !randomChance(random, shape.messageFaultChance);
    const kept = this.faults.lossy ? messages.filter(isKept) : messages;
    if (kept.length < messages.length) sometimes.saw('message lost');
    if (kept.length === 0) return;
    const frame = encodePeerFrame(kept);
    if (direction.cut) {
      direction.stalled.push(frame);
      return;
    }
    this.#carry(pair, direction, frame);
    if (!this.faults.duplicates || !randomChance(random, shape.messageFaultChance)) return;
    sometimes.saw('message repeated');
    this.#carry(pair, direction, frame);
  }

  /** Connects a newly started process to every peer that it can reach. */
  started(node: NodeId): void {
    for (const pair of this.#pairs.values()) if (pair.nodes.includes(node)) this.#dial(pair);
  }

  /**
   * Ends the connections of a crashed process. With `reset`, its kernel closes them. Otherwise the peers notice only
   * after a timeout.
   */
  crashed(node: NodeId, reset: boolean): void {
    const { random } = this.#options;
    for (const pair of this.#pairs.values()) {
      if (!pair.nodes.includes(node)) continue;
      const other = otherOf(pair, node);
      this.#believed.delete(`${node}|${other}`);
      const { connection } = pair;
      if (connection === null) continue;
      pair.connection = null;
      this.#forget(pair);
      this.#tellDown(other, node, {
        connection,
        reset,
        afterMs: reset ? 0.5 + draw(random, this.#options.shape.delayMs) : 500 + (random.uint32() % 2_000),
      });
    }
  }

  /** Blocks all frames from `from` to `to`. If the cut lasts, the connection times out. */
  cut(from: NodeId, to: NodeId): void {
    const direction = this.#direction(from, to);
    if (direction.cut) return;
    direction.cut = true;
    const pair = this.#pair(from, to);
    const { connection } = pair;
    this.#options.queue.after(300 + (this.#options.random.uint32() % 2_500), () => {
      if (connection !== null && pair.connection === connection && direction.cut) this.#reset(pair);
    });
  }

  heal(from: NodeId, to: NodeId): void {
    const direction = this.#direction(from, to);
    if (!direction.cut) return;
    direction.cut = false;
    const pair = this.#pair(from, to);
    for (const frame of direction.stalled.splice(0)) this.#carry(pair, direction, frame);
    this.#dial(pair);
  }

  healAll(): void {
    for (const { from, to } of this.#directions.values()) this.heal(from, to);
    for (const pair of this.#pairs.values()) this.#dial(pair);
  }

  /** Resets the connection between two running nodes, as a middlebox might. */
  breakConnection(a: NodeId, b: NodeId): void {
    const pair = this.#pair(a, b);
    if (pair.connection === null) return;
    this.#reset(pair);
    this.#dial(pair);
  }

  #carry(pair: Pair, direction: Direction, frame: Uint8Array): void {
    const { queue, random, shape, machines, trace } = this.#options;
    const { connection } = pair;
    const isLate = this.faults.reordering && randomChance(random, shape.messageFaultChance);
    let atMs = queue.nowMs + draw(random, this.delayMs);
    if (isLate) {
      this.#options.sometimes.saw('message late');
      atMs += random.uint32() % 300;
    } else {
      atMs = Math.max(atMs, direction.lastArrivalMs);
      direction.lastArrivalMs = atMs;
    }
    const receiver = assertPresent(machines.get(direction.to), 'a node');
    const { life } = receiver;
    queue.at(atMs, () => {
      if (pair.connection !== connection || receiver.life !== life) return;
      if (direction.cut) {
        direction.stalled.push(frame);
        return;
      }
      trace.bytes(
        () => `${direction.from} > ${direction.to} ${decodePeerFrame(frame).map(describe).join(', ')}`,
        frame,
      );
      receiver.receive(life, () => receiver.loop.receive(direction.from, decodePeerFrame(frame)));
    });
  }

  #reset(pair: Pair): void {
    const { connection } = pair;
    if (connection === null) return;
    pair.connection = null;
    this.#forget(pair);
    const [a, b] = pair.nodes;
    for (const [node, peer] of [
      [a, b],
      [b, a],
    ] as const) {
      this.#tellDown(node, peer, { connection, reset: false, afterMs: this.#options.random.uint32() % 200 });
    }
  }

  #forget(pair: Pair): void {
    const [a, b] = pair.nodes;
    this.#direction(a, b).stalled = [];
    this.#direction(b, a).stalled = [];
  }

  #tellDown(
    node: NodeId,
    peer: NodeId,
    { connection, reset, afterMs }: { connection: number; reset: boolean; afterMs: number },
  ): void {
    const machine = assertPresent(this.#options.machines.get(node), 'a node');
    const { life } = machine;
    this.#options.queue.after(afterMs, () => {
      if (machine.life !== life || this.#believed.get(`${node}|${peer}`) !== connection) return;
      this.#believed.delete(`${node}|${peer}`);
      machine.receive(life, () => machine.loop.peerDown(peer, reset));
      this.#dial(this.#pair(node, peer));
    });
  }

  #dial(pair: Pair): void {
    if (pair.dialling || pair.connection !== null) return;
    pair.dialling = true;
    const { queue, random } = this.#options;
    queue.after(1 + (random.uint32() % 150), () => {
      pair.dialling = false;
      this.#connect(pair);
    });
  }

  #connect(pair: Pair): void {
    const { queue, random, machines } = this.#options;
    const [a, b] = pair.nodes;
    const one = assertPresent(machines.get(a), 'a node');
    const other = assertPresent(machines.get(b), 'a node');
    const isOpen = one.isUp && other.isUp && !this.#direction(a, b).cut && !this.#direction(b, a).cut;
    if (!isOpen || pair.connection !== null) return;
    // Run the admission check on both sides, even if the first one refuses.
    const admitted = [this.#admits(one, other), this.#admits(other, one)];
    if (admitted.includes(false)) return this.#dial(pair);
    const connection = this.#nextConnection++;
    pair.connection = connection;
    for (const [node, peer] of [
      [a, b],
      [b, a],
    ] as const) {
      const machine = assertPresent(machines.get(node), 'a node');
      const { life } = machine;
      const atMs = queue.nowMs + draw(random, this.delayMs);
      this.#direction(peer, node).lastArrivalMs = atMs;
      queue.at(atMs, () => {
        if (machine.life !== life || pair.connection !== connection) return;
        const isKnown = this.#believed.has(`${node}|${peer}`);
        this.#believed.set(`${node}|${peer}`, connection);
        machine.receive(life, () => {
          if (isKnown) machine.loop.peerDown(peer, true);
          machine.loop.peerUp(peer, this.#features);
        });
      });
    }
  }

  #admits(machine: Machine, peer: Machine): boolean {
    if (machine.incarnations.admit(peer.name, peer.replicaNumber)) return true;
    const hello = { node: peer.name, replica: replicaId(peer.replicaNumber) };
    const isReplacement = machine.core?.acceptsReplacement(hello, new Set(peer.core?.admissionTokens())) === true;
    if (isReplacement) machine.incarnations.replaced(peer.name, peer.replicaNumber);
    return isReplacement;
  }

  #direction(from: NodeId, to: NodeId): Direction {
    return assertPresent(this.#directions.get(`${from}|${to}`), 'a direction', { from, to });
  }

  #pair(a: NodeId, b: NodeId): Pair {
    return assertPresent(this.#pairs.get(pairName(a, b)), 'a pair', { a, b });
  }
}

function pairName(a: NodeId, b: NodeId): string {
  return a < b ? `${a}|${b}` : `${b}|${a}`;
}

function otherOf({ nodes: [a, b] }: Pair, node: NodeId): NodeId {
  return node === a ? b : a;
}

function describe(message: PeerMessage): string {
  if (message.kind === 'raft') {
    const { kind, term } = message.message;
    const more =
      message.message.kind === 'append'
        ? ` ${message.message.prevIndex}+${message.message.entries.length} c${message.message.commit}`
        : '';
    return `p${message.partition} ${kind} t${term}${more}`;
  }
  if (message.kind === 'chunk')
    return `p${message.partition} chunk ${message.transfer}.${message.number}${message.last ? ' last' : ''} @${message.meta.index}`;
  if (message.kind === 'chunked') return `p${message.partition} chunked ${message.transfer}.${message.number}`;
  return message.kind;
}
