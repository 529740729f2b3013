import type { SeededRandom } from '@skerry/base';
import {
  Instance,
  quickFailover,
  type InstanceDisk,
  type InstanceHooks,
  type InstanceShape,
  type Version,
} from '../fleet/instance.ts';
import { directoriesOf, merge } from '../fleet/layers.ts';
import { valuesText, type Values } from '../fleet/values.ts';
import type { World } from '../world.ts';
import { candidateMark, VersionChecker } from './checker.ts';
import { prefix, type Stage } from './stage.ts';

export type HostShape = Pick<InstanceShape, 'name' | 'home' | 'layers' | 'isBinding'>;

/** A host with a disk, on which one instance after the other runs. It checks their versions against I24, across the restarts. */
export class Host implements InstanceHooks {
  readonly shape: HostShape;
  /** When the current process last reported that its node is behind. */
  behindMs: number = -Infinity;
  /** If true, the instance fails its health check while it runs a candidate. */
  rejectsCandidates = false;
  /** Called once, after the next switch to a version. */
  onRun: (() => void) | null = null;
  readonly #stage: Stage;
  readonly #random: SeededRandom;
  #checker: VersionChecker;
  readonly #disk: InstanceDisk = { saved: null };
  #instance: Instance | null = null;
  #unreachable: readonly World[] = [];
  /** The stored values have changed since the running candidate began. */
  #hasHotfix = false;
  /** The kinds of violation that were reported. Each is reported once, because one fault often spoils many later versions. */
  readonly #reported = new Set<string>();

  constructor(stage: Stage, shape: HostShape, random: SeededRandom) {
    this.#stage = stage;
    this.shape = shape;
    this.#random = random;
    this.#checker = this.#newChecker();
  }

  /** The values that the current instance runs, or null until it has any. */
  get values(): Values | null {
    return this.#instance?.values ?? null;
  }

  get isUp(): boolean {
    return this.#instance !== null;
  }

  get isOnCandidate(): boolean {
    return this.values !== null && this.#stage.isCandidate(this.values);
  }

  /** The region that the instance is connected to, or null. */
  get region(): string | null {
    return this.#instance?.region ?? null;
  }

  /** The version that the instance should run if the prefix holds `stored`. */
  viewOf(stored: Values): Values {
    return merge(this.#directories, stored);
  }

  start(): void {
    const { system, fleet } = this.#stage;
    const { home, isBinding } = this.shape;
    const checks = { healthIntervalMs: 250, healthMisses: 1 };
    const shape = { ...this.shape, prefix, failover: quickFailover, checks, hasSlowSteps: true };
    this.#instance = new Instance(fleet, shape, { random: this.#random.fork(), hooks: this, disk: this.#disk });
    this.#instance.setUnreachable(this.#unreachable);
    if (this.#disk.saved !== null) system.sometimes.saw('instance restarted from its disk');
    if (this.#disk.saved !== null && this.#unreachable.includes(home))
      system.sometimes.saw('instance restarted without its home region');
    // A binding has no cache here, so it keeps no state across restarts.
    if (isBinding) this.#checker = this.#newChecker();
    fleet.spawn(this.#instance.start());
  }

  crash(): void {
    const { sometimes } = this.#stage.system;
    sometimes.saw('instance crashed');
    if (this.#hasHotfix && !this.shape.isBinding) sometimes.saw('instance crashed on a candidate with a hotfix');
    this.#instance?.crash();
    this.#instance = null;
    this.behindMs = -Infinity;
    this.#hasHotfix = false;
  }

  /** Cuts the host off from exactly these regions. */
  setUnreachable(worlds: readonly World[]): void {
    this.#unreachable = worlds;
    this.#instance?.setUnreachable(worlds);
  }

  get #directories(): string[] {
    return directoriesOf(this.shape.layers, this.shape.home.region);
  }

  #newChecker(): VersionChecker {
    const checker = new VersionChecker(this.#stage.ledger, this.#directories);
    checker.regions.add(this.shape.home.region);
    return checker;
  }

  isHealthy(): boolean {
    return !(this.rejectsCandidates && this.isOnCandidate);
  }

  onMove(region: string): void {
    const isHome = region === this.shape.home.region;
    this.#stage.system.sometimes.saw(isHome ? 'client returned to its home region' : 'client left its home region');
    this.#checker.regions.add(region);
  }

  onProblem(kind: string, message: string): void {
    const { system, plan } = this.#stage;
    if (kind === 'behind') {
      this.behindMs = system.queue.nowMs;
      system.sometimes.saw('instance reported a lagging node');
    }
    if (kind !== 'reset') return;
    this.#checker.noteReset(system.evicted);
    if (system.evicted.size > 0) system.sometimes.saw('instance gave up the values of an evicted region');
    else if (plan.disaster === null)
      this.#violate('false reset', `no region has lost anything, but it reports: ${message}`);
  }

  activate({ values, rollout }: Version): void {
    const { queue, sometimes } = this.#stage.system;
    const text = valuesText(values);
    this.#count(values);
    const checker = this.#checker;
    if (this.region !== null) checker.regions.add(this.region);
    // The check waits for listeners that are already queued, such as the report of a reset.
    queue.after(0, () => {
      const { hasGivenUp } = checker;
      const finding = checker.check({ values, isStored: rollout === null });
      if (finding !== null) this.#violate(finding.kind, `${finding.message}; it runs ${text || 'nothing'}`);
      if (checker.hasGivenUp && !hasGivenUp) sometimes.saw('instance took the state after a loss');
    });
    this.onRun?.();
    this.onRun = null;
  }

  /** Updates the coverage counters for a switch to `values`. */
  #count(values: Values): void {
    const { sometimes, worlds } = this.#stage.system;
    const isCandidate = this.#stage.isCandidate(values);
    const stored = (all: Values): string =>
      valuesText(new Map([...all].filter(([, one]) => !one.startsWith(candidateMark))));
    const isHotfix = isCandidate && this.isOnCandidate && stored(values) !== stored(this.values ?? values);
    sometimes.saw('version checked');
    if (isCandidate && !this.isOnCandidate) sometimes.saw('candidate run');
    if (isHotfix) sometimes.saw('hotfix run with a candidate');
    if (!isCandidate && this.#hasHotfix && this.#unreachable.length === worlds.length)
      sometimes.saw('return from a candidate with a hotfix while cut off');
    this.#hasHotfix = isCandidate && (this.#hasHotfix || isHotfix);
  }

  #violate(kind: string, message: string): void {
    if (this.#reported.has(kind)) return;
    this.#reported.add(kind);
    this.#stage.violate(kind, `${this.shape.name}: ${message}`);
  }
}
