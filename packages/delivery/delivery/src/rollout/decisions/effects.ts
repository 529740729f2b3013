import {
  decodeIndexes,
  effectiveChanges,
  namesakeKeys,
  servingRegion,
  type DecodedChange,
  type InstanceReport,
} from '@skerry/delivery-records';
import { decodeValue, type StartRecord } from '../records/formats.ts';
import type { Stored } from '../records/records.ts';

/** Indexes into the changes of a candidate. */
export type Indexes = readonly number[];

/** The part of a start that decides its effects. */
export type Changes = Pick<StartRecord, 'id' | 'changes'>;

const layersByReport = new WeakMap<InstanceReport, string>();

/**
 * Returns a cache key that is equal for instances that read the same layers. A fleet has few distinct sets of layers,
 * so effects are computed once per set instead of once per instance.
 */
function layersOf(report: InstanceReport): string {
  let layers = layersByReport.get(report);
  if (layers === undefined) layersByReport.set(report, (layers = JSON.stringify(report.reads)));
  return layers;
}

function distinctReads(reports: readonly InstanceReport[]): Map<string, InstanceReport['reads']> {
  return new Map(reports.map((report) => [layersOf(report), report.reads]));
}

/** The keys of other layers that can hide a changed key from these instances, or take its place. */
export function layerKeys({ changes }: Changes, reports: readonly InstanceReport[]): string[] {
  const keys = new Set<string>();
  for (const reads of distinctReads(reports).values())
    for (const { key } of changes) for (const other of namesakeKeys(reads, key).flat()) keys.add(other);
  for (const { key } of changes) keys.delete(key);
  return [...keys];
}

/** Predicts the changes that each instance would run after its layers (I25). */
export class Effects {
  readonly #start: Changes;
  readonly #changes: readonly DecodedChange[];
  readonly #values: ReadonlyMap<string, Stored>;
  readonly #known: ReadonlySet<string>;
  readonly #predicted = new Map<string, Indexes>();
  readonly #decoded = new Map<string | undefined, Indexes>();
  readonly #isReader = new Map<string, boolean>();

  /** `values` has the changed keys, and the {@link layerKeys} of `reports`. */
  constructor(start: Changes, reports: readonly InstanceReport[], values: ReadonlyMap<string, Stored>) {
    this.#start = start;
    this.#changes = start.changes.map((change) => ({ key: change.key, bytes: decodeValue(change) }));
    this.#values = values;
    this.#known = new Set(distinctReads(reports).keys());
  }

  /** False if the keys of the instance's layers have not been read. */
  knows(report: InstanceReport): boolean {
    return this.#known.has(layersOf(report));
  }

  readsChange(report: InstanceReport): boolean {
    const reads = (): boolean => this.#changes.some(({ key }) => namesakeKeys(report.reads, key).length > 0);
    return memo(this.#isReader, layersOf(report), reads);
  }

  predicted(report: InstanceReport): Indexes {
    return memo(this.#predicted, layersOf(report), () =>
      effectiveChanges(report.reads, this.#changes, (key) => this.#values.get(key)?.value),
    );
  }

  /** Reads the field `runs` of a report or a selection. */
  decode(runs: string | undefined): Indexes {
    return memo(this.#decoded, runs, () => decodeIndexes(runs, this.#changes.length));
  }

  /** The changes that an instance reports running. Null if it does not run the candidate. */
  reported(report: InstanceReport): Indexes | null {
    return report.rollout === this.#start.id ? this.decode(report.runs) : null;
  }

  /**
   * Corrects the prediction with the reports of instances that have the same layers and region. They can see overrides that this token
   * or this region cannot.
   */
  correctedBy(reports: readonly InstanceReport[]): (report: InstanceReport) => Indexes {
    const labelOf = (report: InstanceReport): string => servingRegion(report) + layersOf(report);
    const seen = new Map<string, Indexes>();
    for (const report of reports) {
      const indexes = this.reported(report);
      if (indexes !== null && indexes.length > (seen.get(labelOf(report))?.length ?? -1))
        seen.set(labelOf(report), indexes);
    }
    return (report) => seen.get(labelOf(report)) ?? this.predicted(report);
  }
}

function memo<Key, Value>(cache: Map<Key, Value>, key: Key, compute: () => Value): Value {
  if (!cache.has(key)) cache.set(key, compute());
  return cache.get(key) as Value;
}
