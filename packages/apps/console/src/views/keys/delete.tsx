import { inCurrentRegion } from '@skerry/client';
import { contentVersionOf, isSameEntry } from '@skerry/protocol';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { withBypass } from '../../io/bypass.ts';
import { readKey } from '../../io/keys.ts';
import { whyOf } from '../../parts/asked.ts';
import { ManagedWarning } from './editor/managed.tsx';
import type { OpenKey } from './open-key.ts';
import { outcomeTexts } from './outcome.ts';

const changedText = 'The key was not deleted because it changed in the meantime.';

/** Deletes the key only if it still has the version and the content that the user saw. */
export function Delete({
  name,
  region,
  databases,
  entry,
  refresh,
  onGone,
}: OpenKey & { readonly onGone: () => void }): JSX.Element {
  const [asked, setAsked] = useState<OpenKey['entry']>(null);
  const [problem, setProblem] = useState('');
  const remove = async (): Promise<void> => {
    try {
      const db = await databases.ofRegion(region);
      // Until an upgrade from 0.8 is finalized, the condition below compares only the version, which a merge can leave alone.
      if (asked?.view !== undefined && !isSameEntry(asked, await readKey(db, name, true))) throw new Error(changedText);
      const result = await withBypass((bypass) =>
        db
          .txn()
          .if({ key: name, version: asked && contentVersionOf(asked) })
          .then({ delete: name })
          .commit({ ...bypass, ...inCurrentRegion, blocking: false, timeoutMs: 5_000 }),
      );
      const { outcome, succeeded } = result;
      if (outcome === 'notApplied' || outcome === 'undecided') setProblem(outcomeTexts[outcome]);
      else setProblem(succeeded ? '' : changedText);
      if (succeeded) onGone();
    } catch (error) {
      setProblem(whyOf(error));
    }
    setAsked(null);
    refresh();
  };
  return (
    <div class="buttons delete">
      {asked === null ? (
        <button type="button" onClick={() => setAsked(entry)}>
          Delete…
        </button>
      ) : (
        <>
          <ManagedWarning name={name} database={() => databases.ofRegion(region)} />
          <span>Delete this key in all regions?</span>
          <button type="button" class="danger" onClick={() => void remove()}>
            Delete
          </button>
          <button type="button" onClick={() => setAsked(null)}>
            Cancel
          </button>
        </>
      )}
      {problem !== '' && <p role="alert">{problem}</p>}
    </div>
  );
}
