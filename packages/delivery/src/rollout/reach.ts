import type { KeyChange, Plan } from '../plan-types.ts';
import { encodeValue } from './formats.ts';
import type { Outsider } from './gaps.ts';
import type { Stored } from './records.ts';
import { countOfUp, type RolloutStore } from './store.ts';
import { readOutsiders, readSurvey } from './survey.ts';

/** True if the changes of a plan alter a value that a registered instance runs, healthy or not, and under any prefix. It writes nothing. */
export async function affectsInstances(
  store: RolloutStore,
  plan: Plan,
  changes: readonly KeyChange[],
): Promise<boolean> {
  if (changes.length === 0) return false;
  const encoded = changes.map(({ key, value, version }) => ({ key, ...encodeValue(value), replaces: version }));
  const start = { id: '', changes: encoded };
  const values = new Map(
    plan.entries.flatMap(({ key, stored }): [string, Stored][] => (stored ? [[key, stored]] : [])),
  );
  const affects = async (outsiders: readonly Outsider[]): Promise<boolean> => {
    const records = await store.read();
    const { effects } = await readSurvey(store, { records, start, stored: { region: plan.region, values }, outsiders });
    const reports = [...records.instances, ...outsiders.map(({ report }) => report)];
    return reports.some((report) => effects.predicted(report).length > 0);
  };
  if (await affects([])) return true;
  // This region may lack the reports of instances that have registered elsewhere.
  const regions = (await store.regions()) ?? [];
  const up = regions.filter(({ state }) => state !== 'down').length;
  if (up > 1) await store.catchUp(countOfUp(regions));
  return affects(await readOutsiders(store, start));
}
