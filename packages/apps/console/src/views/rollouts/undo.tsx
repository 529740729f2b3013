import type { RolloutSummary, UndoPlan } from '@skerry/delivery';
import { countText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { readUndoPlan, type RolloutSource, sendUndo } from '../../io/rollouts.ts';
import { rolloutCommand } from '../../model/commands.ts';
import { Names } from '../../parts/names.tsx';
import { useMay } from '../../parts/rights.ts';
import { Shown } from '../../parts/shown.tsx';
import { ChangeList } from './changes.tsx';
import { Confirmation } from './confirmation.tsx';
import { type Problem, ProblemAlert } from './problem.tsx';

type Step =
  | { readonly kind: 'idle' }
  | { readonly kind: 'waiting'; readonly text: string }
  | { readonly kind: 'asking'; readonly plan: UndoPlan }
  | { readonly kind: 'done'; readonly keyCount: number }
  | ({ readonly kind: 'failed' } & Problem);

interface UndoProps {
  readonly source: RolloutSource;
  readonly prefix: string;
  readonly summary: RolloutSummary;
}

/** Shows what undoing a promotion would change, and then undoes exactly that rollout. */
export function Undo({ source, prefix, summary: { id, state, canUndo } }: UndoProps): JSX.Element {
  const [step, setStep] = useState<Step>({ kind: 'idle' });
  const [message, setMessage] = useState('');
  const isOffered = useMay('change', prefix) && state === 'promoted';
  const opener = useRef<HTMLButtonElement>(null);
  const preview = (): void => {
    if (step.kind === 'waiting') return;
    setStep({ kind: 'waiting', text: 'Reading the diff…' });
    readUndoPlan(source, { prefix, id }).then(
      (plan) => setStep({ kind: 'asking', plan }),
      (error: unknown) => setStep({ kind: 'failed', done: 'planned', error }),
    );
  };
  const leaveFor = (next: Step): void => {
    setStep(next);
    opener.current?.focus();
  };
  const undo = (plan: UndoPlan): void => {
    leaveFor({ kind: 'waiting', text: 'Waiting for the cluster…' });
    sendUndo(source, plan, message.trim()).then(
      ({ keys }) => setStep({ kind: 'done', keyCount: keys.length }),
      (error: unknown) => setStep({ kind: 'failed', done: 'undone', error }),
    );
  };
  return (
    <>
      {isOffered && (
        // The button is shown even if the undo is impossible, because the resulting error explains why.
        <p class="buttons">
          <button ref={opener} type="button" aria-expanded={step.kind === 'asking'} onClick={preview}>
            Undo…
          </button>
          {canUndo && (
            <span class="hint">
              or run <code class="command">{rolloutCommand('undo', prefix, { id })}</code>
            </span>
          )}
          <span role="status">{step.kind === 'waiting' && step.text}</span>
        </p>
      )}
      {isOffered && step.kind === 'asking' && (
        <Confirmation
          question="Undo this promotion? All readers receive the restored values, without stages."
          verb="Undo"
          isDangerous
          field={{ label: 'Message (optional)', text: message, onInput: setMessage }}
          onConfirm={() => undo(step.plan)}
          onCancel={() => leaveFor({ kind: 'idle' })}
        >
          <Preview source={source} plan={step.plan} />
        </Confirmation>
      )}
      {isOffered && step.kind === 'failed' && <ProblemAlert prefix={prefix} done={step.done} error={step.error} />}
      {step.kind === 'done' && (
        <p role="status">The undo restored {countText(step.keyCount, 'key')}. The next plan shows that as drift.</p>
      )}
    </>
  );
}

function Preview({ source, plan }: { readonly source: RolloutSource; readonly plan: UndoPlan }): JSX.Element {
  const { prefix, changes, unreachable, hasLaterApply, changesSchemas } = plan;
  return (
    <>
      {changesSchemas && (
        <div class="caveats">
          <p>
            The undo also restores the earlier schemas of the prefix, which needs the action <code>schema</code> on it.
          </p>
        </div>
      )}
      <div class="caveats wrong">
        {hasLaterApply && (
          <p>
            A later apply has changed <Shown text={prefix} />. This undo leaves that change in place.
          </p>
        )}
        <Names
          label="Unreachable regions, which may have later changes and get the undo when they return"
          names={unreachable}
        />
      </div>
      <ChangeList
        source={source}
        changes={changes}
        label="Effect of the undo on"
        reveal={async () => (await readUndoPlan(source, plan, { showSecrets: true })).changes}
      />
    </>
  );
}
