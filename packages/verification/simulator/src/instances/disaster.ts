import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { ask } from '../clients/retrying-read.ts';
import { cutOffRegion } from '../fleet/outages.ts';
import { commit, storedValues } from '../fleet/values.ts';
import { backupOf, loseDisks, type Disks } from '../faults/lost-disks.ts';
import type { World } from '../world.ts';
import type { Host } from './host.ts';
import type { Write } from './ledger.ts';
import type { DisasterKind } from './plan.ts';
import { prefix, type Stage } from './stage.ts';
import type { Writers } from './writers.ts';

interface DisasterOptions {
  readonly writers: Writers;
  readonly hosts: readonly Host[];
  readonly random: SeededRandom;
}

/**
 * Destroys the disks of one region or of all regions. The cluster's other faults must be healed meanwhile, but the
 * instances' faults may continue. Every region has every write at the start, and the writes that are meant to be lost
 * cannot leave their regions, so the ledger knows exactly which writes are lost.
 */
export class Disaster {
  readonly #stage: Stage;
  readonly #writers: Writers;
  readonly #hosts: readonly Host[];
  readonly #random: SeededRandom;

  constructor(stage: Stage, { writers, hosts, random }: DisasterOptions) {
    this.#stage = stage;
    this.#writers = writers;
    this.#hosts = hosts;
    this.#random = random;
  }

  /** Runs the disaster. The writers resume afterwards, unless the cluster is to stay empty. */
  async strike(kind: DisasterKind): Promise<void> {
    await this.#writers.pause();
    await this.#writers.settle();
    await (kind.startsWith('cluster') ? this.#loseCluster(kind) : this.#loseRegion(kind));
    this.#stage.system.sometimes.saw(counterNames[kind]);
    if (kind !== 'clusterEmptied') this.#writers.resume();
  }

  async #loseCluster(kind: DisasterKind): Promise<void> {
    const [stage, writers] = [this.#stage, this.#writers];
    const { worlds, trace } = stage.system;
    const keys = await storedValues(await stage.clientIn(writers.pipeline), prefix);
    const disks = new Map(worlds.map((world) => [world, kind === 'clusterRewound' ? backupOf(world) : null]));
    const backedUp = stage.ledger.lastWrite;
    await this.#writeDoomed();
    this.#lose(kind, stage.ledger.lose(kind === 'clusterRestored' || kind === 'clusterRewound' ? backedUp : 0, null));
    await this.#restart(disks);
    if (kind === 'clusterRewound') return;
    await stage.sleep(randomInt(this.#random, 0, 2_500));
    if (kind === 'clusterReplaced') return writers.fill();
    if (kind === 'clusterEmptied') return;
    trace.line(`writer restores the keys as of write ${backedUp}`);
    while ((await commit(await stage.clientIn(writers.pipeline), prefix, keys)) !== 'applied') await stage.sleep(100);
    await writers.settle();
  }

  async #loseRegion(kind: DisasterKind): Promise<void> {
    const [stage, writers] = [this.#stage, this.#writers];
    const others = stage.living.filter((world) => world !== writers.pipeline);
    const victim = randomPick(this.#random, others);
    const backup = kind === 'regionRewound' ? backupOf(victim) : null;
    const replicated = stage.ledger.lastWrite;
    const heal = cutOffRegion(stage.system, victim);
    if (kind !== 'regionRefilled') await this.#writeDoomed();
    const lost = kind === 'regionRefilled' ? [] : stage.ledger.lose(replicated, victim.region);
    this.#lose(`${kind} ${victim.region}`, lost);
    writers.leave(victim, lost);
    if (kind === 'regionEvicted') return this.#evict(victim);
    await this.#restart(new Map([[victim, backup]]));
    // Keep the links cut for a while, so that instances find the region serving before it has recovered any data.
    await stage.sleep(randomInt(this.#random, 0, 2_500));
    heal();
  }

  async #writeDoomed(): Promise<void> {
    const writers = this.#writers;
    writers.mayMove = false;
    writers.resume();
    for (let left = randomInt(this.#random, 2, 5); left > 0; left--) {
      writers.hurry();
      await this.#stage.sleep(randomInt(this.#random, 50, 200));
    }
    await writers.pause();
    await this.#stage.sleep(randomInt(this.#random, 0, 100));
    writers.mayMove = true;
  }

  #lose(what: string, lost: readonly Write[]): void {
    const numbers = lost.map(({ number }) => number).sort((a, b) => a - b);
    this.#stage.system.trace.line(`fault ${what}; lost writes: ${numbers.join(' ') || 'none'}`);
  }

  /** Restarts each region from its backup, or empty if it has none. Also restarts some of the regions' instances. */
  async #restart(backups: ReadonlyMap<World, Disks | null>): Promise<void> {
    for (const [world, backup] of backups) loseDisks(world, backup);
    await this.#stage.closeClients();
    // Frames of the old nodes must not reach the new ones, or they would bring back writes that the ledger counts as lost.
    for (const { region } of backups.keys()) this.#stage.system.links?.forgetFrames(region);
    await this.#stage.sleep(randomInt(this.#random, 1_000, 1_500));
    for (const world of backups.keys()) for (const machine of world.machines.values()) world.start(machine);
    if (!this.#stage.plan.hasRestarts) return;
    // A restarted instance can detect the region's loss only from the state on its own disk.
    for (const host of this.#hosts) {
      if (!host.isUp || !backups.has(host.shape.home) || randomChance(this.#random, 0.6)) continue;
      host.crash();
      host.start();
    }
  }

  async #evict(victim: World): Promise<void> {
    const stage = this.#stage;
    for (const machine of victim.machines.values()) victim.crash(machine, true);
    victim.members.clear();
    victim.isGone = true;
    stage.living = stage.living.filter((world) => world !== victim);
    await stage.closeClients();
    await stage.sleep(randomInt(this.#random, 0, 2_000));
    let isDone = false;
    ask({
      world: this.#writers.pipeline,
      random: this.#random,
      request: { operation: { kind: 'evictRegion', region: victim.region }, timeoutMs: 3_000 },
      pickNode: ({ members }) => randomPick(this.#random, [...members]),
      onAnswer: ({ kind }) => (isDone = kind === 'done'),
    });
    await stage.until(() => isDone);
    stage.system.trace.line(`fault ${victim.region} is evicted`);
  }
}

const counterNames = {
  clusterRestored: 'cluster restored from a backup',
  clusterRewound: 'cluster restored in place',
  clusterReplaced: 'cluster replaced',
  clusterEmptied: 'cluster left empty',
  regionEvicted: 'region evicted',
  regionRebuilt: 'region rebuilt',
  regionRewound: 'region restored with --restored',
  regionRefilled: 'region refilled without loss',
} as const;
