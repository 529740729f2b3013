import {
  namesakeKeys,
  parseRecordKey,
  readInstanceReport,
  recordKey,
  recordsUnder,
  supersededProcesses,
  type InstanceReport,
} from '@skerry/delivery-records';
import { Effects, layerKeys, type Changes } from '../decisions/effects.ts';
import type { Outsider, Survey } from '../decisions/gaps.ts';
import type { RolloutRecords, StoredKeys } from '../records/records.ts';
import type { RolloutStore } from '../records/store.ts';

/* Reads what a rollout's decisions need beyond its own records: the other layers of its instances, and the instances of other prefixes. */

export interface SurveyInput {
  readonly records: RolloutRecords;
  readonly start: Changes;
  /** The stored values of the changed keys. */
  readonly stored: StoredKeys;
  readonly outsiders: readonly Outsider[];
}

export function readChanged(store: RolloutStore, { changes }: Changes): Promise<StoredKeys> {
  return store.readKeys(changes.map(({ key }) => key));
}

export async function readSurvey(
  store: RolloutStore,
  { records, start, stored, outsiders }: SurveyInput,
): Promise<Survey> {
  const reports = [...records.instances, ...outsiders.map(({ report }) => report)];
  const values = await store.readNamedKeys(layerKeys(start, reports));
  return { effects: new Effects(start, reports, new Map([...values, ...stored.values])), outsiders };
}

/** A binding can read any key, whatever prefix it registers under, so this lists all other reports that the token may see. */
export async function readOutsiders(store: RolloutStore, { changes }: Changes): Promise<Outsider[]> {
  const own = recordKey('report', store.prefix);
  const found = new Map<string, InstanceReport[]>();
  const isReader = new Map<string, boolean>();
  for (let after: string | null = ''; after !== null;) {
    // The first page is short, because it may hold nothing but the reports of this prefix.
    const page = await store.list(recordsUnder('report', ''), { after, limit: after === '' ? 10 : 500 });
    for (const { key, value = null } of page.entries) {
      const record = key.startsWith(own) ? null : parseRecordKey(key);
      const report = record?.name.startsWith('instance/') === true ? readInstanceReport(value) : null;
      if (record === null || report === null) continue;
      const layers = JSON.stringify(report.reads);
      if (!isReader.has(layers))
        isReader.set(
          layers,
          changes.some((one) => namesakeKeys(report.reads, one.key).length > 0),
        );
      if (isReader.get(layers) !== true) continue;
      if (!found.has(record.prefix)) found.set(record.prefix, []);
      found.get(record.prefix)?.push(report);
    }
    const next: string | null = page.next;
    // The names of records start with a letter, so this skips the other reports of this prefix.
    after = next !== null && next.startsWith(own) && next < `${own}~` ? `${own}~` : next;
  }
  return [...found].flatMap(([prefix, reports]) => {
    const superseded = supersededProcesses(reports);
    return reports.filter(({ process }) => !superseded.has(process)).map((report) => ({ prefix, report }));
  });
}
