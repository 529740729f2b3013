import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { processorMs } from '../../scenarios/lib/processor-time.ts';
import { pause, until } from '../../support/harness/until.ts';
import type { RunningCluster, SystemUnderTest } from '../clusters/cluster.ts';
import type { Query, Run } from '../generator.ts';
import { diskCounters, type DiskCounters } from './disk.ts';
import { GeneratorProcess } from './generator-process.ts';
import { Histogram } from './histogram.ts';
import type { LoadResult } from './load.ts';
import { sum } from './statistics.ts';

/** What one measurement of one system found. */
export interface Measurement {
  readonly system: string;
  readonly perSecond: number;
  readonly latency: Percentiles;
  /** Milliseconds after it was due that a call was made; of open loops. */
  readonly latenessP99Ms: number | null;
  readonly completed: number;
  readonly failed: number;
  readonly firstError: string | null;
  readonly successes: readonly number[];
  /** Of open loops. */
  readonly p99MsPerSecond: readonly number[];
  /** The total CPU time of all servers per call, in microseconds. */
  readonly serverUsPerCall: number;
  /** The same for each server. */
  readonly usPerCallByServer: readonly number[];
  readonly clientUsPerCall: number;
  /** Bytes to the disk, by everything on this machine. */
  readonly writtenPerCall: number;
  /** Syncs of the disk, all servers together; those that were made at once count once. */
  readonly flushesPerCall: number;
  /** 0 to 1. Near 1: the client was the bottleneck, and the system may be faster than measured. */
  readonly clientBusy: number;
}

export interface Percentiles {
  readonly meanMs: number;
  readonly p50Ms: number;
  readonly p90Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
}

/** Each server may use this much of a core before a measurement, in percent: what it does by itself. */
const quietPercentOfServer = 4;
const quietSampleMs = 125;
const defaultQuietMsMax = 1_000;

/** A system that runs, with the generator that puts load on it. */
export class MeasuredSystem {
  readonly system: SystemUnderTest;
  readonly cluster: RunningCluster;
  readonly #generator: GeneratorProcess;
  readonly #moreGenerators: GeneratorProcess[] = [];
  readonly #nodeArgs: readonly string[];
  readonly #folder: string;
  readonly #quietMsMax: number;

  private constructor(system: SystemUnderTest, { cluster, generator, nodeArgs, folder, quietMsMax }: Parts) {
    this.system = system;
    this.cluster = cluster;
    this.#generator = generator;
    this.#nodeArgs = nodeArgs;
    this.#folder = folder;
    this.#quietMsMax = quietMsMax;
  }

  /** If `profileFolder` is set, every process writes a CPU profile there when it exits. */
  static async start(system: SystemUnderTest, options: StartMeasured): Promise<MeasuredSystem> {
    const { nodes, folder, connections = 1, profileFolder = null, quietMsMax = defaultQuietMsMax } = options;
    const home = join(folder, `${system.id}-${nodes}`);
    mkdirSync(home, { recursive: true });
    const profiling = profileFolder === null ? [] : ['--cpu-prof', `--cpu-prof-dir=${profileFolder}`];
    const nodeArgs = [...profiling, ...(options.nodeArgs ?? [])];
    const cluster = await system.start({ nodes, folder: home, nodeArgs });
    const generator = new GeneratorProcess(system.goGenerator ?? null, nodeArgs);
    const measured = new MeasuredSystem(system, { cluster, generator, nodeArgs, folder: home, quietMsMax });
    await measured.#stopIfFails(generator.tell({ order: 'open', target: { ...cluster.target, connections } }, 30_000));
    return measured;
  }

  static async startFilled(
    system: SystemUnderTest,
    options: StartMeasured & { readonly keys: number; readonly valueBytes: number },
  ): Promise<MeasuredSystem> {
    const measured = await MeasuredSystem.start(system, options);
    await measured.#stopIfFails(measured.fill(options.keys, options.valueBytes));
    return measured;
  }

