import type { SystemUnderTest } from '../clusters/cluster.ts';
import type { Ramp } from '../experiments/ramp.ts';
import type { Findings } from '../figures.ts';
import type { ClosedRun } from '../generator.ts';
import type { Series } from '../lib/rounds.ts';

/** In the order of measurement, which is also their order of importance. */
export const quickParts = ['peers', 'ramp', 'allocation', 'size', 'regions', 'restart'] as const;

export type QuickPart = (typeof quickParts)[number];

export interface QuickOptions {
  readonly skerry: SystemUnderTest;
  /** Includes `skerry`. */
  readonly systems: readonly SystemUnderTest[];
  readonly folder: string;
  readonly rounds: number;
  /** The length of a window, and the load that precedes each window. */
  readonly measureMs: number;
  readonly warmUpMs: number;
  /** The warm-up of a newly started system. */
  readonly primeMs: number;
  /** The duration of each rate of an open loop. */
  readonly stepMs: number;
  readonly say: (line: string) => void;
}

/** A part adds each result as soon as it has it, so that a later failure loses nothing. */
export interface Collected {
  readonly findings: Findings;
  /** By load, such as `set-256`. */
  readonly series: Record<string, readonly Series[]>;
  readonly ramps: Ramp[];
}

export const defaultLoad = { keys: 10_000, valueBytes: 256, distribution: 'uniform', seed: 1 } as const;

export function closedRun({ warmUpMs, measureMs }: QuickOptions, changes: Partial<ClosedRun> = {}): ClosedRun {
  return { ...defaultLoad, kind: 'closed', workload: 'set', inFlight: 256, warmUpMs, measureMs, ...changes };
}

export function firstLineOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).split('\n')[0] ?? '';
}
