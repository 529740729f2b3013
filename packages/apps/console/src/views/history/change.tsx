import { SkerryError, type Change } from '@skerry/client';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Databases } from '../../io/databases.ts';
import { linkTo } from '../../io/route.ts';
import { timeText } from '../../model/text.ts';
import { useAsked } from '../../parts/asked.ts';
import { RegisterContent } from '../../parts/content.tsx';
import { Deadline } from '../../parts/deadline.tsx';
import { useLineOf } from '../../parts/encrypted.tsx';
import { InlineSecret, Secret } from '../../parts/secret.tsx';
import { Preview, Shown } from '../../parts/shown.tsx';
import { State } from '../../parts/state.tsx';
import { Diff } from './diff.tsx';
import { Rollback } from './rollback.tsx';

interface ChangeProps {
  readonly change: Change<Uint8Array>;
  /** The key has no later change. */
  readonly isLatest: boolean;
  readonly isSecret: boolean;
  readonly showsKey: boolean;
  readonly region: string;
  readonly databases: Databases;
  readonly onWritten: () => void;
}

/** One line of history, which opens to show its diff and a rollback button. */
export function ChangeLine(props: ChangeProps): JSX.Element {
  const { change, showsKey, isSecret } = props;
  const { revision, time, key, value = null, author, region, message, baseline } = change;
  const [isOpen, setOpen] = useState(false);
  const lineOf = useLineOf(key);
  const byline = [author === null ? '' : `by ${author}`, region === null ? '' : `in ${region}`].join(' ').trim();
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <span class="what">
          {showsKey && (
            <strong>
              <Preview text={key} />{' '}
            </strong>
          )}
          {value === null ? (
            <State tone={change.purged || change.expired ? 'quiet' : 'wrong'}>
              {change.purged ? 'purged' : change.expired ? 'expired' : 'deleted'}
            </State>
          ) : (
            <InlineSecret name={key} isSecret={isSecret}>
              <code>
                <Preview text={lineOf({ type: 'register', value })} />
              </code>
            </InlineSecret>
          )}
        </span>
        <span class="hint about">
          Revision {revision} · <time dateTime={time.toISOString()}>{timeText(time.getTime())}</time>
          {byline !== '' && (
            <>
              {' '}
              · <Shown text={byline} />
            </>
          )}
          {!change.deleted && change.expiresAtMs !== undefined && (
            <>
              {' '}
              · expires <Deadline atMs={change.expiresAtMs} />
            </>
          )}
          {baseline && ' · oldest value kept'}
          {message !== null && (
            <>
              {' '}
              ·{' '}
              <q>
                <Shown text={message} />
              </q>
            </>
          )}
        </span>
      </summary>
      {isOpen && <Details {...props} />}
    </details>
  );
}

function Details({ change, isLatest, isSecret, showsKey, region, databases, onWritten }: ChangeProps): JSX.Element {
  const { key, revision, value = null, purged, baseline } = change;
  const previous = useAsked(() => valueBefore(change, databases, region), [key, revision, purged]);
  const known = previous.state === 'here' ? previous.value : null;
  // This is captured when the line is expanded, because a rollback adds a later change and must not relabel its own
  // button.
  const [isUndo] = useState(isLatest);
  return (
    <div class="explained">
      {previous.state === 'waiting' && <p class="hint">Reading the previous value…</p>}
      {previous.state === 'failed' && <p role="alert">The previous value cannot be read: {previous.why}.</p>}
      {purged && <p class="hint">This value was purged.</p>}
      <Secret name={key} isSecret={isSecret && !purged}>
        {!purged && known !== null && (
          <Diff name={key} label={`Diff of revision ${revision}`} from={known.value} to={value} />
        )}
        {!purged && previous.state === 'here' && known === null && (
          <>
            <p class="hint">
              The previous value {baseline ? 'is not in the history' : 'was purged or is no longer kept'}.
            </p>
            {value !== null && <RegisterContent name={key} value={value} />}
          </>
        )}
      </Secret>
      {/* A rollback skips a value whose deadline has passed, so it cannot undo an expiry. */}
      {(isUndo ? known !== null && !change.expired : !purged) && (
        <Rollback
          {...{ isSecret, region, databases, onWritten }}
          name={key}
          revision={isUndo ? revision - 1 : revision}
          message={`rollback ${isUndo ? 'of' : 'to'} revision ${revision}`}
          label={isUndo ? 'Roll back this change…' : 'Roll back to this revision…'}
        />
      )}
      <p class="hint">
        {showsKey && (
          <>
            <a href={linkTo('keys', key)}>View key</a>.{' '}
          </>
        )}
        The list does not update while a change is open.
      </p>
    </div>
  );
}

/** Returns null if history no longer has the value. */
async function valueBefore(
  { key, revision, baseline }: Change<Uint8Array>,
  databases: Databases,
  region: string,
): Promise<{ readonly value: Uint8Array | null } | null> {
  if (baseline) return null;
  const db = await databases.ofRegion(region);
  try {
    const { value, timeout } = await db.get(key, {
      revision: revision - 1,
      as: 'bytes',
      blocking: false,
      timeoutMs: 5_000,
    });
    if (timeout) throw new Error(`${region} did not respond in time`);
    return { value };
  } catch (error) {
    if (error instanceof SkerryError && error.code === 'HISTORY_TRIMMED') return null;
    throw error;
  }
}
