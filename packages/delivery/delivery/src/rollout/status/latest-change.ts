import { SkerryError, type Client, type Page } from '@skerry/client';
import { timeOfVersion, type InstanceReport } from '@skerry/delivery-records';
import { emptyLine, type ChangeLine } from '../../changes/lines.ts';
import { transactionSpreadMs, writeLines } from '../../changes/writes.ts';
import type { RolloutRecords } from '../records/records.ts';
import type { RolloutCallOptions, RolloutClient } from '../records/store.ts';

/* The write that an operator should suspect first when instances are in trouble. A hotfix leaves no record of a rollout or an apply. */

export interface LatestChange {
  /** Without a history, it has only the time and the keys, and never shows a delete. */
  readonly line: ChangeLine & { readonly timeMs: number };
  /** When the change was made. In another region, the line has the later time at which it arrived. */
  readonly madeMs: number;
  readonly source: 'history' | 'versions';
  /** The change may have more keys than the line has. */
  readonly isPartial: boolean;
}

export interface ChangeQuery {
  readonly prefix: string;
  /** The instances in trouble. They may also read keys outside the prefix. */
  readonly reports: readonly InstanceReport[];
  readonly call: RolloutCallOptions;
}

type HistoryClient = RolloutClient & Partial<Pick<Client, 'history'>>;
type Layer = Pick<InstanceReport['reads'][number], 'key' | 'prefix'>;

const layersMax = 8;
/** Entries of the history come with their values, so a read takes only a few. */
const entriesMax = 20;
const listing = { pageKeys: 1_000, pagesMax: 10 };

/** Resolves to null if no change is known. A failed read is no error, because the status matters most during an incident. */
export async function readLatestChange(
  db: HistoryClient,
  { prefix, reports, call }: ChangeQuery,
): Promise<LatestChange | null> {
  const outside = reports.flatMap(({ reads }) => reads.filter(({ key }) => !key.startsWith(prefix)));
  const layers = [{ key: prefix, prefix: true }, ...new Map(outside.map((layer) => [layer.key, layer])).values()];
  const read = async (layer: Layer): Promise<LatestChange | null> =>
    (await fromHistory(db, layer, call).catch(orNull)) ?? fromVersions(db, layer, call).catch(orNull);
  const changes = await Promise.all(layers.slice(0, layersMax).map(read));
  return changes.filter((change) => change !== null).sort((a, b) => b.line.timeMs - a.line.timeMs)[0] ?? null;
}

/** Compares versions, because the times that the records state come from the controller's clock. */
export function isAfterRollout({ madeMs }: LatestChange, { keys, stored }: RolloutRecords, id: string): boolean {
  const promotion = stored.get(keys.promotion(id));
  if (promotion !== undefined) return madeMs > timeOfVersion(promotion.version) + transactionSpreadMs;
  const end = stored.get(keys.abort(id)) ?? stored.get(keys.summary(id));
  return end !== undefined && madeMs > timeOfVersion(end.version);
}

async function fromHistory(db: HistoryClient, layer: Layer, call: RolloutCallOptions): Promise<LatestChange | null> {
  const query = { ...call, regions: 1, prefix: layer.prefix, limit: entriesMax, as: 'bytes' } as const;
  const { entries = [], next = null } = (await db.history?.(layer.key, query)) ?? {};
  const { lines } = writeLines(entries);
  const last = lines.at(-1);
  if (last === undefined) return null;
  // An expiry has the version of the value that it ends.
  const times = last.writes.map(({ expired, timeMs, version }) => (expired ? timeMs : timeOfVersion(version)));
  return {
    line: last.line,
    madeMs: Math.max(...times),
    source: 'history',
    isPartial: lines.length === 1 && next !== null,
  };
}

/** The history may be off, or may not reach back to the latest change. */
async function fromVersions(db: RolloutClient, layer: Layer, call: RolloutCallOptions): Promise<LatestChange | null> {
  let newest = { key: '', version: '' };
  for (let [count, after]: [number, string | null] = [0, '']; after !== null; count++) {
    if (count === listing.pagesMax) return null;
    const limit = layer.prefix ? listing.pageKeys : 1;
    const page: Page = await db.list(layer.key, { ...call, regions: 1, keysOnly: true, limit, after });
    if (page.timeout) return null;
    for (const entry of page.entries)
      if ((layer.prefix || entry.key === layer.key) && entry.version > newest.version) newest = entry;
    after = layer.prefix ? page.next : null;
  }
  if (newest.version === '') return null;
  const line = { ...emptyLine('write'), timeMs: timeOfVersion(newest.version), keys: [newest.key] };
  return { line, madeMs: line.timeMs, source: 'versions', isPartial: true };
}

function orNull(error: unknown): null {
  if (error instanceof SkerryError && error.code !== 'ABORTED' && error.code !== 'CLOSED') return null;
  throw error;
}
