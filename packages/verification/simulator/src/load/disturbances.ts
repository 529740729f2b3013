import { assertPresent, randomInt, randomPick, randomShuffle, type SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import type { Machine } from '@skerry/testing/internal';
import { membersOf } from '../age/replicas.ts';
import { sleep, until } from '../framework/time.ts';
import type { Disturbance } from './plan.ts';
import { Probes } from '../faults/probes.ts';
import type { System } from '../system.ts';
import type { Callers } from '../voters/callers.ts';
import type { World } from '../world.ts';
import type { Fleet } from './fleet.ts';
import { leaderOf } from './leader.ts';
import type { Member } from './member.ts';

type Of<Kind extends Disturbance['kind']> = Disturbance & { readonly kind: Kind };

const restartMs = 100;
/** During a disturbance, a call may take this long, plus `syncsPerCallMax` of the slowest syncs. */
const callMsMax = 10_000;
/** Enough for some elections, and for a cross-partition transaction whose steps each wait behind a running sync. */
const syncsPerCallMax = 30;
const largeValue = 'x'.repeat(120_000);

interface DisturbancesOptions {
  /** False while other faults may take the majority away, so that calls have no time limit. */
  readonly isOnlyFault: boolean;
  readonly fleet: Fleet;
  readonly callers: Callers;
  readonly random: SeededRandom;
  readonly fail: (invariant: string, message: string) => void;
}

/** Slows the first region down. If a majority keeps running, the disturbance lasts until calls have completed (I15). */
export class Disturbances {
  readonly #system: System;
  readonly #world: World;
  readonly #options: DisturbancesOptions;
  #count = 0;

  constructor(system: System, options: DisturbancesOptions) {
    this.#system = system;
    this.#world = system.worlds[0] as World;
    this.#options = options;
  }

  /** Returns when the disturbance has ended. A CPU quota stays until {@link limitCpu} lifts it. */
  run(disturbance: Disturbance): Promise<void> {
    this.#count++;
    this.#world.trace.line(`fault ${JSON.stringify(disturbance)}`);
    switch (disturbance.kind) {
      case 'pauseAll':
        return this.#pauseAll(disturbance);
      case 'pauseLeader':
      case 'killLeader':
        return this.#stopLeader(disturbance);
      case 'quota':
        return this.#throttle(disturbance);
      case 'slowDisks':
        return this.#slowDisks(disturbance);
      case 'massExpiry':
        return this.#expireMany(disturbance);
      case 'cutClients':
        return this.#cutClients(disturbance);
      case 'largeValue':
        return this.#readLargeValue(disturbance);
    }
  }

  limitCpu(share: number): void {
    for (const { cpu } of this.#world.machines.values()) if (cpu !== null) cpu.share = share;
  }

  /** Stops all nodes of the region at once, as a stalled hypervisor does. */
  async #pauseAll({ forMs, cpuShare }: Of<'pauseAll'>): Promise<void> {
    const machines = membersOf([this.#world]);
    this.limitCpu(cpuShare);
    for (const machine of machines) if (machine.isUp) machine.pause();
    await this.#runFor(forMs);
    for (const machine of machines) machine.resume();
    this.#world.sometimes.saw(cpuShare < 1 ? 'all nodes paused under a CPU quota' : 'all nodes paused');
  }

  async #stopLeader({ kind, forMs }: Of<'pauseLeader' | 'killLeader'>): Promise<void> {
    const leader = this.#leader();
    if (kind === 'killLeader') this.#world.crash(leader, true);
    else if (leader.isUp) leader.pause();
    if (await this.#expectCalls({ forMs })) this.#world.sometimes.saw('calls completed without the old leader');
    if (kind === 'pauseLeader') leader.resume();
    else if (!leader.isUp) this.#world.start(leader);
  }

  async #throttle({ forMs, cpuShare }: Of<'quota'>): Promise<void> {
    this.limitCpu(cpuShare);
    if (await this.#expectCalls({ forMs })) this.#world.sometimes.saw('calls completed under a CPU quota');
  }

  /** With `restartsLeader`, the region must also hold an election on its slow disks. */
  async #slowDisks({ forMs, syncMs, disks, restartsLeader }: Of<'slowDisks'>): Promise<void> {
    const { sometimes } = this.#world;
    const leader = this.#leader();
    const followers = randomShuffle(
      this.#options.random,
      membersOf([this.#world]).filter((one) => one !== leader),
    );
    const majority = [leader, ...followers.slice(0, followers.length / 2)];
    const slow = { all: [leader, ...followers], leader: [leader], followers, majority }[disks];
    for (const { disk } of slow) disk.extraMs = syncMs;
    if (restartsLeader) {
      this.#world.crash(leader, true);
      await this.#runFor(restartMs);
      if (!leader.isUp) this.#world.start(leader);
    }
    if (await this.#expectCalls({ forMs, syncMs })) {
      sometimes.saw(
        disks === 'all' && syncMs >= 1_000 ? 'calls completed with all disks slow' : 'calls completed with a slow disk',
      );
      if (restartsLeader && disks === 'all') sometimes.saw('leader elected with all disks slow');
    }
    for (const { disk } of slow) disk.heal();
  }

  /** One client takes many leases, which it renews in batches, and then abandons all of them at once. */
  async #expireMany({ forMs, leaseCount }: Of<'massExpiry'>): Promise<void> {
    const member = this.#options.fleet.members.at(-2) as Member;
    const keys = Array.from({ length: leaseCount }, (_, at) => `load/mass-${this.#count}/${at}`);
    const ttlMs = 2_000;
    const work = async (): Promise<void> => {
      const leases = await Promise.all(keys.map((key) => member.register(key, ttlMs)));
      await member.process.sleep(ttlMs / 2);
      for (const lease of leases) lease?.stop();
    };
    await this.#expectDone(work(), `taking ${leaseCount} leases`);
    await this.#expectCalls({ forMs: Math.max(forMs, ttlMs) });
    const isStored = (key: string): boolean =>
      membersOf([this.#world]).some(({ core }) =>
        core?.replicasForTests.some(({ state, hasState }) => hasState && (state.read(key)?.lease ?? null) !== null),
      );
    if (await until(this.#system, () => !keys.some(isStored), ttlMs))
      this.#world.sometimes.saw('many leases expired together');
    else this.#options.fail('lease', `${keys.filter(isStored).length} keys have outlived their abandoned leases`);
  }

  /** Holds back the packets of some members until just before their first lease runs out. */
  async #cutClients({ forMs }: Of<'cutClients'>): Promise<void> {
    const { fleet, random } = this.#options;
    const { queue, sometimes } = this.#world;
    for (const { process, leases } of fleet.members) {
      const [lease] = [...leases.values()].sort((a, b) => a.remainingMs - b.remainingMs);
      if (lease === undefined || lease.remainingMs > forMs) continue;
      process.cut(this.#world);
      queue.after(lease.remainingMs - randomInt(random, 1, lease.ttlMs / 10), () => {
        process.heal(this.#world);
        void lease.renewed().then((isRenewed) => isRenewed && sometimes.saw('lease kept through a cut'));
      });
    }
    await this.#runFor(forMs);
  }

  /** The member on the slow link reads a value that takes several times as long as its timeout for silence. */
  async #readLargeValue({ forMs }: Of<'largeValue'>): Promise<void> {
    const { members } = this.#options.fleet;
    const work = async (): Promise<void> => {
      await dbOf(members[0]).set('load/large', largeValue);
      if ((await dbOf(members.at(-1)).get('load/large')).value === largeValue)
        this.#world.sometimes.saw('large value read on a slow link');
    };
    await this.#expectDone(work(), 'reading a large value');
    await this.#runFor(forMs / 4);
  }

  /**
   * Runs for at least `forMs`, and until calls that begin halfway have completed: a write and a read of a real client,
   * and the {@link Probes} of each running node. Returns false if they take too long.
   */
  async #expectCalls({ forMs, syncMs = 0 }: { readonly forMs: number; readonly syncMs?: number }): Promise<boolean> {
    const { fleet, callers, random, fail, isOnlyFault } = this.#options;
    if (!isOnlyFault) return this.#runFor(forMs).then(() => false);
    await this.#runFor(forMs / 2);
    const probes = new Probes(this.#world, random.fork());
    probes.send();
    const member = randomPick(random, fleet.members);
    let ownCalls = [`set and get of ${member.name}`];
    const call = async (): Promise<void> => {
      await dbOf(member).set('load/probe', `${this.#count}`);
      await dbOf(member).get('load/probe');
      ownCalls = [];
    };
    callers.spawn(call());
    await this.#runFor(forMs / 2);
    const open = (): string[] => [...ownCalls, ...probes.unfinished];
    const msMax = callMsMax + syncsPerCallMax * syncMs;
    if (await until(this.#system, () => open().length === 0, msMax)) return true;
    fail('I15', `a majority is running, but these calls are open after ${msMax} ms: ${open().join(', ')}`);
    return false;
  }

  async #expectDone(work: Promise<void>, what: string): Promise<void> {
    let isDone = false;
    this.#options.callers.spawn(work.finally(() => (isDone = true)));
    if (!(await until(this.#system, () => isDone, callMsMax)))
      this.#options.fail('I15', `${what} takes over ${callMsMax} ms`);
  }

  #leader(): Machine {
    return leaderOf(this.#world, 0) ?? randomPick(this.#options.random, membersOf([this.#world]));
  }

  #runFor(ms: number): Promise<void> {
    return sleep(this.#system, ms);
  }
}

/** Every member has connected before the first disturbance. */
function dbOf(member: Member | undefined): Client {
  return assertPresent(member?.db, 'a connected member');
}
