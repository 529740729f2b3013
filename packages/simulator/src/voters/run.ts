import { assertPresent, randomInt, type SeededRandom } from '@skerry/base';
import { connectWith, SkerryError, type Client } from '@skerry/client';
import { Faults } from '../faults.ts';
import { LinkFaults } from '../link-faults.ts';
import type { VotersPlan } from '../plan-regions.ts';
import { askForSplits } from '../splits.ts';
import { regionRandom, type System } from '../system.ts';
import { ClientListeners } from '../users/client-listeners.ts';
import { Road } from '../users/road.ts';
import { UserProcess } from '../users/user-process.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { GlobalLocks } from './global-locks.ts';
import { Operator } from './operator.ts';
import { ReplicatedRemovals } from './replicated-removals.ts';
import { ReplicatedWrites } from './replicated-writes.ts';

/** How long the healed regions may take to count each other again. */
const recoveryMsMax = 40_000;
const lookEveryMs = 200;

/** A real client in one region. */
interface Caller {
  readonly db: Client;
  readonly process: UserProcess;
}

/** Runs the `--voters` mode: real clients under faults, and then every region must vote and read every write, and locks must work. */
export class VotersRun {
  callCount = 0;
  readonly #system: System;
  readonly #plan: VotersPlan;
  readonly #random: SeededRandom;
  readonly #doors: ClientListeners;
  readonly #writes: ReplicatedWrites;
  readonly #removals: ReplicatedRemovals;
  readonly #locks: GlobalLocks;
  readonly #callers: Caller[] = [];
  readonly #violations: RunViolation[] = [];
  #isStopped = false;
  #openCount = 0;

  constructor(system: System, plan: VotersPlan, random: SeededRandom) {
    this.#system = system;
    this.#plan = plan;
    this.#random = random;
    this.#doors = new ClientListeners(system);
    const isStable = plan.outages + plan.losses === 0 && plan.founders === system.worlds.length;
    this.#locks = new GlobalLocks(system, this.#doors, regionRandom(system.plan.seed, 30));
    this.#writes = new ReplicatedWrites(system, { isStable });
    this.#removals = new ReplicatedRemovals(system);
  }

