import { randomInt, randomPick, type RegionId, type SeededRandom } from '@skerry/base';
import { anyAddress, isAdmitted, type LinkEffects, type LinkVerdict, type RegionDirectoryEntry } from '@skerry/replica';
import { LinkLogs, draw, type Machine } from '@skerry/testing/internal';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

/** Where a region's nodes run. Sites reach each other only within one network. */
export interface Place {
  readonly network: string;
  /** The addresses that lead to any of its nodes, besides the ones that the nodes advertise. */
  readonly urls: readonly string[];
}

/** One process, as one end of a connection. */
interface End {
  readonly world: World;
  readonly machine: Machine;
  readonly life: number;
}

/** One direction of a connection. */
interface Connection {
  readonly from: End;
  readonly to: End;
  readonly pairing: string;
  lastArrivalMs: number;
  isOpen: boolean;
  back: Connection | null;
}

const lookEveryMs = 100;
const redialMs = { min: 100, max: 500 };
/** A connection to a paused process is closed after this time. */
const deadMs = 1_000;

/**
 * Links between sites that may share their names. Unlike `Links`, it dials addresses, and exchanges introductions as the real links
 * do. With a broker, a call reaches any node of the name in the network, and all sites share the streams.
 */
export class SiteLinks {
  readonly places: Map<World, Place> = new Map();
  /** The pairs of sites that cannot reach each other. */
  cuts: readonly (readonly [World, World])[] = [];
  readonly #system: System;
  readonly #random: SeededRandom;
  readonly #logs: LinkLogs;
  #connections: Connection[] = [];
  /** By `process|region`. */
  readonly #dialDueMs: Map<string, number> = new Map();
  readonly #pausedSinceMs: Map<Machine, number> = new Map();

  constructor(system: System, random: SeededRandom) {
    this.#system = system;
    this.#random = random;
    this.#logs = new LinkLogs({ shared: system.shared, shape: system.plan.link, random, isCut: () => false });
    system.carrier = this;
    this.#look();
  }

  carry(region: RegionId, machine: Machine, { frames, batches, subscriptions }: LinkEffects): void {
    for (const { region: to, frame } of frames) {
      const connection = this.#connectionOf(machine, to);
      if (connection !== undefined) this.#send(connection, frame.slice());
    }
    for (const batch of batches) this.#logs.publish(machine, batch);
    for (const subscription of subscriptions) this.#logs.subscribe({ region, machine }, subscription);
  }

