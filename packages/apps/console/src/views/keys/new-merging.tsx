import type { TxnStep } from '@skerry/client';
import type { ComponentChildren, JSX } from 'preact';
import type { WriteMode } from '../../io/write.ts';
import { useAction } from '../../parts/action.ts';
import { Failure } from '../../parts/failure.tsx';
import { type Draft, expiryOf } from './editor/draft.ts';
import { fieldFrom } from './map.tsx';

export const newTypes = ['register', 'map', 'set', 'counter', 'boundedCounter', 'flag', 'multiRegister'] as const;
type MergingType = Exclude<(typeof newTypes)[number], 'register'>;

/** A key that has not been created yet. `text` is its first content. */
export interface NewDraft extends Draft {
  readonly type: (typeof newTypes)[number];
  /** The name of a map's first field. */
  readonly field: string;
  /** Set if a flag starts enabled. */
  readonly isEnabled?: boolean;
}

/** The write that creates the key. */
export function creationOf(draft: NewDraft & { readonly type: MergingType }): TxnStep {
  const { key, text } = draft;
  switch (draft.type) {
    case 'map':
      return { map: key, update: fieldFrom(draft.field, text), ...expiryOf(draft) };
    case 'set':
      return { setOf: key, add: text, ...expiryOf(draft) };
    case 'counter':
      return { counter: key, add: Number(text), ...expiryOf(draft) };
    case 'boundedCounter':
      return { boundedCounter: key, add: Number(text) };
    case 'flag':
      return { flag: key, enabled: draft.isEnabled === true, ...expiryOf(draft) };
    case 'multiRegister':
      return { multi: key, value: text, ...expiryOf(draft) };
  }
}

interface MergingFormProps {
  readonly draft: NewDraft;
  readonly nameField: ComponentChildren;
  readonly onChange: (draft: NewDraft) => void;
  readonly save: (mode: WriteMode) => Promise<void>;
  readonly onCancel: () => void;
}

/** The form for a new key of a type that merges. */
export function MergingForm({ draft, nameField, onChange, save, onCancel }: MergingFormProps): JSX.Element {
  const { isRunning, error, run } = useAction();
  const { type } = draft;
  const input = (label: string, name: 'field' | 'text', kind: object = { type: 'text' }): JSX.Element => (
    <label key={label}>
      {label}{' '}
      <input
        {...kind}
        value={draft[name]}
        required
        autocomplete="off"
        spellcheck={false}
        onInput={({ currentTarget }) => onChange({ ...draft, [name]: currentTarget.value })}
      />
    </label>
  );
  return (
    <form
      class="edit"
      onSubmit={(event) => {
        event.preventDefault();
        run(() => save('checked'));
      }}
    >
      {nameField}
      {type === 'map' && [input('Field', 'field'), input('JSON value', 'text')]}
      {type === 'set' && input('Element', 'text')}
      {type === 'counter' && input('Amount', 'text', { type: 'number' })}
      {type === 'boundedCounter' && input('Amount', 'text', { type: 'number', min: 1 })}
      {type === 'multiRegister' && input('Value', 'text')}
      {type === 'flag' && (
        <label>
          <input
            type="checkbox"
            checked={draft.isEnabled === true}
            onChange={({ currentTarget }) => onChange({ ...draft, isEnabled: currentTarget.checked })}
          />{' '}
          Enabled
        </label>
      )}
      <Failure error={error} />
      <p class="buttons">
        <button type="submit" class="main" aria-disabled={isRunning}>
          Create
        </button>
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
      </p>
    </form>
  );
}
