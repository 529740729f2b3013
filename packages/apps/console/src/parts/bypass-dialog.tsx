import type { SkerryError } from '@skerry/client';
import { durationText } from '@skerry/diagnosis';
import { bypassProblem } from '@skerry/protocol';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type BypassRequest, bypassWanted } from '../io/bypass.ts';
import { useStore } from '../io/store.ts';
import { timeText } from '../model/text.ts';
import { fieldOf } from './field.ts';
import { Shown } from './shown.tsx';

/** Asks for the reason when a change on any page needs a bypass. */
export function BypassDialog(): JSX.Element | null {
  const request = useStore(bypassWanted);
  return request && <Question {...request} />;
}

function Question({ refusal, settle }: BypassRequest): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [problem, setProblem] = useState<string | null>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  // Closing the dialog returns the focus to the button that began the change.
  const close = (reason: string | null): void => {
    dialog.current?.close();
    settle(reason);
  };
  const submit = (form: HTMLFormElement): void => {
    const reason = fieldOf(form, 'reason').trim();
    setProblem(bypassProblem(reason));
    if (bypassProblem(reason) === null) close(reason);
  };
  const { message } = refusal.details;
  return (
    <dialog ref={dialog} class="card bypass" aria-labelledby="bypass" onCancel={() => settle(null)}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          submit(event.currentTarget);
        }}
      >
        <h2 id="bypass">This change needs a bypass</h2>
        <p class="between">
          <Shown text={causeText(refusal)} />{' '}
          {message !== undefined && (
            <q>
              <Shown text={String(message)} />
            </q>
          )}
        </p>
        <p>
          Your token needs the action <code>bypass</code>. The reason is recorded in the audit log and in the history.
        </p>
        <label>
          Reason <span class="hint">(such as an incident or a ticket)</span>
          <input type="text" name="reason" required autocomplete="off" />
        </label>
        {problem !== null && <p role="alert">Not sent: {problem}.</p>}
        <p class="buttons">
          <button type="submit" class="danger">
            Bypass and change
          </button>
          <button type="button" onClick={() => close(null)}>
            Cancel
          </button>
        </p>
      </form>
    </dialog>
  );
}

function causeText({ code, details: { rule, key, reason, untilMs, remainingMs } }: SkerryError): string {
  if (code === 'FORBIDDEN') return 'Your role allows this change only with a bypass.';
  const subject = key ?? 'these keys';
  if (code === 'FROZEN') return `The freeze ${rule} allows no change of ${subject} until ${timeText(Number(untilMs))}.`;
  if (reason === 'not-global') return `The global protection ${rule} lets only a global call change ${subject}.`;
  if (remainingMs === undefined) return `The protection ${rule} lets only a rollout change ${subject}.`;
  return `The protection ${rule} requires this rollout to last another ${durationText(Math.ceil(Number(remainingMs) / 1_000))}.`;
}
