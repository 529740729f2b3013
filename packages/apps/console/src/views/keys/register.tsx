import type { Client } from '@skerry/client';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Content, contentOf, lineEndsOf } from '../../model/value.ts';
import { ContentOf } from '../../parts/content.tsx';
import { Secret } from '../../parts/secret.tsx';
import { type Draft, saveDraft, type SaveMode } from './editor/draft.ts';
import { Editor } from './editor/editor.tsx';
import type { OpenKey } from './open-key.ts';

/** Larger values are read-only. */
const editedMax = 65_536;

/** The value of a register, or of a key that does not exist, and its editor. Hiding a secret keeps the draft. */
export function RegisterEditor({ name, region, databases, entry, isSecret, refresh }: OpenKey): JSX.Element {
  const [draft, setDraft] = useState<Draft | null>(null);
  const [wasEdited, setEdited] = useState(false);
  const content = entry?.value == null ? null : contentOf(entry.value);
  const database = (): Promise<Client> => databases.ofRegion(region);
  const edit = (text: string): void => {
    const isWindows = lineEndsOf(text) === 'windows';
    setDraft({
      key: name,
      base: entry,
      text: text.replaceAll('\r\n', '\n'),
      isWindows,
      message: '',
      hadDeadline: entry?.expiresAtMs !== undefined,
    });
    setEdited(true);
  };
  const save = async (saved: Draft, mode: SaveMode): Promise<void> => {
    const isSaved = await saveDraft(await database(), saved, mode).finally(refresh);
    if (!isSaved) throw new Error('The edit was not saved because the key changed in the meantime.');
    setDraft(null);
  };
  const isChanged = draft !== null && draft.base?.version !== entry?.version;
  const conflictButtons = isChanged ? (
    <p key="conflict" class="buttons">
      <button type="button" onClick={() => setDraft({ ...draft, base: entry })}>
        Keep my edit
      </button>
      <button type="button" onClick={() => setDraft(null)}>
        Discard my edit
      </button>
    </p>
  ) : null;
  return (
    <Secret name={name} isSecret={isSecret && (entry ?? draft?.base) != null}>
      {isChanged && (
        <div role="alert" class="between">
          <p>
            <strong>The key changed while you were editing.</strong> Your edit was not saved. The current value is:
          </p>
          {content === null ? <p>The key no longer exists.</p> : <ContentOf content={content} />}
        </div>
      )}
      {draft === null ? (
        <StoredValue content={content} takesFocus={wasEdited} onEdit={edit} />
      ) : (
        <Editor
          {...{ draft, database, conflictButtons }}
          onChange={setDraft}
          save={(mode) => save(draft, mode)}
          onCancel={() => setDraft(null)}
        />
      )}
    </Secret>
  );
}

interface StoredValueProps {
  readonly content: Content | null;
  readonly takesFocus: boolean;
  readonly onEdit: (text: string) => void;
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
      {'text' in editable ? (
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
  // Multi-line JSON keeps its formatting, so that the saved value can still equal its source file.
  const text = content.kind === 'json' && !content.text.trim().includes('\n') ? content.pretty : content.text;
  if (text.length > editedMax) return { readOnly: 'Values of this size' };
  return lineEndsOf(text) === 'mixed' ? { readOnly: 'Text with mixed newline styles' } : { text };
}
