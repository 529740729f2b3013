import type { Client } from '@skerry/client';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { settleDraft, useDraft } from '../../io/drafts.ts';
import type { WriteMode } from '../../io/write.ts';
import { type Content, contentOf, lineEndsOf } from '../../model/value.ts';
import { ContentOf } from '../../parts/content.tsx';
import { useMay } from '../../parts/rights.ts';
import { Secret } from '../../parts/secret.tsx';
import { type Draft, saveDraft, valueOf } from './editor/draft.ts';
import { Editor } from './editor/editor.tsx';
import type { OpenKey } from './open-key.ts';

/** Larger values are read-only. */
const editedMax = 65_536;

/** The value of a register, or of a key that does not exist, and its editor. Hiding a secret keeps the draft. */
export function RegisterEditor({ name, region, databases, entry, isSecret, refresh }: OpenKey): JSX.Element {
  const place = { key: name, form: 'value' };
  const [typed, setDraft] = useDraft<Draft>(place);
  // An editor in which nothing has been typed holds no text to keep.
  const [opened, setOpened] = useState<Draft | null>(null);
  const draft = typed ?? opened;
  const mayChange = useMay('change', name);
  const [wasEdited, setEdited] = useState(false);
  const content = entry?.value == null ? null : contentOf(entry.value);
  const database = (): Promise<Client> => databases.ofRegion(region);
  const edit = (text: string): void => {
    const isWindows = lineEndsOf(text) === 'windows';
    setOpened({
      key: name,
      base: entry,
      text: text.replaceAll('\r\n', '\n'),
      isWindows,
      message: '',
      hadDeadline: entry?.expiresAtMs !== undefined,
    });
  };
  const close = (): void => {
    settleDraft(place, typed, null);
    setOpened(null);
    setEdited(true);
  };
  const save = async (saved: Draft, mode: WriteMode): Promise<void> => {
    const isSaved = await saveDraft(await database(), saved, mode).finally(refresh);
    if (!isSaved) throw new Error('The edit was not saved because the key changed in the meantime.');
    close();
  };
  const isChanged = draft !== null && draft.base?.version !== entry?.version;
  // A save whose response was lost can still have been applied.
  const isStored = draft !== null && content?.kind !== 'binary' && content?.text === valueOf(draft);
  const conflictButtons = isChanged ? (
    <p key="conflict" class="buttons">
      <button type="button" onClick={() => setDraft({ ...draft, base: entry })}>
        Keep my edit
      </button>
      <button type="button" onClick={close}>
        {isStored ? 'Close' : 'Discard my edit'}
      </button>
    </p>
  ) : null;
  return (
    <Secret name={name} isSecret={isSecret && (entry ?? draft?.base) != null}>
      {isChanged && isStored && (
        <p role="status" class="between">
          The key now has the value of your edit.
        </p>
      )}
      {isChanged && !isStored && (
        <div role="alert" class="between">
          <p>
            <strong>The key changed while you were editing.</strong> It does not have your edit. The current value is:
          </p>
          {content === null ? <p>The key no longer exists.</p> : <ContentOf content={content} />}
        </div>
      )}
      {draft === null ? (
        <StoredValue content={content} takesFocus={wasEdited} onEdit={mayChange ? edit : null} />
      ) : (
        <Editor
          {...{ draft, database, conflictButtons }}
          onChange={setDraft}
          save={(mode) => save(draft, mode)}
          onCancel={close}
        />
      )}
    </Secret>
  );
}

interface StoredValueProps {
  readonly content: Content | null;
  readonly takesFocus: boolean;
  /** Null if the caller may not change the key. */
  readonly onEdit: ((text: string) => void) | null;
}

function StoredValue({ content, takesFocus, onEdit }: StoredValueProps): JSX.Element {
  const button = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    if (takesFocus) button.current?.focus();
  }, []);
  const editable = editableText(content);
  return (
    <>
      {content !== null && <ContentOf content={content} />}
      {onEdit === null ? null : 'text' in editable ? (
        <button ref={button} type="button" onClick={() => onEdit(editable.text)}>
          {content === null ? 'Create key' : 'Edit'}
        </button>
      ) : (
        <p class="hint">
          {editable.readOnly} cannot be edited here. Use a client, or run: skerry kv set KEY - &lt; FILE
        </p>
      )}
    </>
  );
}

function editableText(content: Content | null): { readonly text: string } | { readonly readOnly: string } {
  if (content === null) return { text: '' };
  if (content.kind === 'binary') return { readOnly: 'Binary values' };
  const { text } = content;
  if (text.length > editedMax) return { readOnly: 'Values of this size' };
  return lineEndsOf(text) === 'mixed' ? { readOnly: 'Text with mixed newline styles' } : { text };
}
