import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { withBypass } from '../../io/bypass.ts';
import { whyOf } from '../../parts/asked.ts';
import { ManagedWarning } from './editor/managed.tsx';
import type { OpenKey } from './open-key.ts';
import { outcomeTexts } from './outcome.ts';

/** Deletes the key only if it still has the version that the user saw. */
export function Delete({
  name,
  region,
  databases,
  entry,
  refresh,
  onGone,
}: OpenKey & { readonly onGone: () => void }): JSX.Element {
  const [asked, setAsked] = useState<string | null>(null);
  const [problem, setProblem] = useState('');
  const version = entry?.version ?? null;
  const remove = async (): Promise<void> => {
    try {
      const db = await databases.ofRegion(region);
      const result = await withBypass((bypass) =>
        db
          .txn()
          .if({ key: name, version: asked })
          .then({ delete: name })
          .commit({ ...bypass, blocking: false, timeoutMs: 5_000 }),
      );
      const { outcome, succeeded } = result;
      if (outcome === 'notApplied' || outcome === 'undecided') setProblem(outcomeTexts[outcome]);
      else setProblem(succeeded ? '' : 'The key was not deleted because it changed in the meantime.');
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
        <button type="button" onClick={() => setAsked(version)}>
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
