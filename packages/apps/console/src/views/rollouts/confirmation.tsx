import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

const textLengthMax = 200;

interface ConfirmationProps {
  readonly question: string;
  /** The label of the button that confirms. */
  readonly verb: string;
  readonly isDangerous: boolean;
  /** The label of a text field, if there is one. */
  readonly field?: string;
  readonly onConfirm: (text: string) => void;
  readonly onCancel: () => void;
  /** Information that the user must see before confirming. */
  readonly children?: ComponentChildren;
}

export function Confirmation(props: ConfirmationProps): JSX.Element {
  const { question, verb, isDangerous, field, onConfirm, onCancel, children } = props;
  const [text, setText] = useState('');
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
        onConfirm(text.trim());
      }}
    >
      <p>{question}</p>
      {children}
      <div class="buttons">
        {field !== undefined && (
          <label>
            {field}{' '}
            <input
              value={text}
              maxLength={textLengthMax}
              onInput={({ currentTarget }) => setText(currentTarget.value)}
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
