import type { Client } from '@skerry/client';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { settleDraft, useDraft } from '../../io/drafts.ts';
import { writeChecked, type WriteMode } from '../../io/write.ts';
import { typeNameOf } from '../../model/views.ts';
import { useMay } from '../../parts/rights.ts';
import { RuleNotices } from '../../parts/rules.tsx';
import { Shown } from '../../parts/shown.tsx';
import { saveDraft } from './editor/draft.ts';
import { Editor } from './editor/editor.tsx';
import { creationOf, MergingForm, type NewDraft, newTypes } from './new-merging.tsx';

interface NewKeyProps {
  readonly database: () => Promise<Client>;
  readonly onMade: (key: string) => void;
}

const place = { key: null, form: 'new' };
const empty: NewDraft = { key: '', type: 'register', base: null, field: '', text: '', isWindows: false, message: '' };

/** A form that creates a key, unless the key already exists. */
export function NewKey({ database, onMade }: NewKeyProps): JSX.Element {
  const [typed, setDraft] = useDraft<NewDraft>(place);
  const draft = typed ?? empty;
  const { key, type } = draft;
  const [isOpen, setOpen] = useState(typed !== null);
  const summary = useRef<HTMLElement>(null);
  const close = (): void => {
    settleDraft(place, typed, null);
    setOpen(false);
    summary.current?.focus();
  };
  const save = async (mode: WriteMode): Promise<void> => {
    const db = await database();
    const isMade = await (type === 'register'
      ? saveDraft(db, draft, mode)
      : writeChecked(db, { key, base: null, step: creationOf({ ...draft, type }) }));
    if (!isMade) throw new Error('The key already exists. Select it to edit its value.');
    close();
    onMade(key);
  };
  const form = { draft, save, nameField: <KeyFields draft={draft} onChange={setDraft} />, onCancel: close };
  return (
    <details class="new" open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary ref={summary}>
        New key <Shown text={key} />
      </summary>
      {isOpen && <TypeField draft={draft} onChange={setDraft} />}
      {isOpen && <RuleNotices database={database} name={key} isPrefix={false} />}
      {isOpen &&
        (type === 'register' ? (
          <Editor {...form} database={database} onChange={(edited) => setDraft({ ...draft, ...edited })} />
        ) : (
          <MergingForm {...form} onChange={setDraft} />
        ))}
    </details>
  );
}

interface KeyFieldsProps {
  readonly draft: NewDraft;
  readonly onChange: (draft: NewDraft) => void;
}

/** This field is outside the forms, so that it keeps the focus when it selects another form. */
function TypeField({ draft, onChange }: KeyFieldsProps): JSX.Element {
  return (
    <label class="type">
      Type{' '}
      <select
        value={draft.type}
        onChange={({ currentTarget }) => onChange({ ...draft, type: currentTarget.value as NewDraft['type'] })}
      >
        {newTypes.map((type) => (
          <option key={type} value={type}>
            {typeNameOf({ type })}
          </option>
        ))}
      </select>
    </label>
  );
}

/** The fields that all types have. */
function KeyFields({ draft, onChange }: KeyFieldsProps): JSX.Element {
  const refusal = useMay('change', draft.key) || draft.key === '' ? '' : 'Your token may not create this key.';
  return (
    <>
      <label>
        Name
        <input
          ref={(input) => input?.setCustomValidity(refusal)}
          type="text"
          value={draft.key}
          required
          autocomplete="off"
          spellcheck={false}
          onInput={({ currentTarget }) => onChange({ ...draft, key: currentTarget.value })}
        />
      </label>
      {refusal !== '' && <p class="hint">{refusal}</p>}
      {draft.type !== 'boundedCounter' && (
        <label>
          Expires at <span class="hint">(optional)</span>{' '}
          <input
            type="datetime-local"
            value={draft.deadline ?? ''}
            onInput={({ currentTarget }) => onChange({ ...draft, deadline: currentTarget.value })}
          />
        </label>
      )}
    </>
  );
}
