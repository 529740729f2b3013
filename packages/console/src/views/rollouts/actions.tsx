import { SkerryError } from '@skerry/client';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type RolloutCommand, type RolloutSource, sendCommand } from '../../io/rollouts.ts';
import { whyOf } from '../../parts/asked.ts';
import { Shown } from '../../parts/shown.tsx';

type Kind = RolloutCommand['kind'];

const texts = {
  abort: {
    verb: 'Abort',
    done: 'aborted',
    question: 'Abort this rollout? Its instances return to the stored values.',
  },
  promote: {
    verb: 'Promote',
    done: 'promoted',
    question: 'Promote this rollout? Every reader in every region receives the change.',
  },
} as const;
const reasonLengthMax = 200;

interface ActionsProps {
  readonly source: RolloutSource;
  readonly prefix: string;
  readonly id: string;
  readonly isOpen: boolean;
}

/** The buttons of one rollout. An error stays visible after the rollout has ended. */
export function Actions({ source, prefix, id, isOpen }: ActionsProps): JSX.Element {
  const [asked, setAsked] = useState<Kind | null>(null);
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState('');
  const opener = useRef<HTMLButtonElement | null>(null);
  const close = (): void => {
    setAsked(null);
    opener.current?.focus();
  };
  const send = (command: RolloutCommand): void => {
    close();
    setBusy(true);
    void sendCommand(source, { prefix, id }, command)
      .catch((error: unknown) => setProblem(problemText(command.kind, error)))
      .finally(() => setBusy(false));
  };
  // The buttons stay enabled during a command, so that a slow promotion does not block an abort.
  const button = (kind: Kind): JSX.Element => (
    <button
      type="button"
      class={kind === 'abort' ? 'danger' : ''}
      aria-expanded={asked === kind}
      onClick={({ currentTarget }) => {
        opener.current = currentTarget;
        setProblem('');
        setAsked(kind);
      }}
    >
      {texts[kind].verb}…
    </button>
  );
  return (
    <>
      {isOpen && (
        <p class="buttons">
          {button('abort')}
          {button('promote')}
          <span role="status">{isBusy && 'Waiting for the cluster…'}</span>
        </p>
      )}
      {isOpen && asked !== null && <Confirmation key={asked} kind={asked} onConfirm={send} onCancel={close} />}
      {problem !== '' && (
        <p class="between violated" role="alert">
          <Shown text={problem} />
        </p>
      )}
    </>
  );
}

interface ConfirmationProps {
  readonly kind: Kind;
  readonly onConfirm: (command: RolloutCommand) => void;
  readonly onCancel: () => void;
}

function Confirmation({ kind, onConfirm, onCancel }: ConfirmationProps): JSX.Element {
  const [reason, setReason] = useState('');
  const form = useRef<HTMLFormElement>(null);
  // The form takes the focus in place of its button, so that a repeated Enter confirms nothing.
  useLayoutEffect(() => form.current?.focus(), []);
  return (
    <form
      ref={form}
      class="between"
      tabIndex={-1}
      aria-label={texts[kind].question}
      onKeyDown={({ key }) => key === 'Escape' && onCancel()}
      onSubmit={(event) => {
        event.preventDefault();
        onConfirm(kind === 'abort' ? { kind, reason: reason.trim() } : { kind });
      }}
    >
      <p>{texts[kind].question}</p>
      <div class="buttons">
        {kind === 'abort' && (
          <label>
            Reason (optional){' '}
            <input
              value={reason}
              maxLength={reasonLengthMax}
              onInput={({ currentTarget }) => setReason(currentTarget.value)}
            />
          </label>
        )}
        <button type="submit" class={kind === 'abort' ? 'danger' : 'main'}>
          {texts[kind].verb}
        </button>
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
      </div>
    </form>
  );
}

function problemText(kind: Kind, error: unknown): string {
  const { done } = texts[kind];
  if (error instanceof SkerryError && error.code === 'FORBIDDEN')
    return `The rollout was not ${done}, because your token needs "write" on the whole prefix (${error.detail}).`;
  if (error instanceof SkerryError && !error.definite)
    return `The rollout may have been ${done}: ${error.message}. The result appears here when the region responds.`;
  // The console has no button that skips the evidence.
  return `The rollout was not ${done}: ${whyOf(error).replace(/pass --force$/, 'run skerry rollout promote --force')}.`;
}