  /** The load generator, then the servers. */
  processIds(): number[] {
    return [this.#generator.pid, ...this.cluster.processIds()];
  }

  /** Starts another load generator, which has no session and stops with the system. */
  addGenerator(): GeneratorProcess {
    const generator = new GeneratorProcess(this.system.goGenerator ?? null, this.#nodeArgs);
    this.#moreGenerators.push(generator);
    return generator;
  }

  async fill(keys: number, valueBytes: number, prefix = ''): Promise<void> {
    await this.#generator.tell(
      { order: 'fill', prefix, keys, valueBytes, seed: 7, ...this.cluster.fillPace },
      30_000 + keys / 2,
    );
  }

  /** Stops the generator, so that the servers have no client. */
  async disconnect(): Promise<void> {
    await this.#generator.stop();
  }

  ask<Outcome>(query: Query, timeoutMs: number): Promise<Outcome> {
    return this.#generator.ask(query, timeoutMs);
  }

  /** null: the system has no such call. Rejects when all calls failed. */
  async measure(run: Run): Promise<Measurement | null> {
    return (await this.measureSteps(run))?.[0] ?? null;
  }

  /** One measurement of each step of an offered load, in turn. What the servers used is told of all steps together. */
  async measureSteps(run: Run): Promise<Measurement[] | null> {
    const measurements = await this.measureNow(run);
    // Work that the load leaves behind would otherwise slow the next system's window.
    await this.quiet();
    return measurements;
  }

  /** The same, without waiting afterwards for the servers to become idle. */
  async measureNow(run: Run): Promise<Measurement[] | null> {
    let before: Used | null = null;
    let after = this.#used();
    const results = await this.#generator.tell({ order: 'run', run }, lengthMsOf(run) + 30_000, (edge) => {
      if (edge === 'open') before ??= this.#used();
      else after = this.#used();
    });
    if (results === null) return null;
    const calls = sum(results.map(({ completed }) => completed));
    const firstError = results.find((result) => result.firstError !== null)?.firstError ?? null;
    // A window in which the system stalled is a result, with a rate of zero.
    if (calls === 0 && firstError !== null)
      throw new Error(`${this.system.id}: no call of '${run.workload}' succeeded: ${firstError}`);
    const used = differenceOf(after, before ?? after);
    const perCall = (total: number): number => total / Math.max(1, calls);
    return results.map((result) => ({
      system: this.system.id,
      perSecond: (result.completed * 1_000) / result.windowMs,
      latency: percentilesOf(run.kind === 'closed' && calls === 0 ? stalledFor(result.windowMs) : result),
      latenessP99Ms: run.kind === 'open' ? Histogram.from(result.lateness).quantileMs(0.99) : null,
      completed: result.completed,
      failed: result.failed,
      firstError: result.firstError,
      successes: result.perSecond,
      p99MsPerSecond: result.p99MsPerSecond,
      serverUsPerCall: perCall(sum(used.processorMs) * 1_000),
      usPerCallByServer: used.processorMs.map((ms) => perCall(ms * 1_000)),
      clientUsPerCall: (result.processorMs * 1_000) / Math.max(1, result.completed),
      writtenPerCall: perCall(used.writtenBytes),
      flushesPerCall: perCall(used.flushes),
      clientBusy: result.busy,
    }));
  }

  /** Waits until what the last load left to do is done, but not for ever: some systems always have something to do. */
  async quiet(): Promise<void> {
    const deadlineMs = performance.now() + this.#quietMsMax;
    const quietPercent = quietPercentOfServer * Math.max(3, this.cluster.processIds().length);
    await until(
      `${this.system.id} to become idle`,
      async () => {
        const before = sum(this.#used().processorMs);
        const startMs = performance.now();
        await pause(quietSampleMs);
        const percent = (100 * (sum(this.#used().processorMs) - before)) / (performance.now() - startMs);
        return percent < quietPercent || performance.now() > deadlineMs;
      },
      this.#quietMsMax + 20_000,
    );
  }

  /** Runs `use`, and then stops the system, also after a failure. */
  async stopAfter<Result>(use: () => Promise<Result>): Promise<Result> {
    try {
      return await use();
    } finally {
      await this.stop();
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#generator, ...this.#moreGenerators].map((generator) => generator.stop()));
    await this.cluster.stop();
  }

  async #stopIfFails(step: Promise<unknown>): Promise<void> {
    try {
      await step;
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  #used(): Used {
    const ids = this.cluster.processIds();
    return {
      processorMs: ids.map(processorMs),
      ...diskCounters(this.#folder),
    };
  }
}

interface Parts {
  readonly cluster: RunningCluster;
  readonly generator: GeneratorProcess;
  readonly nodeArgs: readonly string[];
  readonly folder: string;
  readonly quietMsMax: number;
}

interface Used extends DiskCounters {
  /** For each server. */
  readonly processorMs: readonly number[];
}

function differenceOf(after: Used, before: Used): Used {
  return {
    processorMs: after.processorMs.map((ms, index) => ms - (before.processorMs[index] as number)),
    writtenBytes: after.writtenBytes - before.writtenBytes,
    flushes: after.flushes - before.flushes,
  };
}

/** The calls of a window without any response took at least as long as the window. */
function stalledFor(windowMs: number): Pick<LoadResult, 'latency'> {
  const histogram = new Histogram();
  histogram.record(windowMs);
  return { latency: histogram.data() };
}

function lengthMsOf(run: Run): number {
  if (run.kind === 'closed') return run.warmUpMs + run.measureMs;
  return run.drainMs + sum(run.steps.map(({ durationMs }) => durationMs));
}

export interface StartMeasured {
  readonly nodes: number;
  readonly folder: string;
  /** Default 1. */
  readonly connections?: number;
  readonly profileFolder?: string | null;
  /** Node flags for the generator and for Skerry's nodes. */
  readonly nodeArgs?: readonly string[];
  /** The longest wait for the servers to become idle after a load. Default 1 s. */
  readonly quietMsMax?: number;
}

export function percentilesOf({ latency }: Pick<LoadResult, 'latency'>): Percentiles {
  const histogram = Histogram.from(latency);
  return {
    meanMs: histogram.meanMs,
    p50Ms: histogram.quantileMs(0.5),
    p90Ms: histogram.quantileMs(0.9),
    p99Ms: histogram.quantileMs(0.99),
    p999Ms: histogram.quantileMs(0.999),
    maxMs: histogram.maxMs,
  };
}
