import type { Client } from '@skerry/client';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { RuleNotices } from '../../parts/rules.tsx';
import { Shown } from '../../parts/shown.tsx';
import { type Draft, saveDraft, type SaveMode } from './editor/draft.ts';
import { Editor } from './editor/editor.tsx';

interface NewKeyProps {
  readonly database: () => Promise<Client>;
  readonly onMade: (key: string) => void;
}

const empty: Draft = { key: '', base: null, text: '', isWindows: false, message: '' };

/** A form that creates a key, unless the key already exists. */
export function NewKey({ database, onMade }: NewKeyProps): JSX.Element {
  const [draft, setDraft] = useState(empty);
  const [isOpen, setOpen] = useState(false);
  const summary = useRef<HTMLElement>(null);
  const close = (): void => {
    setDraft(empty);
    setOpen(false);
    summary.current?.focus();
  };
  const save = async (mode: SaveMode): Promise<void> => {
    if (!(await saveDraft(await database(), draft, mode)))
      throw new Error('The key already exists. Select it to edit its value.');
    close();
    onMade(draft.key);
  };
  const nameField = (
    <label>
      Name
      <input
        type="text"
        value={draft.key}
        required
        autocomplete="off"
        spellcheck={false}
        onInput={({ currentTarget }) => setDraft({ ...draft, key: currentTarget.value })}
      />
    </label>
  );
  return (
    <details class="new" open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary ref={summary}>
        New key <Shown text={draft.key} />
      </summary>
      {isOpen && <RuleNotices database={database} name={draft.key} isPrefix={false} />}
      {isOpen && <Editor {...{ draft, database, save, nameField }} onChange={setDraft} onCancel={close} />}
    </details>
  );
}
