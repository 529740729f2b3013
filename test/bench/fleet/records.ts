import type { Circumstances } from '../lib/machine.ts';
import type { Turn } from '../lib/turns.ts';
import type { Metrics, ScenarioName } from './scenarios.ts';

/** A scenario with the parameters of one run. */
export interface Setup {
  readonly scenario: ScenarioName;
  readonly nodes: number;
  readonly instances: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
}

/** The rounds of one system in one setup. A later run replaces a record as a whole. */
export interface ScenarioRecord {
  readonly setup: Setup;
  readonly system: string;
  /** The version and the settings of the system. */
  readonly description: string;
  readonly run: Circumstances;
  readonly turns: readonly Turn<Metrics>[];
}

export function keyOfSetup({ scenario, nodes, instances, seconds, warmUpSeconds }: Setup): string {
  return [scenario, nodes, instances, seconds, warmUpSeconds].join();
}

export function mergeRecords(saved: readonly ScenarioRecord[], fresh: readonly ScenarioRecord[]): ScenarioRecord[] {
  const entries = [...saved, ...fresh].map(
    (record) => [`${keyOfSetup(record.setup)} ${record.system}`, record] as const,
  );
  return [...new Map(entries).values()];
}

/** The version in the description of a record of Skerry. */
export function releaseOfRecord({ description }: ScenarioRecord): string | undefined {
  return /^Skerry (\S+):/.exec(description)?.[1];
}

export function runsOf(records: readonly ScenarioRecord[]): Circumstances[] {
  return [...new Map(records.map(({ run }) => [run.startedAt, run])).values()];
}
