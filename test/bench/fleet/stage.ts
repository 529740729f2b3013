import { join } from 'node:path';
import { CpuLimit } from '../../scenarios/lib/cpu-limits.ts';
import { pause } from '../../support/harness/until.ts';
import type { RaftState, SystemUnderTest } from '../clusters/cluster.ts';
import type { GeneratorProcess } from '../lib/generator-process.ts';
import { MeasuredSystem } from '../lib/measured-system.ts';
import { sum } from '../lib/statistics.ts';
import type { Census, ProbeOutcome, RegistrationLoad } from './orders.ts';
import { savePhaseProfiles, type Period } from './profiles.ts';
import { leaseTtlMs, probeTiming, waitSecondsMax, type Metrics } from './scenarios.ts';
import { cpuPercentsOf, usageOf } from './usage.ts';

/** A Skerry client has up to three connections, and a process commonly may open no more than 20,000 files. */
const instancesPerGenerator = 5_000;
const censusIntervalMs = 250;
export const orderTimeoutMs = 60_000;

export interface StageOptions {
  readonly nodes: number;
  readonly folder: string;
  readonly nodeArgs: readonly string[];
  /** The beginning of the paths of CPU profiles, or null for none. */
  readonly profilePrefix: string | null;
}

/** A cluster with a fleet of registered instances. The fleet has its own generators, so that it cannot delay the probe. */
export class Stage {
  readonly measured: MeasuredSystem;
  readonly options: StageOptions;
  readonly nodeIds: readonly number[];
  /** The size of the fleet; 0 until it joins. */
  instances = 0;
  /** False once a disturbance has left the cluster or the fleet in a state that would affect the next scenario. */
  isReusable = true;
  readonly #generators: GeneratorProcess[] = [];
  readonly #limits: CpuLimit[] = [];
  readonly #phases: Record<string, Period> = {};

  private constructor(measured: MeasuredSystem, options: StageOptions) {
    this.measured = measured;
    this.options = options;
    this.nodeIds = measured.cluster.processIds();
  }

  static async start(system: SystemUnderTest, options: StageOptions): Promise<Stage> {
    const profilePrefix = system.runsOnNode === true ? options.profilePrefix : null;
    const profileFolder = profilePrefix === null ? null : join(options.folder, 'profiles');
    return new Stage(await MeasuredSystem.start(system, { ...options, profileFolder }), { ...options, profilePrefix });
  }

  /** Starts the fleet. Resolves to the number of instances that have joined in time. */
  async join(load: Pick<RegistrationLoad, 'instances' | 'starting' | 'hasOneEndpoint'>): Promise<number> {
    this.instances = load.instances;
    const count = Math.ceil(load.instances / instancesPerGenerator);
    const firstOf = (share: number): number => Math.round((share * load.instances) / count);
    for (let share = 0; share < count; share++) {
      const generator = this.measured.addGenerator();
      this.#generators.push(generator);
      const [first, starting] = [firstOf(share), Math.ceil(load.starting / count)];
      const registration = { ...load, first, instances: firstOf(share + 1) - first, starting, ttlMs: leaseTtlMs };
      await generator.ask({ order: 'register', target: this.measured.cluster.target, registration }, orderTimeoutMs);
    }
    await poll(async () => (await this.census()).joined === load.instances);
    return (await this.census()).joined;
  }

  async census({ confirmedSinceMs = 0, lostSinceMs = 0 } = {}): Promise<Census> {
    const order = { order: 'census', confirmedSinceMs, lostSinceMs } as const;
    const parts = await Promise.all(this.#generators.map((generator) => generator.ask<Census>(order, orderTimeoutMs)));
    const total = (count: keyof Census): number => sum(parts.map((part) => part[count]));
    return { joined: total('joined'), confirmed: total('confirmed'), lost: total('lost'), dials: total('dials') };
  }

  /** Waits until this share of the fleet is registered and has registered or renewed since `sinceMs`, or until the time is up. */
  confirmed(sinceMs: number, { share = 1, seconds = waitSecondsMax } = {}): Promise<boolean> {
    const isConfirmed = async (): Promise<boolean> =>
      (await this.census({ confirmedSinceMs: sinceMs })).confirmed >= share * this.instances;
    return poll(isConfirmed, seconds);
  }

  /** Waits until a disturbance that ended at `endMs` can cost no further lease. */
  async recover(endMs: number): Promise<void> {
    // A renewal that was delayed leaves little of the TTL, so only the next renewal shows that the lease is safe.
    const isRecovered = (await this.confirmed(endMs)) && (await this.confirmed(Date.now()));
    if (!isRecovered) this.isReusable = false;
  }

  /** Runs the measured phase of a scenario, and adds the CPU use to its figures. */
  async phase(name: string, work: () => Promise<Metrics>): Promise<Metrics> {
    const clients = [this.measured.processIds()[0] as number, ...this.#generators.map(({ pid }) => pid)];
    const [metrics, usage] = await usageOf({ servers: this.nodeIds, clients }, work);
    this.#phases[name] = usage;
    return { ...metrics, ...cpuPercentsOf(usage) };
  }

  async startProbe(lock: string): Promise<void> {
    const probe = { lock, ttlMs: leaseTtlMs, ...probeTiming };
    await this.measured.ask({ order: 'start-probe', target: this.measured.cluster.target, probe }, orderTimeoutMs);
  }

  stopProbe(): Promise<ProbeOutcome> {
    return this.measured.ask({ order: 'stop-probe' }, orderTimeoutMs);
  }

  raftStates(): Promise<RaftState[]> {
    const { cluster, system } = this.measured;
    if (cluster.raftStates === undefined) throw new Error(`${system.id} does not report its Raft state`);
    return cluster.raftStates();
  }

  async leaderId(): Promise<number> {
    const states = await this.raftStates();
    const term = Math.max(...states.map((state) => state.term));
    const id = this.nodeIds[states.findIndex((state) => state.isLeader && state.term === term)];
    if (id === undefined) throw new Error(`no node leads term ${term}`);
    return id;
  }

  /** Limits each node to this percentage of a core, or lifts the limit. */
  limitCpu(percent: number | null): void {
    for (const id of this.nodeIds.slice(this.#limits.length)) {
      const limit = CpuLimit.create(`bench-${id}`);
      if (limit === null) throw new Error(noCpuLimits);
      this.#limits.push(limit);
      limit.adopt(id);
    }
    for (const limit of this.#limits) {
      if (percent === null) limit.release();
      else limit.hold(percent);
    }
  }

  async stop(): Promise<void> {
    const clientId = this.#generators[0]?.pid ?? (this.measured.processIds()[0] as number);
    for (const limit of this.#limits) limit.release();
    await this.measured.stop();
    for (const limit of this.#limits) limit.remove();
    const { folder, profilePrefix: prefix } = this.options;
    if (prefix !== null)
      savePhaseProfiles(join(folder, 'profiles'), { nodeIds: this.nodeIds, clientId, phases: this.#phases, prefix });
  }
}

export const noCpuLimits = 'cannot create a CPU cgroup under /sys/fs/cgroup. Run as root on Linux';

export function canLimitCpu(): boolean {
  const limit = CpuLimit.create('bench');
  limit?.remove();
  return limit !== null;
}

/** Resolves to false if the condition does not hold in time, which is a result and not an error. */
export async function poll(condition: () => Promise<boolean>, seconds: number = waitSecondsMax): Promise<boolean> {
  for (const endMs = Date.now() + 1_000 * seconds; !(await condition()); await pause(censusIntervalMs))
    if (Date.now() >= endMs) return false;
  return true;
}