  get violations(): RunViolation[] {
    return [...this.#writes.violations, ...this.#removals.violations, ...this.#locks.violations, ...this.#violations];
  }

  async run(): Promise<void> {
    const system = this.#system;
    const random = this.#random;
    const links = assertPresent(system.links, 'voters need several regions');
    const faults = system.worlds.map((world) => {
      for (const machine of world.machines.values()) world.start(machine);
      return new Faults(world, random.fork());
    });
    const crash = (world: World): void => faults[world.index]?.crashAll();
    const linkFaults = new LinkFaults(system, links, { random: random.fork(), crash });
    const operator = new Operator(system, { plan: this.#plan, links, random: random.fork() });
    askForSplits(system);
    for (const world of system.worlds) this.#spawn(this.#live(world));
    this.#locks.start();
    await system.run(system.plan.safetyMs);
    this.#isStopped = true;
    this.#locks.heal();
    linkFaults.heal();
    for (const one of faults) one.heal();
    await this.#until(() => this.#openCount + operator.openCount === 0, 'calls are still open');
    let problem = await this.#recover(operator.mayHaveLostMajority ? recoveryMsMax / 4 : recoveryMsMax);
    if (problem !== null && operator.mayHaveLostMajority) {
      system.sometimes.saw('voters forced');
      this.#writes.forget();
      this.#removals.forget();
      this.#locks.forget();
      operator.force(system.worlds[0] as World);
      problem = await this.#recover(recoveryMsMax);
    }
    if (problem !== null) this.#violations.push({ invariant: 'liveness', message: problem });
    else await this.#finishLocks();
    await this.#locks.close();
    for (const { db } of this.#callers) await db.close();
  }

  async #finishLocks(): Promise<void> {
    await this.#until(() => this.#locks.isIdle, 'a campaign for the global lock is still open');
    if (!this.#locks.isIdle) return;
    this.#locks.startFinalCheck();
    await this.#until(() => this.#locks.isIdle, 'a new campaign for the global lock is still open');
  }

  async #live(world: World): Promise<void> {
    const random = this.#random.fork();
    const { db, process } = await this.#connect(world, random);
    // Several calls are open at once, so that they share rounds.
    const loop = async (workload: ReplicatedWrites | ReplicatedRemovals): Promise<void> => {
      while (!this.#isStopped) {
        await process.sleep(randomInt(random, 1, this.#system.plan.thinkMsMax));
        this.callCount++;
        await workload.step(db, random).catch(ignoreRejected);
      }
    };
    await Promise.all([loop(this.#writes), loop(this.#writes), loop(this.#removals)]);
  }

  async #connect(world: World, random: SeededRandom): Promise<Caller> {
    const { queue } = this.#system;
    const shape = { delayMs: { min: 0.1, max: 0.5 }, bytesPerMs: 125_000 };
    const roads = { to: new Road(queue, random.fork(), shape), from: new Road(queue, random.fork(), shape) };
    const process: UserProcess = new UserProcess({
      queue,
      random: random.fork(),
      dial: (url, listener) => this.#doors.dial(url, { process, listener, roads: () => roads }),
      onRun: () => this.#system.owePromises(),
    });
    const endpoints = [...world.machines.keys()].map((node) => `ws://${node}/client`);
    const caller = { db: await connectWith(process, { endpoints, connectTimeoutMs: 120_000 }), process };
    this.#callers.push(caller);
    return caller;
  }

  /** Waits until each region sees all regions as counting voters and has read all writes. Returns what is still wrong at the end. */
  async #recover(msMax: number): Promise<string | null> {
    const { queue, worlds, sometimes } = this.#system;
    const endMs = queue.nowMs + msMax;
    const problems = new Map<Caller, string>();
    const call = { blocking: false, failover: false, timeoutMs: 2_000 };
    const problemOf = async ({ db }: Caller): Promise<string | null> => {
      const voters = await db.voters({ ...call, region: db.home });
      if (voters.voters.filter(({ counts }) => counts).length < worlds.length || !voters.mayVote)
        return `${db.home} has the voters ${JSON.stringify(voters)}`;
      if (voters.version > 1) sometimes.saw('voters changed');
      const majority = { ...call, regions: 'majority' } as const;
      const isRead = (await this.#writes.readAll(db, majority)) && (await this.#removals.readAll(db, majority));
      return isRead ? null : `a read in ${db.home} times out`;
    };
    const recover = async (caller: Caller): Promise<void> => {
      for (; queue.nowMs < endMs; await caller.process.sleep(lookEveryMs)) {
        const problem = await problemOf(caller).catch((error: unknown) => ignoreRejected(error) ?? String(error));
        if (problem === null) return void problems.delete(caller);
        problems.set(caller, problem);
      }
    };
    for (const caller of this.#callers) this.#spawn(recover(caller));
    await this.#until(() => this.#openCount === 0, 'reads are still open');
    return problems.size === 0 ? null : `after ${msMax} ms without faults, ${[...problems.values()].join('; ')}`;
  }

  #spawn(task: Promise<void>): void {
    this.#openCount++;
    void task
      .catch((error: Error) => this.#violations.push({ invariant: 'crash', message: error.stack ?? error.message }))
      .finally(() => this.#openCount--);
    this.#system.owePromises();
  }

  async #until(isDone: () => boolean, problem: string): Promise<void> {
    const { queue } = this.#system;
    const endMs = queue.nowMs + 2 * recoveryMsMax;
    while (!isDone() && queue.nowMs < endMs) await this.#system.run(queue.nowMs + lookEveryMs);
    if (!isDone()) this.#violations.push({ invariant: 'liveness', message: `long after the last fault, ${problem}` });
  }
}

/** A call that the client rejects promises nothing. */
function ignoreRejected(error: unknown): undefined {
  if (!(error instanceof SkerryError)) throw error;
  return undefined;
}
