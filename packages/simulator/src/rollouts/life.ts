import type { InstanceReport } from '@skerry/protocol';
import { showsChange, type Candidate } from './layers.ts';
import type { Values } from './values.ts';

/** So many failed checks in a row make an instance unhealthy. */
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

/** An instance has run a change for the whole bake time, with passing checks. */
export interface Bake {
  readonly doneMs: number;
  /** When it last passed a check while it ran the change. */
  readonly lastPassMs: number;
}

/** What one process of an application really did, in true time. It can register several times. */
export class Life {
  readonly name: string;
  readonly home: string;
  /** The prefix under which it registers. */
  readonly prefix: string;
  /** Its layers, without the prefix of the rollouts. */
  readonly directories: readonly string[];
  values: Values = new Map();
  /** The last report that it has sent. */
  report: InstanceReport | null = null;
  /** It was told to stop cleanly. */
  isStopped = false;
  /** Its registrations through other regions that it has ended with a notice, in order to register at home. */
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

  /** Its last complete bake of at least one of `keys`, or null if there is none. */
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
      // Timers have whole milliseconds.
      if (kind === 'passed' && sinceMs !== null && atMs - sinceMs >= trial.bakeMs - 1)
        bake = { doneMs: sinceMs + trial.bakeMs - 1, lastPassMs: atMs };
    }
    return bake;
  }

  /** True if it has passed a check since it last ran values for which `isCandidate` holds. */
  hasPassedAfter(isCandidate: (values: Values) => boolean): boolean {
    const last = this.#moments.findLast(({ values, kind }) => isCandidate(values) || kind === 'passed');
    return last !== undefined && !isCandidate(last.values);
  }
}
