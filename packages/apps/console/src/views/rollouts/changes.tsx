import { encryptionOfValues, type ChangeStatus, type OpenRollout, type RolloutSummary } from '@skerry/delivery';
import { countText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useId, useMemo, useState } from 'preact/hooks';
import { readChanges, type RolloutSource } from '../../io/rollouts.ts';
import { secretKeys } from '../../io/validation.ts';
import { useAsked } from '../../parts/asked.ts';
import { Secret } from '../../parts/secret.tsx';
import { Shown } from '../../parts/shown.tsx';
import { State } from '../../parts/state.tsx';
import { Diff } from '../history/diff.tsx';

/** The number of diffs that start expanded. The others are computed when the user opens them. */
const openAtFirst = 3;
const secretsEveryMs = 5_000;

interface RolloutChangesProps {
  readonly source: RolloutSource;
  readonly prefix: string;
  readonly summary: RolloutSummary;
  /** The rollout as this page saw it while it was open. The records of an ended rollout may lack its candidate. */
  readonly seen: OpenRollout | null;
}

/** The diff of an open or ended rollout. */
export function RolloutChanges({ source, prefix, summary, seen }: RolloutChangesProps): JSX.Element {
  const { id, state, keyCount, hasChanges } = summary;
  const isOpen = state === 'running' || state === 'held';
  const kept = useAsked(
    async () => (isOpen || !hasChanges ? null : readChanges(source, { prefix, id })),
    [isOpen, hasChanges],
  );
  const changes = (kept.state === 'here' ? kept.value : null) ?? seen?.changes;
  const verb = isOpen ? 'candidate changes' : state === 'aborted' ? 'rollout would have changed' : 'rollout changed';
  const heading = useId();
  return (
    <section class="card" aria-labelledby={heading}>
      <h2 id={heading}>
        The {verb} {countText(keyCount, 'key')}
      </h2>
      {changes !== undefined ? (
        <ChangeList
          source={source}
          changes={changes}
          label="Diff of"
          reveal={() => readChanges(source, { prefix, id }, { showSecrets: true })}
        />
      ) : kept.state === 'failed' ? (
        <p role="alert">
          The diff cannot be read: <Shown text={kept.why} />.
        </p>
      ) : (
        <p class="hint">{kept.state === 'waiting' ? 'Reading the diff…' : 'This region does not have its diff.'}</p>
      )}
    </section>
  );
}

interface ListProps {
  readonly source: RolloutSource;
  readonly changes: readonly ChangeStatus[];
  /** Precedes the key in the accessible name of each diff. */
  readonly label: string;
  /** Reads the changes with their secret values. Null if they are no longer kept. */
  readonly reveal: () => Promise<readonly ChangeStatus[] | null>;
}

export function ChangeList(props: ListProps): JSX.Element {
  const { source, changes } = props;
  const keys = changes.map(({ key }) => key);
  // A key can become secret after the rollout has started.
  const secrets = useAsked(async () => secretKeys(await source.database(), keys), [], { everyMs: secretsEveryMs });
  if (secrets.state === 'waiting') return <p class="hint">Reading the diff…</p>;
  return (
    <>
      {changes.map((change, index) => (
        <KeyChange
          key={change.key}
          {...props}
          change={change}
          isSecret={change.hidden || secrets.state === 'failed' || secrets.value.has(change.key)}
          startsOpen={index < openAtFirst}
        />
      ))}
    </>
  );
}

type ChangeProps = ListProps & { readonly change: ChangeStatus };

function KeyChange(props: ChangeProps & { readonly isSecret: boolean; readonly startsOpen: boolean }): JSX.Element {
  const { change, isSecret, startsOpen } = props;
  const isDescribed = encryptionOfValues(change.key, [change.from, change.to]) !== null;
  const [isOpen, setOpen] = useState(startsOpen);
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <code>
          <Shown text={change.key} />
        </code>{' '}
        <State tone={change.action === 'delete' ? 'wrong' : 'quiet'}>{change.action}</State>
      </summary>
      {isOpen && (
        <Secret name={change.key} isSecret={isSecret && !change.omitted && !isDescribed}>
          {change.hidden && !change.omitted ? <RevealedDiff {...props} /> : <KeyDiff {...props} />}
        </Secret>
      )}
    </details>
  );
}

/** Secret values are read only when the user asks for them, or to describe an encrypted file. */
function RevealedDiff(props: ChangeProps): JSX.Element {
  const asked = useAsked(props.reveal, []);
  if (asked.state === 'waiting') return <p class="hint">Reading the value…</p>;
  if (asked.state === 'failed')
    return (
      <p role="alert">
        The value cannot be read: <Shown text={asked.why} />.
      </p>
    );
  const revealed = asked.value?.find(({ key }) => key === props.change.key);
  return <KeyDiff {...props} change={revealed ?? { ...props.change, omitted: true }} />;
}

function KeyDiff({ change, label }: ChangeProps): JSX.Element {
  const { key, from, to, omitted } = change;
  // Every status update has new copies of the values, so memoize on `omitted`. A value changes only when it arrives
  // late or is erased.
  return useMemo(
    () =>
      omitted ? (
        <p class="hint">
          There is no diff: a value was purged, is a secret that was not kept, or has not reached this region.
        </p>
      ) : (
        <Diff name={key} label={`${label} ${key}`} from={from} to={to} isInHistory={false} />
      ),
    [omitted],
  );
}
