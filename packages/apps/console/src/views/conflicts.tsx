import type { Client, Conflict, ConflictPage } from '@skerry/client';
import { countText, guideOf, regionNames } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { secretKeys } from '../io/validation.ts';
import { latestOf, useAsked } from '../parts/asked.ts';
import { RegionFilter } from '../parts/region-filter.tsx';
import { Records } from './conflicts/records.tsx';
import type { ViewProps } from './props.ts';

const everyMs = 2_000;
/** The number of records shown at first, and added by "Show older records". */
const pageRecords = 25;

interface Ledger {
  readonly records: readonly Conflict<Uint8Array>[];
  readonly secrets: ReadonlySet<string>;
  readonly hasMore: boolean;
}

/** Shows the conflict ledger of the region that the URL names, and refreshes it periodically. */
export function ConflictsView({ cluster, databases, rest }: ViewProps): JSX.Element {
  const regions = regionNames(cluster);
  const region = regions.find((name) => name === rest) ?? guideOf(cluster)?.region ?? '';
  const [prefix, setPrefix] = useState('');
  const [count, setCount] = useState(pageRecords);
  const asked = useAsked(
    async () => readLedger(await databases.ofRegion(region), prefix, count),
    [region, prefix, count],
    { everyMs },
  );
  const ledger = latestOf(asked);
  return (
    <>
      <h1>Conflicts</h1>
      <p>
        When two regions write the same key concurrently, the last writer wins in every region. The conflict ledger
        keeps the discarded writes, and you can restore them here.
      </p>
      <RegionFilter view="conflicts" {...{ regions, region, prefix, setPrefix }} />
      <section class="card" aria-labelledby="ledger">
        <h2 id="ledger">Discarded writes</h2>
        {asked.state === 'waiting' && <p class="hint">Reading the ledger…</p>}
        {asked.state === 'failed' && (
          <p role="alert">
            The ledger of {region} cannot be read: {asked.why}. The console keeps retrying.
          </p>
        )}
        {ledger !== undefined && (
          <>
            <p role="status" class="hint">
              {ledger.records.length === 0
                ? `The ledger has no conflicts${prefix === '' ? '' : ' for this prefix'}.`
                : `${countText(ledger.records.length, 'record')}${ledger.hasMore ? ' shown, older records available' : ''}. The list updates automatically.`}
            </p>
            <Records records={ledger.records} secrets={ledger.secrets} region={region} databases={databases} withKeys />
            {ledger.hasMore && (
              <button type="button" onClick={() => setCount(count + pageRecords)}>
                Show older records
              </button>
            )}
          </>
        )}
      </section>
    </>
  );
}

async function readLedger(db: Client, prefix: string, count: number): Promise<Ledger> {
  const records: Conflict<Uint8Array>[] = [];
  let before: string | null = null;
  do {
    const page: ConflictPage<Uint8Array> = await db.conflicts(prefix, {
      as: 'bytes',
      limit: pageRecords,
      blocking: false,
      timeoutMs: 3_000,
      ...(before === null ? {} : { before }),
    });
    records.push(...page.entries);
    before = page.next;
  } while (before !== null && records.length < count);
  const keys = records.map(({ key }) => key);
  return { records, secrets: await secretKeys(db, keys), hasMore: before !== null };
}
