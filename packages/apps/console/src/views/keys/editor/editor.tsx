import type { Client } from '@skerry/client';
import type { ComponentChildren, JSX } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { WriteMode } from '../../../io/write.ts';
import { type Check, useCheck } from './check.ts';
import { type Draft, valueOf } from './draft.ts';
import { Findings } from './findings.tsx';
import { ManagedWarning } from './managed.tsx';
import { Review } from './review.tsx';

interface EditorProps {
  readonly draft: Draft;
  readonly database: () => Promise<Client>;
  readonly onChange: (draft: Draft) => void;
  /** Saves the draft. If it rejects, the editor shows the error. */
  readonly save: (mode: WriteMode) => Promise<void>;
  readonly onCancel: () => void;
  /** The fields for the name and the deadline of a new key. */
  readonly nameField?: ComponentChildren;
  /** Buttons that replace the usual ones, and prevent the review, because the key has changed. */
  readonly conflictButtons?: JSX.Element | null;
}

/** Edits a value in two steps: typing, with checks, and a review. Only a value that violates no schema reaches the review. */
export function Editor(props: EditorProps): JSX.Element {
  const { draft, database, onChange, save, conflictButtons } = props;
  const check = useCheck(database, draft);
  const [submitted, setSubmitted] = useState<Draft | null>(null);
  const [hasReturned, setReturned] = useState(false);
  const isCurrent = check?.key === draft.key && check.value === valueOf(draft);
  const isViolated = isCurrent && check.violations.length > 0;
  const isSubmitted = submitted?.key === draft.key && submitted.text === draft.text && submitted.base === draft.base;
  const goBack = (): void => {
    setSubmitted(null);
    setReturned(true);
  };
  // Typing must never open the review, not even by restoring a text that was submitted earlier.
  useLayoutEffect(() => setSubmitted(null), [draft.key, draft.text, isViolated]);
  return (
    <div class="edit">
      <ManagedWarning name={draft.key} database={database} />
      {isSubmitted && isCurrent && !isViolated && conflictButtons == null ? (
        <Review {...{ draft, check, onChange, save }} onBack={goBack} />
      ) : (
        <ValueForm
          {...{ ...props, check, isViolated }}
          takesFocus={hasReturned || props.nameField === undefined}
          onSubmit={() => setSubmitted(isViolated ? null : draft)}
        />
      )}
    </div>
  );
}

interface ValueFormProps extends EditorProps {
  readonly check: Check | null;
  readonly isViolated: boolean;
  readonly takesFocus: boolean;
  readonly onSubmit: () => void;
}

function ValueForm(props: ValueFormProps): JSX.Element {
  const { draft, check, isViolated, takesFocus, nameField, conflictButtons, onChange, onSubmit, onCancel } = props;
  const field = useRef<HTMLTextAreaElement>(null);
  const findingsId = useId();
  useLayoutEffect(() => {
    if (takesFocus) field.current?.focus();
  }, []);
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit();
      }}
    >
      {nameField}
      <label>
        {conflictButtons == null ? 'Value' : 'Your edit'}
        <textarea
          ref={field}
          rows={Math.min(24, Math.max(4, draft.text.split('\n').length + 1))}
          value={draft.text}
          spellcheck={false}
          aria-invalid={isViolated}
          aria-describedby={findingsId}
          onInput={({ currentTarget }) => onChange({ ...draft, text: currentTarget.value })}
        />
      </label>
      <div id={findingsId} role="status">
        {check !== null && <Findings check={check} onLine={(line) => selectLine(field.current, line)} />}
      </div>
      {conflictButtons ?? (
        <p key="usual" class="buttons">
          {/* Use `aria-disabled`, because with `disabled`, Tab and Enter would reach Cancel and discard the edit. */}
          <button type="submit" class="main" aria-disabled={isViolated}>
            Review…
          </button>
          <button type="button" onClick={onCancel}>
            Cancel
          </button>
        </p>
      )}
    </form>
  );
}

function selectLine(field: HTMLTextAreaElement | null, line: number): void {
  if (field === null) return;
  const lines = field.value.split('\n');
  const start = lines.slice(0, line - 1).reduce((sum, { length }) => sum + length + 1, 0);
  // Focusing scrolls to the caret, but not to a selection.
  field.setSelectionRange(start, start);
  field.focus();
  field.setSelectionRange(start, start + (lines[line - 1]?.length ?? 0));
}
