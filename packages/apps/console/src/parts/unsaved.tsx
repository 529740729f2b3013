import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { drafts, type HeldDraft, setDraft, shownForms } from '../io/drafts.ts';
import { linkTo } from '../io/route.ts';
import { useStore } from '../io/store.ts';
import { Preview, Shown } from './shown.tsx';

/** Lists the drafts whose forms are not on this page. */
export function UnsavedBanner(): JSX.Element {
  const shown = useStore(shownForms);
  const hidden = Object.entries(useStore(drafts)).filter(([id]) => !shown.includes(id));
  return (
    <>
      {hidden.map(([id, held]) => (
        <Unsaved key={id} held={held} />
      ))}
    </>
  );
}

function Unsaved({ held }: { readonly held: HeldDraft }): JSX.Element {
  // The text may be a secret, so it appears only on request.
  const [isOpen, setOpen] = useState(false);
  return (
    <p class="quiet unsaved">
      You have unsaved text for{' '}
      <a href={linkTo('keys', held.key ?? '')}>
        <Preview text={held.key ?? 'a key to be created'} />
      </a>
      .{' '}
      <button type="button" class="plain" onClick={() => setOpen(!isOpen)}>
        {isOpen ? 'Hide text' : 'Show text'}
      </button>{' '}
      <button type="button" class="plain" onClick={() => setDraft(held, null)}>
        Discard
      </button>
      {isOpen && (
        <code>
          <Shown text={held.draft.text} />
        </code>
      )}
    </p>
  );
}
