import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { Outages, restartIfDown, scheduleFaults, type Machine } from '@skerry/testing/internal';
import { MemberFaults } from './member-faults.ts';
import { calmLeftMs, type FaultKind } from '../plan.ts';
import { holdersIn } from '../placement.ts';
import type { World } from '../world.ts';
import { partitionCountIn } from '../splits.ts';

const failureNames = {
  torn: 'write torn',
  writeError: 'write failed',
  syncError: 'sync failed',
  readError: 'read failed',
} as const;

/** Injects random, possibly overlapping faults into one region, until {@link heal} is called. */
export class Faults {
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #members: MemberFaults;
  readonly #outages: Outages;

  constructor(world: World, random: SeededRandom, members: MemberFaults = new MemberFaults(world, random.fork())) {
    this.#world = world;
    this.#random = random;
    this.#members = members;
    world.onCrashInTurn = (machine) => {
      world.sometimes.saw('crash during an event-loop iteration');
      this.#crash(machine, randomChance(random, 0.5));
    };
    world.onDiskFailure = (machine, failure) => {
      world.sometimes.saw(failureNames[failure]);
      // A torn write is a power failure. After any other failure the process exits, and its connections are reset.
      this.#crash(machine, failure !== 'torn');
    };
    this.#outages = new Outages(world.queue);
    scheduleFaults(world.queue, {
      calmLeftMs: (nowMs) => calmLeftMs(world.plan, nowMs),
      kinds: [...world.plan.faults],
      everyMs: world.plan.faultEveryMs,
      random,
      isStopped: () => this.#outages.isStopped,
      inject: (kind, own) => this.#make(kind, own),
    });
  }

