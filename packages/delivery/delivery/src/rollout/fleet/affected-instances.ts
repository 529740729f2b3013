import { namesakeKeys, type InstanceReport } from '@skerry/delivery-records';
import type { KeyChange, Plan } from '../../plan-types.ts';
import type { Changes } from '../decisions/effects.ts';
import { encodeValue } from '../records/formats.ts';
import type { Outsider } from '../decisions/gaps.ts';
import { headcountOf, missingCount, type Headcount } from '../decisions/headcount.ts';
import type { RolloutRecords, Stored } from '../records/records.ts';
import type { RolloutSettings } from '../records/settings.ts';
import type { RolloutStore } from '../records/store.ts';
import { readOutsiders, readSurvey } from './read-instances.ts';
import { catchUpWithRegions } from '../records/unreachable.ts';

/** The instances that a change would meet. All fields come from one read, so an instance that stops meanwhile cannot count and be missed. */
export interface Reach extends Headcount {
  readonly records: RolloutRecords;
  /** True if the change alters a value that a registered instance runs, healthy or not, and under any prefix. */
  readonly isAffected: boolean;
  /** The instances of this prefix that would run the change. */
  readonly affected: readonly InstanceReport[];
  /**
   * False if no instance would run the change of this key, or, for a key that does not change, if none reads it. While instances are
   * missing, it is true of every key.
   */
  readonly isRun: (key: string) => boolean;
  /** The regions whose reports may be missing. It is empty if enough instances are known, and one of them is affected. */
  readonly unreachable: readonly string[];
}

export interface StagedChange {
  readonly plan: Plan;
  readonly changes: readonly KeyChange[];
  readonly settings: RolloutSettings;
}

type Change = Pick<StagedChange, 'plan' | 'changes'> & { readonly settings: Pick<RolloutSettings, 'minInstances'> };

/** It writes nothing. A caller that has just caught up with the other regions passes those that it could not reach as `missed`. */
export async function readReach(store: RolloutStore, staged: StagedChange, missed?: readonly string[]): Promise<Reach> {
  const local = await readKnownReach(store, staged);
  if (local.isAffected && missingCount(local) === 0) return local;
  // This region may lack the reports of instances that have registered elsewhere.
  const unreachable = missed ?? (await catchUpWithRegions(store));
  return { ...(await readKnownReach(store, staged, await readOutsiders(store, startOf(staged)))), unreachable };
}

/** Like {@link readReach}, but it does not wait for other regions. */
export async function readKnownReach(
  store: RolloutStore,
  staged: Change,
  outsiders: readonly Outsider[] = [],
): Promise<Reach> {
  const { plan, changes, settings } = staged;
  const values = new Map(
    plan.entries.flatMap(({ key, stored }): [string, Stored][] => (stored ? [[key, stored]] : [])),
  );
  const records = await store.read();
  const stored = { region: plan.region, values };
  const { effects } = await readSurvey(store, { records, start: startOf(staged), stored, outsiders });
  const reports = [...records.instances, ...outsiders.map(({ report }) => report)];
  const run = new Set([...new Set(reports.map((report) => effects.predicted(report)))].flat());
  const headcount = headcountOf(records, settings.minInstances);
  const isRun = (key: string): boolean => {
    if (missingCount(headcount) > 0) return true;
    const index = changes.findIndex((change) => change.key === key);
    return index === -1 ? reports.some(({ reads }) => namesakeKeys(reads, key).length > 0) : run.has(index);
  };
  const affected = records.instances.filter((report) => effects.predicted(report).length > 0);
  return { records, isAffected: run.size > 0, affected, isRun, unreachable: [], ...headcount };
}

function startOf({ changes }: Change): Changes {
  return {
    id: '',
    changes: changes.map(({ key, value, version }) => ({ key, ...encodeValue(value), replaces: version })),
  };
}
