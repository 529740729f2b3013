import { hashText, randomChance, randomInt, randomPick, utf8Encode, type SeededRandom } from '@skerry/base';
import { SkerryError, type Client, type RegionCount } from '@skerry/client';
import { abortRollout, plan, promoteRollout, rolloutStatus, runRollout, startRollout } from '@skerry/delivery';
import type { Changes } from '../fleet/values.ts';
import { partitionCountIn } from '../splits.ts';
import type { World } from '../world.ts';
import { candidateMark } from './checker.ts';
import type { Write } from './ledger.ts';
import { prefix, type Stage } from './stage.ts';

/** Rollouts change these keys. They are never deleted, so the prefix is empty only in a replaced cluster. */
const rolloutKeys = ['default/mode', 'default/level'];
const groupNames = ['abc', 'def', 'gh'];

/** Keys that one writer changes, one write after the other. */
interface Group {
  readonly keys: readonly string[];
  /** The region in which the writer currently writes. */
  world: World;
  /**
   * The region that the writer moves to next, which may be its current one. Because it alternates between only two
   * regions, a move waits only for the writes since the previous move.
   */
  other: World;
  isRetired: boolean;
}

/**
 * The writers of a run. Their keys are disjoint, and a writer moves to another region only once that region has all of
 * its writes.
 */
export class Writers {
  /** While this is false, no writer changes its region. */
  mayMove = true;
  /** The region in which rollouts run. */
  readonly pipeline: World;
  readonly #stage: Stage;
  readonly #random: SeededRandom;
  readonly #groups: readonly Group[];
  #isPaused = false;
  #busyCount = 0;
  #valueCount = 0;
  /** For each group, a function that ends its think time early. */
  readonly #wakers = new Map<Group, () => void>();

