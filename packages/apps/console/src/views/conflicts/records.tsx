import type { Conflict } from '@skerry/client';
import { safeguardLabel } from '@skerry/delivery-records';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { withBypass } from '../../io/bypass.ts';
import type { Databases } from '../../io/databases.ts';
import { restore, whyNotRestored } from '../../io/restore.ts';
import { linkTo } from '../../io/route.ts';
import { storyOf } from '../../model/story.ts';
import { isEncryptedFile } from '../../model/views.ts';
import { whyOf } from '../../parts/asked.ts';
import { useLineOf } from '../../parts/encrypted.tsx';
import { InlineSecret, Secret } from '../../parts/secret.tsx';
import { Preview, Shown } from '../../parts/shown.tsx';
import { timeText } from '../../model/text.ts';
import { outcomeTexts } from '../keys/outcome.ts';

type Record = Conflict<Uint8Array>;

interface RecordsProps {
  readonly records: readonly Record[];
  /** The keys whose values are secret. */
  readonly secrets: ReadonlySet<string>;
  /** The region whose ledger contains the records. */
  readonly region: string;
  readonly databases: Databases;
  readonly withKeys?: boolean;
}

/** Lists ledger records, newest first. Each record expands to show its details. */
export function Records({ records, withKeys = false, ...rest }: RecordsProps): JSX.Element {
  return (
    <ul class="records">
      {records.map((record) => (
        <li key={record.id}>
          <Line record={record} withKeys={withKeys} {...rest} />
        </li>
      ))}
    </ul>
  );
}

function Line({ record, withKeys = false, ...rest }: ExplainedProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const lineOf = useLineOf(record.key);
  const preview = (view: Record['loser']): JSX.Element | string =>
    view === null ? (
      'a delete'
    ) : (
      <InlineSecret name={record.key} isSecret={rest.secrets.has(record.key) && !isEncryptedFile(record.key, view)}>
        <Preview text={lineOf(view)} lengthMax={40} />
      </InlineSecret>
    );
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <time dateTime={new Date(record.timeMs).toISOString()}>{timeText(record.timeMs)}</time>{' '}
        {withKeys && (
          <>
            <strong>
              <Preview text={safeguardLabel(record.key) ?? record.key} />
            </strong>
            {': '}
          </>
        )}
        {preview(record.loser)} lost to {preview(record.winner)}
      </summary>
      {isOpen && <Explained record={record} withKeys={withKeys} {...rest} />}
    </details>
  );
}

type ExplainedProps = Omit<RecordsProps, 'records'> & { readonly record: Record };

function Explained({ record, secrets, region, databases, withKeys = false }: ExplainedProps): JSX.Element {
  const [said, setSaid] = useState('');
  const { lost, to, why } = storyOf(record, useLineOf(record.key));
  const hasValues = [record.loser, record.winner].some((view) => view !== null && !isEncryptedFile(record.key, view));
  const hindrance = whyNotRestored(record);
  const again = async (): Promise<void> => {
    try {
      const db = await databases.ofRegion(region);
      const outcome = await withBypass((bypass) => restore(db, record, bypass));
      const texts: Readonly<{ [outcome: string]: string }> = {
        ...outcomeTexts,
        applied: 'The write was restored and will replicate to the other regions.',
        expired: 'The write was not restored because its deadline has passed.',
        gone: 'The write was not restored because its key has expired or was deleted.',
        refused: 'The write was not restored because the key changed concurrently. Try again.',
      };
      setSaid(texts[outcome] ?? outcome);
    } catch (error) {
      setSaid(whyOf(error));
    }
  };
  return (
    <div class="explained">
      <Secret name={record.key} isSecret={secrets.has(record.key) && hasValues}>
        <dl class="facts">
          <dt>Discarded</dt>
          <dd>
            <Shown text={lost} />
          </dd>
          <dt>Winner</dt>
          <dd>
            <Shown text={to} />
          </dd>
          <dt>Reason</dt>
          <dd>{why}</dd>
        </dl>
      </Secret>
      <p class="buttons">
        {hindrance === null && (
          <button type="button" onClick={() => void again()}>
            Restore discarded write
          </button>
        )}
        {withKeys && safeguardLabel(record.key) === null && <a href={linkTo('keys', record.key)}>View key</a>}
      </p>
      {hindrance !== null && <p class="hint">{hindrance}</p>}
      {said !== '' && <p role="status">{said}</p>}
    </div>
  );
}
