import { randomInt, randomPick, utf8Encode, type SeededRandom } from '@skerry/base';
import type { Answer, ClientRequest, WriteOperation } from '@skerry/replica';
import { startWallMs, type Machine } from '@skerry/testing/internal';
import { newClientId } from '../clients/client.ts';
import { Requests } from '../clients/requests.ts';
import { membersOf } from '../fleet/region-state.ts';
import type { Run } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

/** How long another option's outage or incident may delay this one. */
const turnMsMax = 90_000;
/** How long the preparation may take under the random faults. They are suspended afterwards. */
const roughMsMax = 3_000;
/** Undisturbed nodes complete a call within this time, including elections and new connections. */
export const patienceMs = 20_000;
const callMs = 2_000;
const sampleEveryMs = 50;

export function setOf(key: string, value: string, consistent = true): WriteOperation {
  return { kind: 'set', key, value: utf8Encode(value), consistent };
}

export function isApplied(answer: Answer | null): boolean {
  return answer !== null && 'outcome' in answer && answer.outcome === 'applied';
}

export function isError(answer: Answer | null, code: string): boolean {
  return answer?.kind === 'error' && answer.code === code;
}

/**
 * One halt, divergence or full disk. It begins under the random faults, which are then suspended, so that the checkers can
 * require progress. Other options can still stop nodes or cut links. Such a *disturbed* region gives no verdict on progress.
 */
export class Incident {
  readonly violations: RunViolation[] = [];
  readonly system: System;
  readonly random: SeededRandom;
  readonly #run: Run;
  readonly #invariant: string;
  readonly #requests: Requests;
  #probeCount = 0;
  #resumeFaults: (() => void) | null = null;
  #releaseMembers: (() => void) | null = null;
  /** The process of each member when the faults were suspended. */
  readonly #lives: Map<Machine, number> = new Map();
  readonly #disturbed: Set<World> = new Set();
  #areLinksDisturbed = false;

  constructor(run: Run, invariant: string) {
    this.#run = run;
    this.system = run.system;
    this.random = run.random;
    this.#invariant = invariant;
    this.#requests = new Requests(run.random.fork(), (message) => this.fail(message));
  }

  get callCount(): number {
    return this.#requests.count + this.#probeCount;
  }

  /** True if no region and no link has been disturbed since the faults were suspended. */
  get isAllSteady(): boolean {
    return this.system.worlds.every((world) => this.isSteady(world)) && !this.#areLinksDisturbed;
  }

  /** The region with this index. A shrunk plan may have fewer regions. */
  world(index: number): World {
    return this.system.worlds[index % this.system.worlds.length] as World;
  }

