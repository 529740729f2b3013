import type { SystemUnderTest } from '../clusters/cluster.ts';
import { MeasuredSystem, type Measurement } from '../lib/measured-system.ts';
import { sum } from '../lib/statistics.ts';
import { warmUp } from '../lib/warm-up.ts';
import type { WorkloadName } from '../lib/workloads.ts';

/** The consistent sets per second that the fixed ramp offers. */
export const rampRates = [2_500, 5_000, 10_000] as const;
const saturationMultiples = [1, 2, 4];
const load = { workload: 'set', keys: 10_000, valueBytes: 256, distribution: 'uniform', seed: 1 } as const;
const saturating = { ...load, kind: 'closed', inFlight: 1_024, warmUpMs: 500, measureMs: 2_500 } as const;
/** A call fails if its response comes later than this after the end of its step. */
const drainMs = 5_000;

/** One system under a rising load that does not wait for responses. */
export interface Ramp {
  readonly system: string;
  readonly stepMs: number;
  readonly steps: readonly RampStep[];
  /** The successful responses in each second. */
  readonly successes: readonly number[];
  /** Of the calls that were due in each second, or null if none succeeded. */
  readonly p99Ms: readonly (number | null)[];
}

export interface RampStep {
  readonly offeredPerSecond: number;
  readonly succeededShare: number;
  readonly measurement: Measurement;
}

interface Plan {
  readonly stepMs: number;
  readonly rates: readonly number[];
}

/** Runs `use` on five warm nodes. There are eight clients, so that no limit of one connection decides the result. */
export async function withFiveNodes<T>(
  system: SystemUnderTest,
  { folder, primeMs }: { readonly folder: string; readonly primeMs: number },
  use: (measured: MeasuredSystem) => Promise<T>,
): Promise<T> {
  const measured = await MeasuredSystem.startFilled(system, { ...load, nodes: 5, connections: 8, folder });
  try {
    await warmUp([measured], saturating, { ms: primeMs });
    return await use(measured);
  } finally {
    await measured.stop();
  }
}

export function measureRamp(measured: MeasuredSystem, stepMs: number): Promise<Ramp> {
  return offer(measured, 'set', { stepMs, rates: rampRates });
}

/** Finds the saturation rate with a closed loop, and then offers non-blocking sets at multiples of it. */
export async function measureOverload(measured: MeasuredSystem, stepMs: number): Promise<Ramp> {
  const { perSecond } = (await measured.measure(saturating)) as Measurement;
  const rates = saturationMultiples.map((multiple) => multiple * Math.round(perSecond));
  return offer(measured, 'try-set', { stepMs, rates });
}

async function offer(measured: MeasuredSystem, workload: WorkloadName, plan: Plan): Promise<Ramp> {
  const steps = plan.rates.map((callsPerSecond) => ({ callsPerSecond, durationMs: plan.stepMs }));
  const measurements = await measured.measureSteps({ ...load, workload, kind: 'open', steps, drainMs });
  return rampOf(measured.system.id, plan, measurements as Measurement[]);
}

export function rampOf(system: string, { stepMs, rates }: Plan, measurements: readonly Measurement[]): Ramp {
  const seconds = stepMs / 1_000;
  const successes: number[] = [];
  const p99Ms: (number | null)[] = [];
  measurements.forEach(({ successes: ofStep, p99MsPerSecond }, step) => {
    ofStep.forEach((count, second) => {
      const index = step * seconds + second;
      successes[index] = (successes[index] ?? 0) + count;
    });
    for (let second = 0; second < seconds; second++) {
      const value = p99MsPerSecond[second];
      p99Ms[step * seconds + second] = value === undefined || !Number.isFinite(value) ? null : value;
    }
  });
  const steps = measurements.map((measurement, step) => ({
    offeredPerSecond: rates[step] as number,
    succeededShare: measurement.completed / (measurement.completed + measurement.failed),
    measurement,
  }));
  return { system, stepMs, steps, successes, p99Ms };
}

/** The successful responses per second that arrived during each step. */
export function goodputsOf({ steps, stepMs, successes }: Ramp): number[] {
  const seconds = stepMs / 1_000;
  return steps.map((_, step) => sum(successes.slice(step * seconds, (step + 1) * seconds)) / seconds);
}
