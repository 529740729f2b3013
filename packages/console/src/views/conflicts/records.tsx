import type { Conflict } from '@skerry/client';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Databases } from '../../io/databases.ts';
import { restore, whyNotRestored } from '../../io/restore.ts';
import { linkTo } from '../../io/route.ts';
import { storyOf } from '../../model/story.ts';
import { lineOf } from '../../model/views.ts';
import { whyOf } from '../../parts/asked.ts';
import { Preview, Shown } from '../../parts/shown.tsx';
import { timeText } from '../../model/text.ts';
import { outcomeTexts } from '../keys/outcome.ts';

type Record = Conflict<Uint8Array>;

interface RecordsProps {
  readonly records: readonly Record[];
  /** Whose ledger it is. */
  readonly region: string;
  readonly databases: Databases;
  readonly withKeys?: boolean;
}

/** Records of the ledger, the newest first; each says more when it is opened. */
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
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <time dateTime={new Date(record.timeMs).toISOString()}>{timeText(record.timeMs)}</time>{' '}
        {withKeys && (
          <>
            <strong>
              <Preview text={record.key} />
            </strong>
            {': '}
          </>
        )}
        <Preview text={record.loser === null ? 'a delete' : lineOf(record.loser)} lengthMax={40} /> lost to{' '}
        <Preview text={record.winner === null ? 'a delete' : lineOf(record.winner)} lengthMax={40} />
      </summary>
      {isOpen && <Explained record={record} withKeys={withKeys} {...rest} />}
    </details>
  );
}

type ExplainedProps = Omit<RecordsProps, 'records'> & { readonly record: Record };

function Explained({ record, region, databases, withKeys = false }: ExplainedProps): JSX.Element {
  const [said, setSaid] = useState('');
  const { lost, to, why } = storyOf(record);
  const hindrance = whyNotRestored(record);
  const again = async (): Promise<void> => {
    try {
      const outcome = await restore(await databases.ofRegion(region), record);
      const texts: Readonly<{ [outcome: string]: string }> = {
        ...outcomeTexts,
        applied: 'The write was restored and will replicate to the other regions.',
        refused: 'The write was not restored because the key changed concurrently. Try again.',
      };
      setSaid(texts[outcome] ?? outcome);
    } catch (error) {
      setSaid(whyOf(error));
    }
  };
  return (
    <div class="explained">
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
      <p class="buttons">
        {hindrance === null && (
          <button type="button" onClick={() => void again()}>
            Restore discarded write
          </button>
        )}
        {withKeys && <a href={linkTo('keys', record.key)}>View key</a>}
      </p>
      {hindrance !== null && <p class="hint">{hindrance}</p>}
      {said !== '' && <p role="status">{said}</p>}
    </div>
  );
}
