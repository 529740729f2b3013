import type { ChangeStatus, OpenRollout } from '@skerry/delivery';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { readWithSecrets, type RolloutSource } from '../../io/rollouts.ts';
import { secretKeys } from '../../io/validation.ts';
import { countText } from '../../model/text.ts';
import { useAsked } from '../../parts/asked.ts';
import { Secret } from '../../parts/secret.tsx';
import { Shown } from '../../parts/shown.tsx';
import { State } from '../../parts/state.tsx';
import { Diff } from '../history/diff.tsx';

/** The diffs of further keys are computed when the user opens them. */
const openAtFirst = 3;
const secretsEveryMs = 5_000;

interface CandidateProps {
  readonly source: RolloutSource;
  readonly prefix: string;
  readonly rollout: OpenRollout;
}

export function Candidate(props: CandidateProps): JSX.Element {
  const { changes } = props.rollout;
  const keys = changes.map(({ key }) => key);
  // A key can become secret after the rollout has started.
  const secrets = useAsked(async () => secretKeys(await props.source.database(), keys), [], {
    everyMs: secretsEveryMs,
  });
  return (
    <section class="card" aria-labelledby="candidate">
      <h2 id="candidate">The candidate changes {countText(changes.length, 'key')}</h2>
      {secrets.state !== 'waiting' &&
        changes.map((change, index) => (
          <KeyChange
            key={change.key}
            {...props}
            change={change}
            isSecret={change.hidden || secrets.state === 'failed' || secrets.value.has(change.key)}
            startsOpen={index < openAtFirst}
          />
        ))}
    </section>
  );
}

type ChangeProps = CandidateProps & { readonly change: ChangeStatus };

function KeyChange(props: ChangeProps & { readonly isSecret: boolean; readonly startsOpen: boolean }): JSX.Element {
  const { change, isSecret, startsOpen } = props;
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
        <Secret name={change.key} isSecret={isSecret}>
          {change.hidden ? <RevealedDiff {...props} /> : <KeyDiff change={change} />}
        </Secret>
      )}
    </details>
  );
}

/** The live status omits secret values, so they are read when the user asks for them. */
function RevealedDiff({ source, prefix, rollout, change }: ChangeProps): JSX.Element {
  const asked = useAsked(() => readWithSecrets(source, prefix), []);
  if (asked.state === 'waiting') return <p class="hint">Reading the value…</p>;
  if (asked.state === 'failed') return <p role="alert">The value cannot be read: {asked.why}.</p>;
  const { open } = asked.value;
  const revealed = open?.id === rollout.id ? open.changes.find(({ key }) => key === change.key) : undefined;
  return revealed ? (
    <KeyDiff change={revealed} />
  ) : (
    <p class="hint">The rollout has ended, and its candidate is gone.</p>
  );
}

function KeyDiff({ change }: { readonly change: ChangeStatus }): JSX.Element {
  const { key, action, from, to } = change;
  // Every status has new copies of the values. Only the replaced value can change, by arriving late.
  return useMemo(
    () => (
      <>
        {from === null && action !== 'create' && <p class="hint">This region does not have the replaced value.</p>}
        <Diff label={`Diff of ${key}`} from={from} to={to} />
      </>
    ),
    [from === null],
  );
}
