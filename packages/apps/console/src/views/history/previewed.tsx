import type { Client } from '@skerry/client';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { timeText } from '../../model/text.ts';
import { useAction } from '../../parts/action.ts';
import { Failure } from '../../parts/failure.tsx';
import { useMay } from '../../parts/rights.ts';
import { Secret } from '../../parts/secret.tsx';
import { ManagedWarning } from '../keys/editor/managed.tsx';
import { Diff } from './diff.tsx';

/** What a write would do to the current value. A null value means that the key does not exist. */
export interface Plan {
  readonly from: Uint8Array | null;
  readonly to: Uint8Array | null;
  readonly fromExpiresAtMs?: number | undefined;
  readonly toExpiresAtMs?: number | undefined;
  /** Writes only if the key has not changed since the plan. */
  readonly write: () => Promise<Result>;
}

export interface Result {
  readonly text: string;
  /** The write must not be offered again. */
  readonly isFinal?: boolean;
}

interface PreviewedProps {
  readonly name: string;
  readonly isSecret: boolean;
  readonly database: () => Promise<Client>;
  /** The labels of the button that shows the plan, of the diff, and of the button that confirms. */
  readonly labels: { readonly open: string; readonly diff: string; readonly confirm: string };
  /** Returns the plan, or why there is none. */
  readonly preview: (db: Client) => Promise<Plan | Result>;
}

/** A write of an earlier value. It shows its effect on the current value, and asks for a confirmation. */
export function PreviewedWrite({ name, isSecret, database, labels, preview }: PreviewedProps): JSX.Element | null {
  const [step, setStep] = useState<Plan | Result | null>(null);
  const { isRunning, error, run } = useAction();
  if (!useMay('change', name)) return null;
  const button = (label: string, next: () => Promise<Plan | Result>): JSX.Element => (
    <button
      type="button"
      class={label === labels.confirm ? 'main' : undefined}
      aria-disabled={isRunning}
      onClick={() =>
        run(async () => {
          setStep(null);
          setStep(await next());
        })
      }
    >
      {label}
    </button>
  );
  if (step === null || 'text' in step)
    return (
      <>
        {step?.isFinal !== true && <p class="buttons">{button(labels.open, () => database().then(preview))}</p>}
        {step !== null && <p role="status">{step.text}</p>}
        <Failure error={error} />
      </>
    );
  const { from, to, fromExpiresAtMs, toExpiresAtMs, write } = step;
  return (
    <div class="between">
      <p>{to === null ? 'Delete this key in all regions?' : 'Change the current value in all regions like this?'}</p>
      {to !== null && fromExpiresAtMs !== toExpiresAtMs && (
        <p>
          {toExpiresAtMs === undefined
            ? 'The key will no longer expire.'
            : `The key will expire at ${timeText(toExpiresAtMs)}.`}
        </p>
      )}
      <ManagedWarning name={name} database={database} />
      <Secret name={name} isSecret={isSecret}>
        <Diff name={name} label={labels.diff} from={from} to={to} />
      </Secret>
      <p class="buttons">
        {button(labels.confirm, write)}
        <button type="button" onClick={() => setStep(null)}>
          Cancel
        </button>
      </p>
    </div>
  );
}