  #send(connection: Connection, frame: Uint8Array): void {
    const { queue, trace } = this.#system;
    const { from, to } = connection;
    connection.lastArrivalMs = Math.max(connection.lastArrivalMs + 0.001, queue.nowMs + this.#delayMs());
    queue.at(connection.lastArrivalMs, () =>
      to.machine.input(to.life, () => {
        if (!this.#holds(connection)) return;
        trace.bytes(() => `${from.machine.name} >> ${to.machine.name}`, frame);
        to.machine.core?.receiveFrame(from.world.region, frame, to.machine.now);
      }),
    );
  }

  #look(): void {
    const { queue, worlds } = this.#system;
    queue.after(lookEveryMs, () => this.#look());
    for (const connection of this.#connections) if (!this.#holds(connection)) this.#close(connection);
    this.#connections = this.#connections.filter(({ isOpen }) => isOpen);
    for (const world of worlds) {
      for (const machine of world.machines.values()) {
        if (!machine.paused) this.#pausedSinceMs.set(machine, queue.nowMs);
        for (const entry of machine.paused ? [] : contactsOf(machine))
          this.#dialIfDue({ world, machine, life: machine.life }, entry);
      }
    }
  }

  #dialIfDue(caller: End, { region, nodes, urls, isEstablished }: RegionDirectoryEntry): void {
    const { queue, plan } = this.#system;
    const key = `${caller.machine.label}|${region}`;
    if (queue.nowMs < (this.#dialDueMs.get(key) ?? 0) || this.#connectionOf(caller.machine, region) !== undefined)
      return;
    this.#dialDueMs.set(key, queue.nowMs + randomInt(this.#random, redialMs.min, redialMs.max));
    const addresses = plan.link.hasLog ? [anyAddress] : [...nodes.map(({ peerUrl }) => peerUrl), ...urls];
    if (addresses.length === 0) return;
    const address = randomPick(this.#random, addresses);
    const callees = this.#resolve(caller.world, { region, address });
    const introduction = caller.machine.core?.introduce(region);
    if (callees.length === 0 || introduction === undefined) return;
    const callee = randomPick(this.#random, callees);
    const call = { region: caller.world.region, introduction, remembersUs: isEstablished === true };
    this.#later(callee, () => {
      const { core, now } = callee.machine;
      const theirs = core?.admit({ ...call, address: plan.link.hasLog ? anyAddress : '' }, now);
      const shown = core?.introduce(call.region);
      if (theirs === undefined || shown === undefined) return;
      // A node that does not link with the region now sends no introduction with its refusal.
      if (!('code' in theirs) && !contactsOf(callee.machine).some((one) => one.region === call.region)) return;
      this.#later(caller, () => {
        const response = { region, introduction: shown, address, remembersUs: false };
        const ours = caller.machine.core?.admit(response, caller.machine.now);
        if (ours !== undefined) this.#connect([caller, ours], [callee, theirs]);
      });
    });
  }

  #resolve(from: World, { region, address }: { readonly region: RegionId; readonly address: string }): End[] {
    return this.#system.worlds.flatMap((world) => {
      if (world.region !== region || !this.#reaches(from, world)) return [];
      const isAny = address === anyAddress || this.places.get(world)?.urls.includes(address) === true;
      return [...world.machines.values()]
        .filter(({ isUp, name }) => isUp && (isAny || address === `ws://${name}/peer`))
        .map((machine) => ({ world, machine, life: machine.life }));
    });
  }

  #connect([one, ours]: readonly [End, LinkVerdict], [other, theirs]: readonly [End, LinkVerdict]): void {
    const text = (verdict: LinkVerdict): string => ('code' in verdict ? verdict.code : 'accepts');
    this.#system.trace.line(`link ${one.machine.name} ${text(ours)}, ${other.machine.name} ${text(theirs)}`);
    if ('code' in ours || 'code' in theirs) return;
    const open = { lastArrivalMs: 0, isOpen: true, back: null };
    const out: Connection = { ...open, from: one, to: other, pairing: ours.pairing };
    const back: Connection = { ...open, from: other, to: one, pairing: theirs.pairing, back: out };
    out.back = back;
    // The link learns of a new admission with the node's next effects.
    this.#system.queue.after(this.#system.plan.turnMsMax + 0.01, () => {
      if (!this.#holds(out)) return;
      for (const connection of [out, back]) {
        const { from, to } = connection;
        const isFirst = this.#connectionOf(from.machine, to.world.region) === undefined;
        this.#connections.push(connection);
        if (isFirst)
          from.machine.input(from.life, () => from.machine.core?.regionUp(to.world.region, from.machine.now));
      }
    });
  }

  #close(connection: Connection): void {
    connection.isOpen = false;
    const { machine, life } = connection.from;
    const { region } = connection.to.world;
    if (this.#connectionOf(machine, region) === undefined)
      machine.input(life, () => machine.core?.regionDown(region, machine.now));
  }

  /** False once either end would have closed the connection. */
  #holds(connection: Connection): boolean {
    const { nowMs } = this.#system.queue;
    const isKeptBy = ({ from: { machine, life }, to: { world }, pairing, isOpen }: Connection): boolean => {
      const admits = machine.lives?.admitted.find(({ region }) => region === world.region);
      const isAlive = machine.isUp && machine.life === life && nowMs - (this.#pausedSinceMs.get(machine) ?? 0) < deadMs;
      const isListed = contactsOf(machine).some(({ region }) => region === world.region);
      return isOpen && isAlive && isListed && isAdmitted(pairing, admits);
    };
    const { from, to, back } = connection;
    return this.#reaches(from.world, to.world) && isKeptBy(connection) && back !== null && isKeptBy(back);
  }

  #reaches(one: World, other: World): boolean {
    const isCut = this.cuts.some((pair) => pair.includes(one) && pair.includes(other));
    return !isCut && this.places.get(one)?.network === this.places.get(other)?.network;
  }

  #connectionOf(machine: Machine, region: RegionId): Connection | undefined {
    return this.#connections.find(
      ({ from, to, isOpen }) =>
        isOpen && from.machine === machine && from.life === machine.life && to.world.region === region,
    );
  }

  #later({ machine, life }: End, run: () => void): void {
    this.#system.queue.after(this.#delayMs(), () => machine.input(life, run));
  }

  #delayMs(): number {
    return draw(this.#random, this.#system.plan.link.delayMs);
  }
}

/** The regions that the server would give to this node's link. */
function contactsOf({ isUp, isStranded, lives, regions }: Machine): readonly RegionDirectoryEntry[] {
  return isUp && !isStranded && (lives?.life ?? 0) !== 0 ? regions.filter(({ self }) => !self) : [];
}
