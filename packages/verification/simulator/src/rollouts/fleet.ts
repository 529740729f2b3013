import type { SeededRandom } from '@skerry/base';
import { connectWith, SkerryError, type Client, type ConnectOptions } from '@skerry/client';
import { DeliveryError } from '@skerry/delivery';
import type { System } from '../system.ts';
import { ClientListeners } from '../users/client-listeners.ts';
import { Road } from '../users/road.ts';
import { UserProcess } from '../users/user-process.ts';
import type { World } from '../world.ts';
import { RolloutChecker } from './checker.ts';

/** A real client in a process of its own. */
export interface Caller {
  readonly db: Client;
  readonly process: UserProcess;
}

/** One call of `runRollout`. */
export interface ControllerRun {
  readonly id: string;
  readonly world: World;
  readonly startMs: number;
  /** When the call returned, was canceled or crashed. It is infinite until then. */
  endMs: number;
}

/** Longer than any run, so that stalling a process for this long simulates a crash. */
export const foreverMs = 1e9;

const runMsMax = 600_000;
const lookEveryMs = 100;

/** The state that the instances and the operators of one run share. */
export class Fleet {
  readonly system: System;
  readonly checker: RolloutChecker;
  /** True once the faults have ended. No new task starts after that. */
  isStopped = false;
  /** The number of tags so far. */
  tagCount = 0;
  readonly controllers: ControllerRun[] = [];
  /** The regions that have had an outage. */
  readonly stoppedRegions: Set<World> = new Set();
  readonly #doors: ClientListeners;

  constructor(system: System, listeners: ClientListeners = new ClientListeners(system)) {
    this.system = system;
    this.checker = new RolloutChecker(system);
    this.#doors = listeners;
  }

  /** True if no node of the region has had a fault, so that its clients learn of each of its writes within milliseconds. */
  isSteady(world: World): boolean {
    const { faults, link } = this.system.plan;
    return faults.size === 0 && !link.faults.has('regionCrash') && !this.stoppedRegions.has(world);
  }

  /** True if both regions are steady, and have always received each other's writes without delay. */
  areConnected(one: World, other: World): boolean {
    const { faults } = this.system.plan.link;
    return this.isSteady(one) && this.isSteady(other) && (one === other || faults.size === 0);
  }

  async connect(world: World, random: SeededRandom, options: Partial<ConnectOptions> = {}): Promise<Caller> {
    const { queue } = this.system;
    const shape = { delayMs: { min: 0.1, max: 0.5 }, bytesPerMs: 125_000 };
    const roads = { to: new Road(queue, random.fork(), shape), from: new Road(queue, random.fork(), shape) };
    const process: UserProcess = new UserProcess({
      queue,
      random: random.fork(),
      dial: (url, listener) => this.#doors.dial(url, { process, listener, roads: () => roads }),
      onRun: () => this.system.owePromises(),
    });
    const endpoints = [...world.machines.keys()].map((node) => `ws://${node}/client`);
    return { db: await connectWith(process, { endpoints, connectTimeoutMs: 120_000, ...options }), process };
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.system.queue.after(ms, () => {
        resolve();
        this.system.owePromises();
      });
    });
  }

  /** Resolves when the condition holds, or after `limitMs`. */
  async until(condition: () => boolean, limitMs = 5_000): Promise<void> {
    for (let waitedMs = 0; waitedMs < limitMs && !condition(); waitedMs += lookEveryMs) await this.sleep(lookEveryMs);
  }

  /** Runs the simulation until the task has ended. */
  async complete(what: string, task: () => Promise<void>): Promise<void> {
    const { system, checker } = this;
    const state = { isOver: false };
    this.spawn(task().finally(() => (state.isOver = true)));
    while (!state.isOver && system.queue.nowMs < runMsMax) await system.run(system.queue.nowMs + lookEveryMs);
    if (!state.isOver) checker.violate('liveness', `${what} do not end`);
  }

  /** Runs a task concurrently. A refusal or a failed call ends it without a violation. */
  spawn(task: Promise<unknown>): void {
    void this.attempt(task);
    this.system.owePromises();
  }

  /** Resolves when the task has ended, even if it was refused or a call failed. Any other error is a violation. */
  async attempt(task: Promise<unknown>): Promise<void> {
    await task.catch((error: Error) => {
      if (error instanceof SkerryError || error instanceof DeliveryError) this.system.trace.line(error.message);
      else this.checker.violate('crash', error.stack ?? error.message);
    });
  }
}

/**
 * Returns a proxy of the client with some methods replaced, so that the checker sees what production code sends and
 * receives.
 */
export function tapped(db: Client, methods: Readonly<Partial<Record<keyof Client, unknown>>>): Client {
  return new Proxy(db, {
    get: (target, name): unknown => {
      const member: unknown = Object.hasOwn(methods, name) ? Reflect.get(methods, name) : Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

/** Replaces `validate`. Schemas are checked by the server, which the simulator leaves out. */
export function validateNothing(values: readonly unknown[]): Promise<unknown> {
  return Promise.resolve(values.map(() => ({ schemas: [], secret: false, violations: [] })));
}
