import { inspect } from 'node:util';
import { randomInt, type SeededRandom } from '@skerry/base';
import type { Client, OpenCall } from '@skerry/client';
import { obstacleToServing } from '../cluster/conditions.ts';
import type { ClusterOptions } from '../cluster/api.ts';
import { VirtualCluster } from '../cluster/virtual-cluster.ts';
import { streamOf } from '../faults/schedule.ts';
import { startWallMs } from '../time/wall-clock.ts';
import { AimedFaults, timeText } from './aimed-faults.ts';
import type { FaultKind, Scenario, SimulatedCluster } from './api.ts';

export interface RunOptions extends ClusterOptions {
  readonly seed: number;
  readonly latencyMs: number;
  readonly faults: readonly FaultKind[];
  readonly timeLimitMs: number;
}

const yearMs = 365 * 86_400_000;
/** A client returns to its home region once that has been healthy for 10 seconds. One that the test has closed never does. */
const returnMsMax = 15_000;
const convergeMsMax = 60_000;
const namedCallsMax = 10;

/** The cluster of one run of `simulate`. */
export class SimulationRun extends VirtualCluster implements SimulatedCluster {
  /** The faults so far, each with its time. */
  readonly faults: string[] = [];
  readonly #options: RunOptions;
  readonly #random: SeededRandom;
  /** The wall clock when the scenario begins. It lies in the past, so that a deadline from `Date.now()` has not expired. */
  readonly #beginWallMs: number;
  #beginMs = 0;
  /** True while a call of `withFaults` is open. */
  #hasFaults = false;
  #hasEnded = false;

  constructor(options: RunOptions) {
    const random = streamOf(options.seed, 'faults');
    const wallMs = startWallMs + randomInt(random, 0, yearMs);
    super({ ...options, wallMs, hasJitter: true, hasDistinctNodes: true });
    this.#options = options;
    this.#random = random;
    this.#beginWallMs = wallMs;
    this.clientWallMs = this.now;
  }

  readonly now = (): number => this.#beginWallMs + Math.floor(this.nowMs - this.#beginMs);

  readonly sleep = async (ms: number): Promise<void> => {
    await this.#unlessEnded(this.advance(checkDelay('sleep', ms)));
  };

  readonly timeout = (ms: number): AbortSignal => {
    const controller = new AbortController();
    this.queue.after(checkDelay('timeout', ms), () => {
      controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
      this.queue.owePromises();
    });
    return controller.signal;
  };

  /** Starts the cluster, and lets virtual time pass until the scenario has settled. */
  async run(scenario: Scenario): Promise<void> {
    const { timeLimitMs } = this.#options;
    await this.start({ isRealTime: false });
    this.#beginMs = this.nowMs;
    const result = (async () => scenario(this))();
    let isSettled = false;
    void Promise.allSettled([result]).then(() => (isSettled = true));
    const isWaiting = (): boolean => this.#openCount > 0;
    const isInTime = await this.driver
      .until(() => isSettled, timeLimitMs, isWaiting)
      .finally(() => (this.#hasEnded = true));
    if (isInTime) {
      await result;
      if (this.#hasFaults) throw new Error('the test has returned while withFaults was running; await that call');
      return;
    }
    const cause =
      this.#openCount > 0
        ? `still open: ${openCallsText(this.clients)}`
        : 'no call or watch is open, so the test waits for sleep(), for real I/O or a real timer, or for nothing';
    throw new Error(`the run did not finish within ${timeText(timeLimitMs)} of virtual time (timeLimitMs); ${cause}`);
  }

  async withFaults<T>(action: () => T | PromiseLike<T>): Promise<T> {
    if (typeof action !== 'function') throw new TypeError('withFaults takes a function, such as () => signUp(db)');
    if (this.#hasFaults) throw new Error('withFaults is already running; start concurrent work inside one call');
    this.#hasFaults = true;
    return this.#unlessEnded(this.#runWithFaults(action)).finally(() => (this.#hasFaults = false));
  }

  async #runWithFaults<T>(action: () => T | PromiseLike<T>): Promise<T> {
    this.driver.throwIfStopped();
    const report = (fault: string): void => void this.faults.push(`${timeText(this.nowMs - this.#beginMs)}: ${fault}`);
    const { queue, regions, links } = this;
    const { latencyMs, faults: kinds } = this.#options;
    const faultCount = this.faults.length;
    const faults = new AimedFaults({ queue, regions, links, latencyMs, kinds, random: this.#random.fork(), report });
    try {
      return await action();
    } finally {
      faults.end();
      if (this.faults.length > faultCount) report('The faults ended.');
      await this.#recover();
    }
  }

  /** A call after `withFaults` must not time out, or meet a write that was still on its way. */
  async #recover(): Promise<void> {
    const serving = this.regions.filter(({ machines }) => [...machines.values()].some(({ isUp }) => isUp));
    const returning = [...this.clients].filter(({ home }) => serving.some(({ region }) => region === home));
    const isCalm = (): boolean =>
      returning.every(({ home, connection }) => connection?.region === home) &&
      this.listeners.isIdle &&
      serving.every((region) => obstacleToServing(region) === null);
    await this.driver.until(isCalm, returnMsMax);
    await this.converged({ timeoutMs: convergeMsMax });
  }

  /** Work that the test has left behind stops when its run ends, without an unhandled rejection. */
  async #unlessEnded<T>(work: Promise<T>): Promise<T> {
    return work.catch((error: unknown) => {
      if (!this.#hasEnded) throw error;
      return new Promise<never>(() => {});
    });
  }

  get #openCount(): number {
    let count = 0;
    for (const client of this.clients) count += client.openCount;
    return count;
  }
}

/** Lists the open calls, such as `get "k" (client of eu), 2 times`. */
function openCallsText(clients: Iterable<Client>): string {
  const counts = new Map<string, number>();
  for (const { home, openCalls, openCount } of clients)
    for (let at = 0; at < openCount; at++) {
      const call = openCalls[at];
      const text = `${call === undefined ? 'a watch or a call through inRegion()' : callText(call)} (client of ${home})`;
      counts.set(text, (counts.get(text) ?? 0) + 1);
    }
  const texts = [...counts].map(([text, count]) => (count === 1 ? text : `${text}, ${count} times`));
  const more = texts.length > namedCallsMax ? [`and ${texts.length - namedCallsMax} more`] : [];
  return [...texts.slice(0, namedCallsMax), ...more].join('; ');
}

function callText({ operation, regions }: OpenCall): string {
  const { key, prefix, then } = operation as { key?: string; prefix?: string; then?: readonly { key: string }[] };
  const target = key ?? prefix ?? then?.[0]?.key;
  const words = [operation.kind, target && JSON.stringify(target), regions && `with regions: ${inspect(regions)}`];
  return words.filter(Boolean).join(' ');
}

function checkDelay(call: string, ms: number): number {
  if (!Number.isFinite(ms) || ms < 0) throw new TypeError(`${call} takes a number of milliseconds, not ${inspect(ms)}`);
  return Math.max(1, ms);
}
