import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

const textLengthMax = 200;

interface ConfirmationProps {
  readonly question: string;
  /** The label of the button that confirms. */
  readonly verb: string;
  readonly isDangerous: boolean;
  /** An optional text field. The caller holds its text, so that it survives a command that fails. */
  readonly field?: { readonly label: string; readonly text: string; readonly onInput: (text: string) => void };
  readonly onConfirm: () => void;
  readonly onCancel: () => void;
  /** Information that the user must see before confirming. */
  readonly children?: ComponentChildren;
}

export function Confirmation(props: ConfirmationProps): JSX.Element {
  const { question, verb, isDangerous, field, onConfirm, onCancel, children } = props;
  const form = useRef<HTMLFormElement>(null);
  // The form takes the focus in place of its button, so that a repeated Enter confirms nothing.
  useLayoutEffect(() => form.current?.focus(), []);
  return (
    <form
      ref={form}
      class="between"
      tabIndex={-1}
      aria-label={question}
      onKeyDown={({ key }) => key === 'Escape' && onCancel()}
      onSubmit={(event) => {
        event.preventDefault();
        onConfirm();
      }}
    >
      <p>{question}</p>
      {children}
      <div class="buttons">
        {field !== undefined && (
          <label>
            {field.label}{' '}
            <input
              value={field.text}
              maxLength={textLengthMax}
              onInput={({ currentTarget }) => field.onInput(currentTarget.value)}
            />
          </label>
        )}
        <button type="submit" class={isDangerous ? 'danger' : 'main'}>
          {verb}
        </button>
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
      </div>
    </form>
  );
}