  constructor(stage: Stage, random: SeededRandom) {
    const { worlds } = stage.system;
    this.#stage = stage;
    this.#random = random;
    this.pipeline = worlds.at(-1) as World;
    const layers = ['default', ...worlds.map(({ region }) => region)];
    this.#groups = groupNames.map((names, index) => ({
      keys: names.split('').flatMap((name, at) => (at === 0 ? layers : ['default']).map((layer) => `${layer}/${name}`)),
      world: worlds[index % worlds.length] as World,
      other: randomPick(random, worlds),
      isRetired: false,
    }));
  }

  /** Fills an empty prefix with one transaction, and waits until every region has it. */
  async fill(): Promise<void> {
    const some = this.#groups.flatMap(({ keys }) => keys).filter(() => randomChance(this.#random, 0.6));
    await this.#stage.store(this.pipeline, new Map([...rolloutKeys, ...some].map((key) => [key, this.#newValue(key)])));
    await this.settle();
  }

  start(): void {
    const { fleet, plan } = this.#stage;
    const think = (group: Group): Promise<void> => {
      const woken = new Promise<void>((resolve) => this.#wakers.set(group, resolve));
      return Promise.race([woken, this.#stage.sleep(randomInt(this.#random, 1, plan.thinkMsMax))]);
    };
    for (const group of this.#groups)
      fleet.spawn(
        this.#repeat(
          () => think(group),
          () => this.#writeBurst(group),
        ),
      );
    const wait = (): Promise<void> => this.#stage.sleep(randomInt(this.#random, 200, 900));
    if (plan.hasRollouts) fleet.spawn(this.#repeat(wait, () => this.#rollOut()));
  }

  /**
   * Makes a random writer start its next burst now. Writes dominate the cost of a run, so they are concentrated around
   * faults.
   */
  hurry(): void {
    this.#wakers.get(randomPick(this.#random, this.#groups))?.();
  }

  /** Resolves when no write is in progress. None starts until {@link resume}. */
  async pause(): Promise<void> {
    this.#isPaused = true;
    await this.#stage.until(() => this.#busyCount === 0);
  }

  resume(): void {
    this.#isPaused = false;
  }

  /** Waits until every region has every write. */
  async settle(): Promise<void> {
    const { living } = this.#stage;
    await Promise.all(
      living.map(async (world) => {
        while ((await this.#replicate(world, 'all')).length < living.length) await this.#stage.sleep(100);
      }),
    );
  }

  /** Moves the writers out of a region that has lost its disks. A writer that lost writes stops, as its next ones would be concurrent with them. */
  leave(world: World, lost: readonly Write[]): void {
    for (const group of this.#groups) {
      group.isRetired ||= lost.some(({ changes }) => group.keys.some((key) => changes.has(key)));
      if (group.world === world) group.world = this.pipeline;
      group.other = group.world;
    }
  }

  async #repeat(wait: () => Promise<void>, step: () => Promise<void>): Promise<void> {
    const stage = this.#stage;
    while (!stage.fleet.isStopped) {
      await wait();
      if (this.#isPaused || stage.fleet.isStopped) continue;
      this.#busyCount++;
      await stage.fleet.attempt(step());
      this.#busyCount--;
    }
  }

  async #writeBurst(group: Group): Promise<void> {
    const random = this.#random;
    for (let left = randomPick(random, [1, 1, 2, 4]); left > 0 && !group.isRetired; left--) {
      // Mark the group as retired first, so that it stays retired if the call throws.
      group.isRetired = true;
      group.isRetired = !(await this.#stage.store(group.world, this.#drawChanges(group)));
    }
    if (!this.mayMove || group.other === group.world || !randomChance(random, 0.15)) return;
    if (!(await this.#replicate(group.world, 2)).includes(group.other.region)) return;
    [group.world, group.other] = [group.other, group.world];
    this.#stage.system.sometimes.saw('writer moved to another region');
  }

  #drawChanges({ keys, world }: Group): Changes {
    const random = this.#random;
    const { ledger, system } = this.#stage;
    const share = randomPick(random, [0, 0.4, 0.4, 0.9]);
    const chosen = new Set([randomPick(random, keys), ...keys.filter(() => randomChance(random, share))]);
    if (new Set([...chosen].map((key) => partitionOf(prefix + key, partitionCountIn(world)))).size > 1)
      system.sometimes.saw('transaction across partitions');
    const isDeleted = (key: string): boolean => ledger.valueOf(key) !== null && randomChance(random, 0.3);
    return new Map([...chosen].map((key) => [key, isDeleted(key) ? null : this.#newValue(key)]));
  }

  /** A value names its layer, so that it identifies its key in a merged version too. */
  #newValue(key: string): string {
    return `${key.startsWith('default/') ? 'v' : `${key.split('/')[0]}v`}${++this.#valueCount}`;
  }

  /** Returns regions that have all earlier writes of `world`. */
  async #replicate(world: World, regions: RegionCount): Promise<readonly string[]> {
    const db = await this.#stage.clientIn(world);
    const result = await db.replicated({ regions, blocking: false, timeoutMs: 1_000 }).catch((error: unknown) => {
      // A rebuilt region that is cut off does not know the voters, and the session may have seen writes of its earlier life.
      if (!(error instanceof SkerryError) || !['UPGRADE_FIRST', 'WRITES_LOST'].includes(error.code)) throw error;
    });
    return result?.valid === true ? [...new Set([world.region, ...result.replicatedTo])] : [];
  }

  /** Keeps a candidate running on the instances for a while, so that the other writers' changes are hotfixes of other keys. */
  async #rollOut(): Promise<void> {
    const [stage, random] = [this.#stage, this.#random];
    const db: Client = await stage.clientIn(this.pipeline);
    const options = { wallClock: () => Math.round(stage.system.queue.nowMs), confirmMs: 300 };
    const value = `${candidateMark}${++this.#valueCount}`;
    const files = new Map(rolloutKeys.map((key) => [key, utf8Encode(value)]));
    const settings = {
      stages: [{ percent: 100 }],
      untested: 'warn' as const,
      bakeMs: 30_000,
      deadlineMs: 60_000,
      tolerate: { percent: 100 },
      hasGate: false,
      hold: true,
    };
    const id = await startRollout(db, await plan(db, files, { prefix }), { ...options, settings, drift: 'overwrite' });
    stage.system.trace.line(`writer starts the rollout of ${value}`);
    const controller = stage.fleet.attempt(runRollout(db, prefix, { ...options, id }));
    await stage.sleep(randomInt(random, 100, 400));
    this.hurry();
    await stage.until(() => this.#isPaused, randomInt(random, 500, 2_500));
    if (randomChance(random, 0.3)) {
      stage.promoted.add(value);
      stage.record(this.pipeline, new Map(rolloutKeys.map((key) => [key, value])));
      await stage.fleet.attempt(promoteRollout(db, prefix, { ...options, force: true }));
    }
    while ((await rolloutStatus(db, prefix)).open !== null)
      await stage.fleet.attempt(abortRollout(db, prefix, options));
    await controller;
    stage.system.trace.line(`writer has ended the rollout of ${value}`);
  }
}

function partitionOf(key: string, partitionCount: number): number {
  return hashText(key) % partitionCount;
}

/** The first key of the partition that consists of `start` and a number. */
export function keyIn(start: string, partition: number, partitionCount: number): string {
  for (let number = 0; ; number++) if (partitionOf(start + number, partitionCount) === partition) return start + number;
}
