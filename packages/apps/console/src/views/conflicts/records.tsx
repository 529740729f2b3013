import type { Conflict } from '@skerry/client';
import { safeguardLabel } from '@skerry/delivery-records';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Databases } from '../../io/databases.ts';
import { whyNotRestored } from '../../io/restore.ts';
import { linkTo } from '../../io/route.ts';
import { storyLengthMax, storyOf } from '../../model/story.ts';
import { bytesOf, isEncryptedFile } from '../../model/views.ts';
import { useLineOf } from '../../parts/encrypted.tsx';
import { InlineSecret, Secret } from '../../parts/secret.tsx';
import { Preview, Shown } from '../../parts/shown.tsx';
import { excerptOf, timeText } from '../../model/text.ts';
import { Diff } from '../history/diff.tsx';
import { Restore } from './restore.tsx';

type Record = Conflict<Uint8Array>;

const previewLengthMax = 40;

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
  const preview = (view: Record['loser'], other: Record['loser']): JSX.Element | string =>
    view === null ? (
      'a delete'
    ) : (
      <InlineSecret name={record.key} isSecret={rest.secrets.has(record.key) && !isEncryptedFile(record.key, view)}>
        <Preview text={excerptOf(lineOf(view), other === null ? '' : lineOf(other), previewLengthMax)} />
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
        {preview(record.loser, record.winner)} lost to {preview(record.winner, record.loser)}
      </summary>
      {isOpen && <Explained record={record} withKeys={withKeys} {...rest} />}
    </details>
  );
}

type ExplainedProps = Omit<RecordsProps, 'records'> & { readonly record: Record };

function Explained({ record, secrets, region, databases, withKeys = false }: ExplainedProps): JSX.Element {
  const { lost, to, why } = storyOf(record, useLineOf(record.key));
  const hasValues = [record.loser, record.winner].some((view) => view !== null && !isEncryptedFile(record.key, view));
  const hindrance = whyNotRestored(record);
  const [loser, winner] = useMemo(() => [bytesOf(record.loser), bytesOf(record.winner)], [record.id]);
  const isCut = loser !== null && winner !== null && Math.max(loser.length, winner.length) > storyLengthMax;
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
        {isCut && safeguardLabel(record.key) === null && (
          <Diff
            name={record.key}
            label="Difference between the discarded value and the winner"
            from={loser}
            to={winner}
            isInHistory={false}
          />
        )}
      </Secret>
      {hindrance === null ? (
        <Restore record={record} isSecret={secrets.has(record.key)} database={() => databases.ofRegion(region)} />
      ) : (
        <p class="hint">{hindrance}</p>
      )}
      {withKeys && safeguardLabel(record.key) === null && (
        <p>
          <a href={linkTo('keys', record.key)}>View key</a>
        </p>
      )}
    </div>
  );
}
