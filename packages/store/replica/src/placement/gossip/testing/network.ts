import { assertPresent, nodeId, randomChance, randomInt, SeededRandom, type NodeId } from '@skerry/base';
import type { Fact, GossipMessage } from '../../../messages/gossip-message.ts';
import { Swim, type Health } from '../swim.ts';

/** One process of a node, from its start until it is killed. */
export interface Process {
  readonly node: NodeId;
  readonly swim: Swim;
  /** The facts that `onFact` reported, by name. */
  readonly facts: Map<number, Fact>;
  /** `nextDueMs`, as read after the last call. */
  dueMs: number;
  /** Messages that arrived during a pause, or null while the process runs. */
  held: Delivery[] | null;
}

interface Delivery {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: GossipMessage;
}

export interface Change {
  readonly at: NodeId;
  readonly node: NodeId;
  readonly health: Health;
}

/** A region under virtual time, with 1 to 5 ms of latency. A node sleeps until its `nextDueMs`. */
export class Network {
  nowMs = 0;
  loss = 0;
  /** The fraction of messages that arrive a second time, up to 3 s late. */
  repeats = 0;
  isCut: (from: NodeId, to: NodeId) => boolean = () => false;
  onSend: (delivery: Delivery) => void = () => {};
  readonly nodes: readonly NodeId[];
  readonly changes: Change[] = [];
  readonly random: SeededRandom;
  readonly #processes = new Map<NodeId, Process>();
  /** Messages by arrival time. */
  readonly #inFlight = new Map<number, Delivery[]>();

  constructor({ size, seed }: { readonly size: number; readonly seed: number }) {
    this.random = new SeededRandom(seed);
    this.nodes = Array.from({ length: size }, (_, index) => nodeId(`node-${String(index).padStart(2, '0')}`));
    for (const node of this.nodes) this.start(node);
  }

  get running(): Process[] {
    return [...this.#processes.values()];
  }

  node(index: number): NodeId {
    return assertPresent(this.nodes[index], 'no such node', { index });
  }

  process(node: NodeId): Process {
    return assertPresent(this.#processes.get(node), 'not running', { node });
  }

  /** Starts a new process for the node, without any earlier state. */
  start(node: NodeId, members: readonly NodeId[] = this.nodes): void {
    const facts = new Map<number, Fact>();
    const swim = new Swim({
      self: node,
      random: this.random.fork(),
      send: (to, message) => this.#send({ from: node, to, message }),
      onChange: (other, health) => this.changes.push({ at: node, node: other, health }),
      onFact: (fact) => facts.set(fact.name, fact),
    });
    swim.setMembers(members, this.nowMs);
    this.#processes.set(node, { node, swim, facts, dueMs: swim.nextDueMs, held: null });
  }

  kill(node: NodeId): void {
    this.#processes.delete(node);
  }

  /** Pauses a process. On resuming, its timer fires before it reads the queued messages, which is the worse order. */
  pause(node: NodeId, ms: number): void {
    const paused = this.process(node);
    const held: Delivery[] = [];
    paused.held = held;
    this.run(ms);
    paused.held = null;
    paused.swim.tick(this.nowMs);
    for (const delivery of held) this.#deliver(delivery);
  }

  run(ms: number): void {
    const { running } = this;
    for (const one of running) one.dueMs = one.swim.nextDueMs;
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs++;
      for (const delivery of this.#inFlight.get(this.nowMs) ?? []) this.#deliver(delivery);
      this.#inFlight.delete(this.nowMs);
      for (const one of running) {
        if (one.dueMs > this.nowMs || one.held !== null) continue;
        one.swim.tick(this.nowMs);
        one.dueMs = one.swim.nextDueMs;
      }
    }
  }

  /** The time until `holds` is true of every running node, in steps of 10 ms; Infinity after a minute. */
  msUntilAll(holds: (one: Process) => boolean): number {
    for (let ms = 0; ms <= 60_000; ms += 10) {
      if (this.running.every(holds)) return ms;
      this.run(10);
    }
    return Infinity;
  }

  msUntilAllAlive(): number {
    return this.msUntilAll(({ swim }) => this.nodes.every((node) => swim.healthOf(node) === 'alive'));
  }

  msUntilDead(dead: readonly NodeId[]): number {
    return this.msUntilAll(({ swim }) => dead.every((node) => swim.healthOf(node) === 'dead'));
  }

  deaths(): Change[] {
    return this.changes.filter(({ health }) => health === 'dead');
  }

  #send(delivery: Delivery): void {
    this.onSend(delivery);
    if (this.isCut(delivery.from, delivery.to) || randomChance(this.random, this.loss)) return;
    this.#schedule(delivery, randomInt(this.random, 1, 5));
    if (randomChance(this.random, this.repeats)) this.#schedule(delivery, randomInt(this.random, 1, 3000));
  }

  #schedule(delivery: Delivery, delayMs: number): void {
    const atMs = this.nowMs + delayMs;
    const others = this.#inFlight.get(atMs);
    if (others === undefined) this.#inFlight.set(atMs, [delivery]);
    else others.push(delivery);
  }

  #deliver(delivery: Delivery): void {
    const to = this.#processes.get(delivery.to);
    if (to === undefined) return;
    if (to.held === null) to.swim.receive(delivery.from, delivery.message, this.nowMs);
    else to.held.push(delivery);
    to.dueMs = to.swim.nextDueMs;
  }
}

/** The highest result of `trial` for the seeds 1 to `seeds`. */
export function worstOf(seeds: number, trial: (seed: number) => number): number {
  return Math.max(...Array.from({ length: seeds }, (_, index) => trial(index + 1)));
}