  /** Ends the safety phase: heals all faults and injects no more. */
  heal(): void {
    this.#outages.stop();
    const { machines, network } = this.#world;
    network.faults.lossy = false;
    network.faults.duplicates = false;
    network.faults.reordering = false;
    this.#world.losesAnswers = false;
    network.healAll();
    for (const machine of machines.values()) {
      machine.crashAfterSteps = null;
      machine.disk.heal();
      machine.failRead(null);
      machine.disk.setFull(false);
      machine.clock.correct();
      machine.resume();
      restartIfDown(this.#world, machine);
    }
  }

  /** Crashes every node of the region, some by a power cut. Each restarts after a random delay. */
  crashAll(): void {
    for (const machine of this.#world.machines.values()) this.#crash(machine, randomChance(this.#random, 0.5));
  }

  pause(machine: Machine, forMs: number): void {
    if (!machine.isUp) return;
    this.#world.sometimes.saw('process paused');
    machine.pause();
    this.#outages.later(forMs, () => machine.resume());
  }

  #make(kind: FaultKind, random: SeededRandom): void {
    if (this.#world.isGone) return;
    const { network, sometimes, trace } = this.#world;
    const machine = randomPick(random, [...this.#world.machines.values()]);
    const other = randomPick(random, [...this.#world.machines.values()]);
    const forMs = randomInt(random, 1, randomPick(random, [30, 300, 1_500, 4_000]));
    trace.line(`fault ${kind} ${machine.name} ${other.name} ${forMs}`);
    switch (kind) {
      case 'crash':
        return this.#crash(machine, true, random);
      case 'powerCut':
        sometimes.saw('power cut');
        return this.#crash(machine, false, random);
      case 'crashInTurn':
        machine.crashAfterSteps = randomInt(random, 0, 30);
        return;
      case 'crashAll':
        if (randomChance(random, 0.7)) return;
        sometimes.saw('all crashed');
        for (const one of this.#world.machines.values()) this.#crash(one, randomChance(random, 0.5), random);
        return;
      case 'pause':
        return this.pause(machine, forMs);
      case 'cut':
        return this.#split(forMs, random);
      case 'oneWayCut':
        if (machine === other) return;
        if (randomChance(random, 0.3)) return network.breakConnection(machine.name, other.name);
        sometimes.saw('one-way cut');
        network.cut(machine.name, other.name);
        return this.#outages.later(forMs, () => network.heal(machine.name, other.name));
      case 'lossyLinks':
        network.faults.lossy = true;
        return this.#outages.later(forMs, () => {
          network.faults.lossy = false;
        });
      case 'duplicates':
        network.faults.duplicates = true;
        return this.#outages.later(forMs, () => {
          network.faults.duplicates = false;
        });
      case 'reordering':
        network.faults.reordering = true;
        return this.#outages.later(forMs, () => {
          network.faults.reordering = false;
        });
      case 'lostAnswers':
        this.#world.losesAnswers = true;
        return this.#outages.later(forMs, () => {
          this.#world.losesAnswers = false;
        });
      case 'slowDisk':
        machine.disk.slowness = randomPick(random, [5, 30, 200]);
        return this.#outages.later(forMs, () => {
          machine.disk.slowness = 1;
        });
      case 'diskHang':
        sometimes.saw('disk hung');
        machine.disk.hangs = true;
        return this.#outages.later(forMs, () => machine.disk.heal());
      case 'diskFull':
        machine.disk.setFull(true);
        return this.#outages.later(forMs, () => machine.disk.setFull(false));
      case 'clockJump':
        sometimes.saw('clock jumped');
        machine.clock.jump(randomPick(random, [-3_600_000, -400, -20, 20, 400, 3_600_000]));
        return;
      case 'clockDrift':
        sometimes.saw('clock drifted');
        machine.clock.setRate(randomPick(random, [0.9, 0.999, 1.001, 1.1, 2]));
        return;
      case 'clockFreeze':
        sometimes.saw('clock frozen');
        machine.clock.setRate(0);
        return this.#outages.later(forMs, () => machine.clock.setRate(1));
      case 'tornWrite':
        machine.disk.failsNext = 'torn';
        return;
      case 'writeError':
      case 'syncError':
        machine.disk.failsNext = kind;
        return;
      case 'readError':
        return machine.failRead(randomInt(random, 0, randomPick(random, [10, 100, 1_000])));
      case 'transfer':
        return this.#transfer(machine, random);
      case 'wipe':
        return this.#members.replace(machine);
      case 'olderDisk':
        return this.#members.setBack(machine, 200 + forMs / 2, (afterMs, run) => this.#outages.later(afterMs, run));
      case 'disksLost':
        return this.#members.loseOthers(machine);
      case 'members':
        return this.#members.change(machine);
      case 'holdersAway':
        return this.#takeHoldersAway(1_000 + forMs, random);
    }
  }

  /**
   * Crashes all replicas of one partition. The region's other nodes keep accepting quorum-less writes, and store them
   * for hinted handoff.
   */
  #takeHoldersAway(forMs: number, random: SeededRandom): void {
    const { members, machines, sometimes } = this.#world;
    const count = partitionCountIn(this.#world);
    if (count === 1) return;
    const partition = randomInt(random, 1, count - 1);
    const holders = holdersIn(this.#world, partition);
    if (holders.length === members.size) return;
    const lives = holders.flatMap((name) => {
      const machine = machines.get(name);
      if (machine === undefined) return [];
      if (machine.isUp) this.#world.crash(machine, randomChance(random, 0.5));
      return [{ machine, life: machine.life }];
    });
    sometimes.saw('all replicas of a partition down');
    this.#outages.later(forMs, () => {
      const keepers = [...machines.values()].filter(({ name }) => !holders.includes(name));
      if (keepers.some(({ core }) => (core?.replicasForTests[partition]?.pending.count ?? 0) > 0))
        sometimes.saw('writes kept for hinted handoff');
      for (const { machine, life } of lives) if (machine.life === life) restartIfDown(this.#world, machine);
    });
  }

  #crash(machine: Machine, reset: boolean, random: SeededRandom = this.#random): void {
    if (!machine.isUp) return;
    const forMs = randomInt(random, 1, randomPick(random, [5, 200, 3_000]));
    this.#outages.crash(this.#world, machine, { reset, forMs });
  }

  /** Partitions the nodes into two groups. Sometimes one node, the bridge, stays connected to both. */
  #split(forMs: number, random: SeededRandom): void {
    const { network, machines } = this.#world;
    const names = [...machines.keys()];
    const left = new Set(names.filter(() => randomChance(random, 0.5)));
    const bridge = randomChance(random, 0.3) ? randomPick(random, names) : null;
    const cuts: (readonly [(typeof names)[number], (typeof names)[number]])[] = [];
    for (const a of names) {
      for (const b of names)
        if (a !== b && left.has(a) !== left.has(b) && a !== bridge && b !== bridge) cuts.push([a, b]);
    }
    if (cuts.length > 0)
      this.#world.sometimes.saw(bridge === null ? 'nodes partitioned' : 'nodes partitioned, with a bridge');
    for (const [a, b] of cuts) network.cut(a, b);
    this.#outages.later(forMs, () => {
      for (const [a, b] of cuts) network.heal(a, b);
    });
  }

  #transfer(machine: Machine, random: SeededRandom): void {
    const to = randomChance(random, 0.5) ? null : randomPick(random, [...this.#world.machines.keys()]);
    const partition = randomInt(random, 0, partitionCountIn(this.#world) - 1);
    this.#world.request(
      machine.name,
      { operation: { kind: 'transferLeadership', partition, to }, timeoutMs: 1_000 },
      {
        onAnswer: (answer) => {
          if (answer.kind === 'done') this.#world.sometimes.saw('leadership transferred');
        },
        onLost: () => {},
      },
    );
  }
}
