import { randomPick, type SeededRandom } from '@skerry/base';
import { Watcher } from './watcher.ts';
import { sleep } from '../framework/time.ts';
import { judgeCopy, judgeWatch } from '../judges/judge-watches.ts';
import { storedCopies } from '../placement.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';

/** The wait between checks. */
const restMs = 400;
const catchUpMsMax = 20_000;

/** The watchers of all regions (I16); some regions have none. */
export class Watchers {
  readonly #system: System;
  readonly #watchers: readonly Watcher[];

  constructor(system: System, random: SeededRandom) {
    this.#system = system;
    this.#watchers = system.worlds.flatMap((world) =>
      Array.from({ length: randomPick(random, [0, 0, 1, 2]) }, () => new Watcher(world, random.fork())),
    );
  }

  /** Checks all watchers. Call it after the cluster has converged. Other workloads may still write, and leases may expire. */
  async check(): Promise<RunViolation[]> {
    if (this.#watchers.length === 0) return [];
    const { queue } = this.#system;
    for (const watcher of this.#watchers) watcher.finish();
    const endMs = queue.nowMs + catchUpMsMax;
    let stale: string[];
    do {
      await sleep(this.#system, restMs);
      stale = this.#watchers.flatMap((watcher) => judgeCopy(watcher, storedCopies(watcher.world)[0]?.found ?? []));
    } while (stale.length > 0 && queue.nowMs < endMs);
    for (const watcher of this.#watchers) watcher.stop();
    for (const world of this.#system.worlds) world.observeUnsaved();
    return [...this.#watchers.flatMap(judgeWatch), ...stale].map((message) => ({ invariant: 'I16', message }));
  }
}
