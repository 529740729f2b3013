import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { NoMajorityError, type WriteMode } from '../../../io/write.ts';
import { timeText } from '../../../model/text.ts';
import { useAction } from '../../../parts/action.ts';
import { Deadline } from '../../../parts/deadline.tsx';
import { Failure } from '../../../parts/failure.tsx';
import { Secret } from '../../../parts/secret.tsx';
import { Shown } from '../../../parts/shown.tsx';
import { Diff } from '../../history/diff.tsx';
import type { Check } from './check.ts';
import { type Draft, valueOf } from './draft.ts';
import { notJsonText, warningsText } from './findings.tsx';

interface ReviewProps {
  readonly draft: Draft;
  readonly check: Check;
  readonly onChange: (draft: Draft) => void;
  /** Saves the draft. If it rejects, the review shows the error. */
  readonly save: (mode: WriteMode) => Promise<void>;
  readonly onBack: () => void;
}

/** The last step of an edit: the diff, a message for the history, and the button that saves. */
export function Review({ draft, check, onChange, save, onBack }: ReviewProps): JSX.Element {
  const { isRunning, error, run } = useAction();
  const heading = useRef<HTMLHeadingElement>(null);
  // Focus the heading and not the message field, where a repeated Enter would save.
  useLayoutEffect(() => heading.current?.focus(), []);
  const value = valueOf(draft);
  const bytes = useMemo(() => new TextEncoder().encode(value), [value]);
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        run(() => save('checked'));
      }}
    >
      <h3 ref={heading} tabIndex={-1}>
        Review the change
      </h3>
      {/*
       * Hide the diff only for a new key. The editor of an existing secret is open only while its value is revealed.
       */}
      <Secret name={draft.key} isSecret={check.secret && draft.base === null}>
        <Diff name={draft.key} label="Effect of the edit" from={draft.base?.value ?? null} to={bytes} />
      </Secret>
      <DeadlineNotice draft={draft} />
      {check.notJson !== null && (
        <div class="between">
          <strong>{notJsonText(check.notJson)}</strong> Applications that parse it will fail.
          <label>
            <input type="checkbox" required /> Save it although it is not JSON
          </label>
        </div>
      )}
      {check.warnings.length > 0 && (
        <div class="between">
          <strong>{warningsText}</strong>
          <ul class="findings">
            {check.warnings.map(({ line, message }, at) => (
              <li key={at}>
                Line {line}: <Shown text={message} />
              </li>
            ))}
          </ul>
        </div>
      )}
      <label>
        Message <span class="hint">(optional, shown in the history)</span>
        <input
          type="text"
          value={draft.message}
          autocomplete="off"
          onInput={({ currentTarget }) => onChange({ ...draft, message: currentTarget.value })}
        />
      </label>
      <Failure error={error} />
      {error instanceof NoMajorityError && (
        <p class="between">
          This region can save it without checking for changes in other regions. It replaces the current value, and when
          the regions reconnect, the latest write wins.{' '}
          <button type="button" aria-disabled={isRunning} onClick={() => run(() => save('blind'))}>
            Overwrite in this region
          </button>
        </p>
      )}
      <p class="buttons">
        <button type="submit" class="main" aria-disabled={isRunning}>
          Save
        </button>
        <button type="button" onClick={onBack}>
          Back
        </button>
      </p>
    </form>
  );
}

function DeadlineNotice({
  draft: { base, hadDeadline, deadline = '' },
}: Pick<ReviewProps, 'draft'>): JSX.Element | null {
  if (deadline !== '') return <p class="hint">The key expires at {timeText(new Date(deadline).getTime())}.</p>;
  if (base?.expiresAtMs !== undefined)
    return (
      <p class="hint">
        The key keeps its deadline: <Deadline atMs={base.expiresAtMs} />.
      </p>
    );
  if (hadDeadline !== true) return null;
  return (
    <p class="between">
      <strong>The saved value will never expire.</strong> The key expired or lost its deadline while you were editing.
      You can set a new one after saving.
    </p>
  );
}
