import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { contentOf, lineEndsOf, prettyJson } from '../../model/value.ts';
import { whyOf } from '../../parts/asked.ts';
import { ContentOf } from '../../parts/content.tsx';
import type { OpenKey } from './open-key.ts';
import { outcomeTexts } from './outcome.ts';

interface RegisterProps extends OpenKey {
  /** The value as it is now; null: there is no such key. */
  readonly shown: Uint8Array | null;
}

interface Edit {
  /** The value when the edit began. Saving succeeds only if the key still has it. */
  readonly from: Uint8Array | null;
  readonly text: string;
  readonly isWindows: boolean;
  readonly problem: string;
}

/** Larger values are read-only. */
const editedMax = 65_536;

export function RegisterEditor({ name, region, databases, shown, refresh }: RegisterProps): JSX.Element {
  const [edit, setEdit] = useState<Edit | null>(null);
  const content = shown === null ? null : contentOf(shown);
  if (edit === null) {
    const text =
      content === null
        ? ''
        : content.kind === 'binary'
          ? null
          : content.kind === 'json'
            ? content.pretty
            : content.text;
    const why =
      text === null
        ? 'Binary values'
        : text.length > editedMax
          ? 'Values of this size'
          : lineEndsOf(text) === 'mixed'
            ? 'Text with mixed newline styles'
            : null;
    return (
      <>
        {content !== null && <ContentOf content={content} />}
        {why === null && text !== null ? (
          <button
            type="button"
            onClick={() =>
              setEdit({
                from: shown,
                text: text.replaceAll('\r\n', '\n'),
                isWindows: lineEndsOf(text) === 'windows',
                problem: '',
              })
            }
          >
            {shown === null ? 'Create key' : 'Edit'}
          </button>
        ) : (
          <p class="hint">{why} cannot be edited here. Use a client, or run: skerry kv set KEY - &lt; FILE</p>
        )}
      </>
    );
  }
  const isChanged = !sameBytes(edit.from, shown);
  const save = async (): Promise<void> => {
    const text = edit.isWindows ? edit.text.replaceAll('\n', '\r\n') : edit.text;
    try {
      const db = await databases.ofRegion(region);
      const { valid, outcome } = await db.swap(name, text, edit.from, { blocking: false, timeoutMs: 5_000 });
      if (valid) setEdit(null);
      else
        setEdit({ ...edit, problem: outcome === 'notApplied' || outcome === 'undecided' ? outcomeTexts[outcome] : '' });
    } catch (error) {
      // A refused swap throws if the current value is not text.
      setEdit({ ...edit, problem: whyOf(error) });
    }
    refresh();
  };
  const isNoJsonNow = content?.kind === 'json' && prettyJson(edit.text) === null;
  return (
    <form
      class="edit"
      onSubmit={(event) => {
        event.preventDefault();
        void save();
      }}
    >
      {isChanged && (
        <div role="alert" class="between">
          <p>
            <strong>The key changed while you were editing.</strong> Your edit was not saved. The current value is:
          </p>
          {content === null ? <p>The key no longer exists.</p> : <ContentOf content={content} />}
        </div>
      )}
      <label>
        {isChanged ? 'Your edit' : 'Value'}
        <textarea
          rows={Math.min(24, Math.max(4, edit.text.split('\n').length + 1))}
          value={edit.text}
          spellcheck={false}
          onInput={({ currentTarget }) => setEdit({ ...edit, text: currentTarget.value })}
        />
      </label>
      {isNoJsonNow && <p class="hint">The original value was JSON, but your edit is not valid JSON.</p>}
      {edit.problem !== '' && <p role="alert">{edit.problem}</p>}
      <p class="buttons">
        {/* Keys, lest the one become the other within its own click, and save at once. */}
        {isChanged ? (
          <button key="mine" type="button" onClick={() => setEdit({ ...edit, from: shown, problem: '' })}>
            Keep my edit
          </button>
        ) : (
          <button key="save" type="submit" class="main">
            Save
          </button>
        )}
        <button type="button" onClick={() => setEdit(null)}>
          {isChanged ? 'Discard my edit' : 'Cancel'}
        </button>
      </p>
    </form>
  );
}

function sameBytes(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null) return a === b;
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
