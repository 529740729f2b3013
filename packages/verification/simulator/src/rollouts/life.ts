import type { InstanceReport } from '@skerry/delivery-records';
import { showsChange, type Candidate } from '../fleet/layers.ts';
import type { Values } from '../fleet/values.ts';

/** The number of consecutive failed checks that make an instance unhealthy. */
export const healthMisses = 2;

/** A switch to other values, or a health check. */
interface Moment {
  readonly atMs: number;
  readonly values: Values;
  readonly kind: 'switch' | 'passed' | 'failed';
}

export interface Trial extends Candidate {
  readonly startMs: number;
  readonly bakeMs: number;
}

/** A completed bake: an instance has run a change for the whole bake time, with passing checks. */
export interface Bake {
  readonly doneMs: number;
  /** When the instance last passed a check while it ran the change. */
  readonly lastPassMs: number;
}

/** Records what one application process really did, in true time. The process can register several times. */
export class Life {
  readonly name: string;
  readonly home: string;
  /** The prefix under which the process registers. */
  readonly prefix: string;
  /** The directories of its layers, relative to the rollouts' prefix. */
  readonly directories: readonly string[];
  values: Values = new Map();
  /** The last report that the process has sent. */
  report: InstanceReport | null = null;
  /** True if the process was told to stop cleanly. */
  isStopped = false;
  /**
   * The registrations through other regions that the process ended with a stop notice, in order to register in its home
   * region.
   */
  readonly movedHome: Set<string> = new Set();
  readonly #moments: Moment[] = [];

  constructor({ name, home, prefix, directories }: Pick<Life, 'name' | 'home' | 'prefix' | 'directories'>) {
    this.name = name;
    this.home = home;
    this.prefix = prefix;
    this.directories = directories;
  }

  note(kind: Moment['kind'], atMs: number): void {
    this.#moments.push({ atMs, values: this.values, kind });
  }

  /** Returns the process's last complete bake of at least one of `keys`, or null if there is none. */
  bakeOf(trial: Trial, keys: readonly string[] = [...trial.changes.keys()]): Bake | null {
    const { directories } = this;
    let bake: Bake | null = null;
    let sinceMs: number | null = null;
    let misses = 0;
    for (const { atMs, values, kind } of this.#moments) {
      if (atMs < trial.startMs) continue;
      const isRunning = keys.some((key) => showsChange(trial, key, { directories, values }));
      if (kind === 'failed') misses++;
      if (kind === 'passed' || !isRunning) misses = 0;
      sinceMs = isRunning && misses < healthMisses ? (sinceMs ?? atMs) : null;
      // Allow 1 ms of slack, because timers have millisecond resolution.
      if (kind === 'passed' && sinceMs !== null && atMs - sinceMs >= trial.bakeMs - 1)
        bake = { doneMs: sinceMs + trial.bakeMs - 1, lastPassMs: atMs };
    }
    return bake;
  }

  /** Returns true if the process has passed a check since it last ran values for which `isCandidate` holds. */
  hasPassedAfter(isCandidate: (values: Values) => boolean): boolean {
    const last = this.#moments.findLast(({ values, kind }) => isCandidate(values) || kind === 'passed');
    return last !== undefined && !isCandidate(last.values);
  }
}
