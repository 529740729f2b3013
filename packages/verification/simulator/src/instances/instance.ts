import { randomChance, randomInt, type SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import { bindConfig, followPrefix, type PrefixVersion, type RolloutOptions, type StandardSchema } from '@skerry/config';
import { prefix, textOf, valuesText, type Values } from '../rollouts/values.ts';
import { foreverMs } from '../rollouts/fleet.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';
import { candidateMark, VersionChecker, type Run } from './checker.ts';
import type { Stage } from './stage.ts';

/** Failovers and returns are several seconds faster than by default, so that a short run has several. */
const timing = { regionGoneMs: 150, returnAfterMs: 600, returnProbeEveryMs: 300, idleMs: 500 };
const layers = ['default', '{region}'];

export interface InstanceShape {
  readonly name: string;
  readonly home: World;
  /**
   * True if the instance uses `bindConfig` instead of `followPrefix`. A binding has no cache here, so it keeps no state
   * across restarts.
   */
  readonly isBinding: boolean;
  readonly hasLayers: boolean;
}

/** One process of an instance. After a crash, the instance drops it and ignores its callbacks. */
interface Process {
  readonly host: RoamingProcess;
  db: Client | null;
}

/** A simulated application instance and its disk, across all its restarts. */
export class Instance {
  readonly shape: InstanceShape;
  /** The values that the current process runs, or null until it has any. */
  values: Values | null = null;
  /** When the current process last reported that its node is behind. */
  behindMs: number = -Infinity;
  /** If true, the instance fails its health check while it runs a candidate. */
  rejectsCandidates = false;
  /** Called once, after the next switch to a version. */
  onRun: (() => void) | null = null;
  readonly #stage: Stage;
  readonly #random: SeededRandom;
  #checker: VersionChecker;
  #disk: Pick<PrefixVersion, 'values' | 'memory'> | null = null;
  #process: Process | null = null;
  #unreachable: readonly World[] = [];
  /** The stored values have changed since the running candidate began. */
  #hasHotfix = false;
  /** The kinds of violation that were reported. Each is reported once, because one fault often spoils many later versions. */
  readonly #reported = new Set<string>();

  constructor(stage: Stage, shape: InstanceShape, random: SeededRandom) {
    this.#stage = stage;
    this.shape = shape;
    this.#random = random;
    this.#checker = this.#newChecker();
  }

  get isUp(): boolean {
    return this.#process !== null;
  }

  get isOnCandidate(): boolean {
    return this.values !== null && this.#stage.isCandidate(this.values);
  }

  /** The region that the instance is connected to, or null. */
  get region(): string | null {
    return this.#process?.db?.connection?.region ?? null;
  }

  /** The version that the instance should run if the prefix holds `stored`. */
  viewOf(stored: Values): Values {
    const inLayer = (layer: string): [string, string][] =>
      [...stored].filter(([key]) => key.startsWith(layer)).map(([key, value]) => [key.slice(layer.length), value]);
    return new Map(this.#directories.flatMap(inLayer));
  }

  start(): void {
    const { system, listeners, fleet } = this.#stage;
    const { name, home, isBinding } = this.shape;
    const options = { doors: listeners, home, random: this.#random.fork(), delayMs: { min: 2, max: 8 }, clockRate: 1 };
    const process: Process = { host: new RoamingProcess(system, options), db: null };
    this.#process = process;
    this.setUnreachable(this.#unreachable);
    system.trace.line(`${name} starts`);
    if (this.#disk !== null) system.sometimes.saw('instance restarted from its disk');
    if (this.#disk !== null && this.#unreachable.includes(home))
      system.sometimes.saw('instance restarted without its home region');
    if (!isBinding) return this.#follow(process);
    this.#checker = this.#newChecker();
    fleet.spawn(this.#bind(process));
  }

  crash(): void {
    const { trace, sometimes } = this.#stage.system;
    trace.line(`fault ${this.shape.name} crashes`);
    sometimes.saw('instance crashed');
    if (this.#hasHotfix && !this.shape.isBinding) sometimes.saw('instance crashed on a candidate with a hotfix');
    this.#process?.host.pause(foreverMs);
    this.#process = null;
    this.values = null;
    this.behindMs = -Infinity;
    this.#hasHotfix = false;
  }

  /** Cuts the instance off from exactly these regions. */
  setUnreachable(worlds: readonly World[]): void {
    this.#unreachable = worlds;
    for (const world of this.#stage.system.worlds) this.#process?.host[worlds.includes(world) ? 'cut' : 'heal'](world);
  }

  get #directories(): string[] {
    const { hasLayers, home } = this.shape;
    return hasLayers ? layers.map((layer) => `${layer.replace('{region}', home.region)}/`) : [''];
  }

  #newChecker(): VersionChecker {
    const checker = new VersionChecker(this.#stage.ledger, this.#directories);
    checker.regions.add(this.shape.home.region);
    return checker;
  }

  async #connect(process: Process): Promise<Client> {
    const { machines, trace, sometimes } = this.#stage.system;
    const { name, home } = this.shape;
    const onMove = (region: string): void => {
      trace.line(`${name} moves to ${region}`);
      sometimes.saw(region === home.region ? 'client returned to its home region' : 'client left its home region');
      this.#checker.regions.add(region);
    };
    const endpoints = machines.map((machine) => `ws://${machine.name}/client`);
    process.db = await process.host.connect({ endpoints, region: home.region, timing, onMove });
    return process.db;
  }

  #optionsOf({ host }: Process): RolloutOptions {
    const health = (): boolean => !(this.rejectsCandidates && this.isOnCandidate);
    return { prefix, instance: this.shape.name, runtime: host.runtime, health, healthIntervalMs: 250, healthMisses: 1 };
  }

  /**
   * Follows the prefix with the same steps as the agent. The steps take time, so that a crash can happen between any
   * two of their effects.
   */
  #follow(process: Process): void {
    const work = (): Promise<void> | undefined =>
      randomChance(this.#random, 0.3) ? process.host.sleep(randomInt(this.#random, 1, 20)) : undefined;
    const save = (version: PrefixVersion): void => {
      if (process !== this.#process) return;
      this.#stage.system.trace.line(`${this.shape.name} saves ${valuesText(textsOf(version))}`);
      this.#disk = version;
    };
    followPrefix(() => this.#connect(process), {
      ...this.#optionsOf(process),
      layers: this.shape.hasLayers ? layers : undefined,
      initial: this.#disk?.values,
      memory: this.#disk?.memory,
      check: work,
      activate: async (version) => {
        if (version.rollout === null) save(version);
        await work();
        this.#run(process, { values: textsOf(version), isStored: version.rollout === null });
        await work();
      },
      keep: async (version) => {
        await work();
        save(version);
      },
      onProblem: (problem) => this.#noteProblem(process, problem),
    });
  }

  async #bind(process: Process): Promise<void> {
    const validate = (input: unknown): { value: Values } => ({ value: new Map(Object.entries(input as object)) });
    const schema: StandardSchema<Values> = { '~standard': { version: 1, vendor: 'simulator', validate } };
    const config = await bindConfig(() => this.#connect(process), {
      prefix: this.shape.hasLayers ? layers.map((layer) => `${prefix}${layer}/`) : prefix,
      schema,
      format: 'text',
      rollout: this.#optionsOf(process),
      startTimeoutMs: foreverMs,
      onProblem: (problem) => this.#noteProblem(process, problem),
    });
    config.onChange((values) => this.#run(process, { values, isStored: false }));
    this.#run(process, { values: config.value, isStored: false });
  }

  #noteProblem(process: Process, { kind, message }: { readonly kind: string; readonly message: string }): void {
    if (process !== this.#process) return;
    const { system, plan } = this.#stage;
    system.trace.line(`${this.shape.name} reports ${kind}: ${message}`);
    if (kind === 'behind') {
      this.behindMs = system.queue.nowMs;
      system.sometimes.saw('instance reported a lagging node');
    }
    if (kind !== 'reset') return;
    this.#checker.noteReset();
    if (plan.disaster === null) this.#violate('false reset', `no region has lost anything, but it reports: ${message}`);
  }

  #run(process: Process, run: Run): void {
    if (process !== this.#process) return;
    const { queue, trace, sometimes } = this.#stage.system;
    const text = valuesText(run.values);
    trace.line(`${this.shape.name} runs ${text} (connected to ${this.region ?? 'no region'})`);
    this.#count(run.values);
    this.values = run.values;
    const checker = this.#checker;
    if (this.region !== null) checker.regions.add(this.region);
    // The check waits for listeners that are already queued, such as the report of a reset.
    queue.after(0, () => {
      const { hasGivenUp } = checker;
      const finding = checker.check(run);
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

function textsOf({ values }: PrefixVersion): Values {
  return new Map([...values].map(([name, value]) => [name, textOf(value)]));
}
