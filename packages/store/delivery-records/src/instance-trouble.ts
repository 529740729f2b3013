import { compareText } from '@skerry/base';
import { servingRegion } from './rollout-presence.ts';
import { readDepartures, readFailureMark } from './rollout-values.ts';
import type { Departures, DepartedInstances, InstanceReport } from './rollouts.ts';

/*
 * The problems of a prefix that the states of its registered instances do not show. The status output, the console and the
 * node's metrics share these rules.
 */

/** The record of each region has this name, followed by the region's. */
export const departuresName = 'departures:';

export interface FailedStart {
  readonly name: string;
  readonly reason: string;
}

/** Each field is absent unless the prefix has that problem. Names and reasons are untrusted text. */
export interface Trouble {
  /** The instances on which the stored version did not start, by name. They returned to an earlier one, so they may be healthy. */
  readonly failedStarts?: readonly FailedStart[];
  /** See {@link Departures.vanished}. */
  readonly vanished?: DepartedInstances;
  /** See {@link Departures.crashLooping}. */
  readonly crashLooping?: DepartedInstances;
}

export interface TroubleContext {
  readonly reportOf: (process: string) => InstanceReport | undefined;
  readonly isReachable: (region: string) => boolean;
}

/** Collects the failure marks and the records of departures among the reports of one prefix. */
export class TroubleRecords {
  /** By the name of the record. */
  readonly #marks = new Map<string, FailedStart>();
  /** By region. */
  readonly #departures = new Map<string, Departures>();

  /** Ignores other records. A null value deletes the record. */
  take(name: string, value: Uint8Array | null): void {
    // A harm mark concerns a version that has started, and its instance is unhealthy or has ended.
    if (/^mark:[^:]*:(?!harm:)/.test(name)) {
      const mark = readFailureMark(value);
      if (mark === null) this.#marks.delete(name);
      else this.#marks.set(name, { name: mark.name, reason: mark.reason });
    } else if (name.startsWith(departuresName)) {
      const [region, departures] = [name.slice(departuresName.length), readDepartures(value)];
      if (departures === null) this.#departures.delete(region);
      else this.#departures.set(region, departures);
    }
  }

  /** Leaves out the records of unreachable regions, which neither change nor expire. */
  read({ reportOf, isReachable }: TroubleContext): Trouble {
    const failed = new Map<string, FailedStart>();
    for (const [name, mark] of this.#marks) {
      // The name of a mark is `mark:DIGEST:RANK:PROCESS:NUMBER`.
      const report = reportOf(name.split(':').at(-2) ?? '');
      if (report === undefined || isReachable(servingRegion(report))) failed.set(mark.name, mark);
    }
    const records = [...this.#departures].flatMap(([region, record]) => (isReachable(region) ? [record] : []));
    const vanished = combined(records.map((record) => record.vanished));
    const crashLooping = combined(records.map((record) => record.crashLooping));
    return {
      ...(failed.size > 0 && { failedStarts: [...failed.values()].sort((a, b) => compareText(a.name, b.name)) }),
      ...(vanished && { vanished }),
      ...(crashLooping && { crashLooping }),
    };
  }
}

export function hasTrouble({ failedStarts, vanished, crashLooping }: Trouble): boolean {
  return (failedStarts ?? vanished ?? crashLooping) !== undefined;
}

function combined(all: readonly (DepartedInstances | undefined)[]): DepartedInstances | null {
  const lists = all.filter((list) => list !== undefined);
  if (lists.length === 0) return null;
  const latest = lists.flatMap((list) => list.latest.map(({ name, timeMs }) => ({ name, timeMs })));
  return {
    count: lists.reduce((sum, { count }) => sum + count, 0),
    oldestMs: Math.min(...lists.map(({ oldestMs }) => oldestMs)),
    latest: latest.sort((a, b) => a.timeMs - b.timeMs),
  };
}
