import type { SeededRandom } from '@skerry/base';
import { connectWith, SkerryError, type Client } from '@skerry/client';
import { proxyOf, Road, UserProcess, type ClientListeners } from '@skerry/testing/internal';
import { until } from '../framework/time.ts';
import { waitingForSpace } from '../shared-fate/patient-client.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

export const lookEveryMs = 200;
const waitMsMax = 80_000;

/** A real client in one region. */
export interface Caller {
  readonly world: World;
  readonly db: Client;
  readonly process: UserProcess;
}

/** The real clients of a run, and the tasks in which they make their calls. */
export class Callers {
  readonly doors: ClientListeners;
  readonly all: Caller[] = [];
  readonly violations: RunViolation[] = [];
  /** The tasks that have not ended. */
  openCount = 0;
  readonly #system: System;

  constructor(system: System) {
    this.#system = system;
    this.doors = system.listeners;
  }

  /** The client's wall clock is `aheadMs` ahead of true time. */
  async connect(world: World, random: SeededRandom, aheadMs = 0): Promise<Caller> {
    const { queue } = this.#system;
    const shape = { delayMs: { min: 0.1, max: 0.5 }, bytesPerMs: 125_000 };
    const roads = { to: new Road(queue, random.fork(), shape), from: new Road(queue, random.fork(), shape) };
    const process: UserProcess = new UserProcess({
      queue,
      random: random.fork(),
      dial: (url, listener) => this.doors.dial(url, { process, listener, roads: () => roads }),
      onRun: () => this.#system.owePromises(),
    });
    const endpoints = [...world.machines.keys()].map((node) => `ws://${node}/client`);
    const host = proxyOf(process, { stampMs: () => process.stampMs() + aheadMs });
    const db = await connectWith(host, {
      endpoints,
      connectTimeoutMs: 120_000,
      timeoutMs: Infinity,
      onWarning: () => {},
    });
    const caller = { world, db: waitingForSpace(this.#system, db), process };
    this.all.push(caller);
    return caller;
  }

  spawn(task: Promise<void>): void {
    this.openCount++;
    void task
      .catch((error: Error) => this.violations.push({ invariant: 'crash', message: error.stack ?? error.message }))
      .finally(() => this.openCount--);
    this.#system.owePromises();
  }

  /** Waits until `isDone`, and otherwise records `problem` as a violation of liveness. */
  async until(isDone: () => boolean, problem: string): Promise<void> {
    if (!(await until(this.#system, isDone, waitMsMax)))
      this.violations.push({ invariant: 'liveness', message: `long after the last fault, ${problem}` });
  }

  /** Waits until every task has ended. */
  idle(): Promise<void> {
    return this.until(() => this.openCount === 0, 'calls are still open');
  }

  async close(): Promise<void> {
    for (const { db } of this.all) await db.close({ force: true });
  }
}

/** Ignores a `SkerryError`, because a rejected call guarantees nothing. Rethrows any other error. */
export function ignoreRejected(error: unknown): undefined {
  if (!(error instanceof SkerryError)) throw error;
  return undefined;
}
