import type { KeyChange, Plan } from '../plan-types.ts';
import { encodeValue } from './formats.ts';
import type { Outsider } from './gaps.ts';
import { headcountOf, missingCount, type Headcount } from './headcount.ts';
import type { RolloutRecords, Stored } from './records.ts';
import type { RolloutSettings } from './settings.ts';
import type { RolloutStore } from './store.ts';
import { readOutsiders, readSurvey } from './survey.ts';
import { catchUpWithRegions } from './unreachable.ts';

/** The instances that a change would meet. All fields come from one read, so an instance that stops meanwhile cannot count and be missed. */
export interface Reach extends Headcount {
  readonly records: RolloutRecords;
  /** True if the change alters a value that a registered instance runs, healthy or not, and under any prefix. */
  readonly isAffected: boolean;
  /** The regions whose reports may be missing. It is empty if enough instances are known, and one of them is affected. */
  readonly unreachable: readonly string[];
}

export interface StagedChange {
  readonly plan: Plan;
  readonly changes: readonly KeyChange[];
  readonly settings: RolloutSettings;
}

/** It writes nothing. */
export async function readReach(store: RolloutStore, { plan, changes, settings }: StagedChange): Promise<Reach> {
  const encoded = changes.map(({ key, value, version }) => ({ key, ...encodeValue(value), replaces: version }));
  const start = { id: '', changes: encoded };
  const values = new Map(
    plan.entries.flatMap(({ key, stored }): [string, Stored][] => (stored ? [[key, stored]] : [])),
  );
  const read = async (outsiders: readonly Outsider[], unreachable: readonly string[]): Promise<Reach> => {
    const records = await store.read();
    const { effects } = await readSurvey(store, { records, start, stored: { region: plan.region, values }, outsiders });
    const reports = [...records.instances, ...outsiders.map(({ report }) => report)];
    const isAffected = reports.some((report) => effects.predicted(report).length > 0);
    return { records, isAffected, unreachable, ...headcountOf(records, settings.minInstances) };
  };
  const local = await read([], []);
  if (local.isAffected && missingCount(local) === 0) return local;
  // This region may lack the reports of instances that have registered elsewhere.
  const unreachable = await catchUpWithRegions(store);
  return read(await readOutsiders(store, start), unreachable);
}
