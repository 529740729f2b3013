import type { SeededRandom } from '@skerry/base';
import { SkerryError, type Client, type ConnectOptions } from '@skerry/client';
import { DeliveryError } from '@skerry/delivery';
import { ClientListeners, type UserProcess } from '@skerry/testing/internal';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';

/** A real client in a process of its own. */
export interface Caller {
  readonly db: Client;
  readonly process: UserProcess;
}

/** Longer than any run, so that stalling a process for this long simulates a crash. */
export const foreverMs = 1e9;

const runMsMax = 600_000;
const violationsMax = 20;
const lookEveryMs = 100;

/** The processes and tasks of one workload, and the violations that they have found. */
export class Fleet {
  readonly system: System;
  readonly violations: RunViolation[] = [];
  /** True once the faults have ended. No new task starts after that. */
  isStopped = false;
  readonly #doors: ClientListeners;

  constructor(system: System, listeners: ClientListeners = system.listeners) {
    this.system = system;
    this.#doors = listeners;
  }

  /** Reports a violation. It also writes it to the trace, where it appears after its cause. */
  violate(invariant: string, message: string): void {
    const { trace, queue } = this.system;
    if (this.violations.length >= violationsMax) return;
    trace.line(`violation ${invariant}: ${message}`);
    this.violations.push({ invariant, message: `at ${Math.round(queue.nowMs)} ms, ${message}` });
  }

  newProcess(home: World, random: SeededRandom): RoamingProcess {
    const options = { doors: this.#doors, home, random: random.fork(), delayMs: { min: 2, max: 8 }, clockRate: 1 };
    return new RoamingProcess(this.system, options);
  }

  async connect(world: World, random: SeededRandom, options: Partial<ConnectOptions> = {}): Promise<Caller> {
    const host = this.newProcess(world, random);
    return { db: await host.connect(options), process: host.process };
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
    const { system } = this;
    const state = { isOver: false };
    this.spawn(task().finally(() => (state.isOver = true)));
    while (!state.isOver && system.queue.nowMs < runMsMax) await system.run(system.queue.nowMs + lookEveryMs);
    if (!state.isOver) this.violate('liveness', `${what} do not end`);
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
      else this.violate('crash', error.stack ?? error.message);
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
