import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import type { Databases } from '../../io/databases.ts';
import { conflictsOf } from '../../io/keys.ts';
import { secretKeys } from '../../io/validation.ts';
import { latestOf, useAsked } from '../../parts/asked.ts';
import { Records } from '../conflicts/records.tsx';

interface DiscardedProps {
  readonly name: string;
  readonly region: string;
  readonly databases: Databases;
  readonly title?: string;
}

/** Lists the writes to this key that merges have discarded. */
export function DiscardedWrites({ name, region, databases, title = 'Discarded writes' }: DiscardedProps): JSX.Element {
  const id = useId();
  const asked = useAsked(
    async () => {
      const db = await databases.ofRegion(region);
      const records = await conflictsOf(db, name);
      return { records, secrets: await secretKeys(db, records.length === 0 ? [] : [name]) };
    },
    [name, region],
    { everyMs: 2_000 },
  );
  const ledger = latestOf(asked);
  return (
    <section class="card" aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      {asked.state === 'waiting' && <p class="hint">Reading the ledger…</p>}
      {asked.state === 'failed' && <p role="alert">The conflict ledger cannot be read: {asked.why}.</p>}
      {ledger !== undefined &&
        (ledger.records.length === 0 ? (
          <p>The conflict ledger of {region} has no records for this key.</p>
        ) : (
          <Records {...ledger} region={region} databases={databases} />
        ))}
    </section>
  );
}
