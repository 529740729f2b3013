import type { SeededRandom } from '@skerry/base';
import {
  SkerryError,
  type Client,
  type ConnectOptions,
  type Txn,
  type TxnOptions,
  type TxnResponse,
} from '@skerry/client';
import { DeliveryError, type RolloutOptions } from '@skerry/delivery';
import { startWallMs, type Machine, type UserProcess } from '@skerry/testing/internal';
import type { FaultControl } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';
import { membersOf } from './region-state.ts';

/** A real client in a process of its own. */
export interface Caller {
  readonly db: Client;
  readonly process: UserProcess;
}

/** Longer than any run, so that stalling a process for this long simulates a crash. */
export const foreverMs = 1e9;

const violationsMax = 20;

/** The processes and tasks of one workload, and the violations that they have found. */
export class Fleet {
  readonly system: System;
  readonly violations: RunViolation[] = [];
  /** True once the work under faults has ended. No new task starts after that. */
  isStopped = false;
  readonly #processes: RoamingProcess[] = [];
  #isClosed = false;

  constructor(system: System) {
    this.system = system;
  }

  /** Reports a violation. It also writes it to the trace, where it appears after its cause. */
  violate(invariant: string, message: string): void {
    const { trace, queue } = this.system;
    if (this.violations.length >= violationsMax) return;
    trace.line(`violation ${invariant}: ${message}`);
    this.violations.push({ invariant, message: `at ${Math.round(queue.nowMs)} ms, ${message}` });
  }

  newProcess(home: World, random: SeededRandom): RoamingProcess {
    const options = {
      doors: this.system.listeners,
      home,
      random: random.fork(),
      delayMs: { min: 2, max: 8 },
      clockRate: 1,
    };
    const process = new RoamingProcess(this.system, options);
    this.#processes.push(process);
    return process;
  }

  async connect(world: World, random: SeededRandom, options: Partial<ConnectOptions> = {}): Promise<Caller> {
    const host = this.newProcess(world, random);
    return { db: await host.connect(options), process: host.process };
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.system, ms);
  }

  /** Resolves when the condition holds, or after `limitMs`. */
  async until(condition: () => boolean, limitMs = 5_000): Promise<void> {
    await until(this.system, condition, limitMs);
  }

  /** Calls `look` periodically, until {@link close}. */
  repeat(everyMs: number, look: () => void): void {
    this.system.queue.after(everyMs, () => {
      if (this.#isClosed) return;
      look();
      this.repeat(everyMs, look);
    });
  }

  /** Runs a workload's preparation without random faults, once all regions know each other and their voters. */
  async prepare(faults: FaultControl, task: () => Promise<void>): Promise<void> {
    const { worlds } = this.system;
    const isReady = ({ core }: Machine): boolean =>
      core?.status.regions().length === worlds.length && core.status.votingRegions().voters.length > 0;
    const resume = faults.suspend();
    await this.until(() => worlds.flatMap(membersOf).every(isReady), Infinity);
    await task();
    resume();
  }

  /** Ends all processes, so that they do not disturb the last checks of other workloads. */
  close(): void {
    this.#isClosed = true;
    for (const process of this.#processes) process.pause(foreverMs);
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

/** Makes an override of `txn` for `proxyOf`. The delivery package never uses the builder. */
export function txnOverride(send: (txn: Txn, options: TxnOptions) => Promise<TxnResponse>): Client['txn'] {
  return send as Client['txn'];
}

/** The options of an operator's command in a region. */
export function commandOptions(world: World): Required<Pick<RolloutOptions, 'author' | 'wallClock' | 'confirmMs'>> {
  // A confirmation can cross two slow lines, and one of them may be congested.
  const confirmMs = 600 + 3 * (world.plan.slowLinks?.roundTripMs ?? 0);
  return { author: world.region, wallClock: () => startWallMs + Math.round(world.queue.nowMs), confirmMs };
}