  fail(message: string): void {
    const text = `at ${Math.round(this.system.queue.nowMs)} ms, ${message}`;
    this.violations.push({ invariant: this.#invariant, message: text });
  }

  /** Runs `story` from a random moment of the faults, once no operator is changing members or handling another incident. */
  async play(story: () => Promise<void>): Promise<void> {
    const { system, random } = this;
    const { calmMs = 0, safetyMs } = system.plan;
    await sleep(system, Math.max(calmMs, 1_000) + randomInt(random, 0, Math.floor(0.6 * safetyMs)));
    if (!(await until(system, () => (this.#releaseMembers = this.#run.faults.reserve()) !== null, turnMsMax))) return;
    await story();
    this.resumeFaults();
    this.#releaseMembers?.();
  }

  suspendFaults(): void {
    if (this.#resumeFaults !== null) return;
    const resume = (this.#resumeFaults = this.#run.faults.suspend());
    this.system.trace.line(`incident ${this.#invariant}: the faults are suspended`);
    this.#disturbed.clear();
    this.#areLinksDisturbed = false;
    for (const machine of this.system.machines) this.#lives.set(machine, machine.life);
    const sample = (): void => {
      if (this.#resumeFaults !== resume) return;
      this.#sample();
      this.system.queue.after(sampleEveryMs, sample);
    };
    sample();
  }

  resumeFaults(): void {
    this.#resumeFaults?.();
    this.#resumeFaults = null;
  }

  isSteady(world: World): boolean {
    if (this.#resumeFaults === null) return false;
    this.#sample();
    return !this.#disturbed.has(world);
  }

  /** Restarts a running node, which does not count as a disturbance. */
  restart(machine: Machine): void {
    if (!machine.isUp) return;
    const world = this.system.world(machine.region);
    this.asOperator(machine, () => {
      world.crash(machine, true);
      world.start(machine);
    });
  }

  /** Runs an action that starts a new process on the machine. */
  asOperator(machine: Machine, action: () => void): void {
    this.#sample();
    action();
    this.#lives.set(machine, machine.life);
  }

  /** Makes a write exactly once, through any member. The call can stay open for as long as the incident lasts. */
  async write(world: World, key: string, operation: WriteOperation): Promise<boolean> {
    const end = await this.#requests.write({ world }, key, operation);
    return end.kind === 'answer';
  }

  /** Like {@link write}, but repeats a refused write, and gives up waiting after `msMax`. */
  async writeWithin(world: World, operation: WriteOperation & { key?: string }, msMax: number): Promise<boolean> {
    const endMs = this.system.queue.nowMs + msMax;
    const call = { isDone: false };
    void (async () => {
      while (!(await this.write(world, operation.key ?? '', operation))) {
        await sleep(this.system, 100);
        if (this.system.queue.nowMs >= endMs) return;
      }
      call.isDone = true;
    })();
    return until(this.system, () => call.isDone, msMax);
  }

  /** Makes a write that the incident needs. If the random faults keep it from completing, they are suspended. */
  async prepare(world: World, operation: WriteOperation): Promise<boolean> {
    const state = { isOpen: true };
    this.system.queue.after(roughMsMax, () => state.isOpen && this.suspendFaults());
    const isDone = await this.writeWithin(world, operation, roughMsMax + patienceMs);
    state.isOpen = false;
    return isDone;
  }

  /** Sends one request to one node. Resolves to null if no response arrives. */
  call(machine: Machine, operation: ClientRequest['operation']): Promise<Answer | null> {
    const { system, random } = this;
    const world = system.world(machine.region);
    const client = newClientId({ sessionStartMs: () => startWallMs }, random);
    const isWrite = operation.kind !== 'get' && operation.kind !== 'transferLeadership';
    const id = isWrite && { id: { client, sequence: 1, answeredBelow: 1, retry: false } };
    this.#probeCount++;
    return new Promise((resolve) => {
      const end = (answer: Answer | null): void => {
        resolve(answer);
        system.owePromises();
      };
      const caller = { onAnswer: end, onLost: () => end(null) };
      world.request(machine.name, { operation, ...id, timeoutMs: callMs }, caller);
      system.queue.after(2 * callMs, () => end(null));
    });
  }

  anyMember(world: World): Machine {
    return randomPick(this.random, membersOf(world));
  }

  /**
   * Repeats a call until `isRight` accepts its response, and returns whether it did. Running out of patience is a violation,
   * unless the region was disturbed or `applies` has turned false.
   */
  async expect({ machine, operation, isRight, what, applies = () => true }: Expectation): Promise<boolean> {
    const { system } = this;
    const world = system.world(machine.region);
    const endMs = system.queue.nowMs + patienceMs;
    while (this.isSteady(world) && applies()) {
      const answer = await this.call(machine, operation);
      if (isRight(answer)) return true;
      if (system.queue.nowMs >= endMs && this.isSteady(world) && applies()) {
        this.fail(`${what}, but ${machine.label} still responds with ${JSON.stringify(answer)} after ${patienceMs} ms`);
        break;
      }
      await sleep(system, 200);
    }
    return false;
  }

  #sample(): void {
    const { worlds, links } = this.system;
    const isRunning = (machine: Machine): boolean =>
      machine.isUp && !machine.paused && machine.disk.extraMs === 0 && machine.life === this.#lives.get(machine);
    for (const world of worlds)
      if (world.isGone || world.network.hasCuts || !membersOf(world).every(isRunning)) this.#disturbed.add(world);
    this.#areLinksDisturbed ||= links?.pairs.some((pair) => !links.isPrompt(...pair)) === true;
  }
}

export interface Expectation {
  readonly machine: Machine;
  readonly operation: ClientRequest['operation'];
  readonly isRight: (answer: Answer | null) => boolean;
  /** The guarantee, for the violation's message. */
  readonly what: string;
  readonly applies?: () => boolean;
}
