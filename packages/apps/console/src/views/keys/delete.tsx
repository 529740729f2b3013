import { isSameEntry } from '@skerry/protocol';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { readKey } from '../../io/keys.ts';
import { NoMajorityError, writeChecked, type WriteMode } from '../../io/write.ts';
import { useAction } from '../../parts/action.ts';
import { Failure } from '../../parts/failure.tsx';
import { ManagedWarning } from './editor/managed.tsx';
import type { OpenKey } from './open-key.ts';

/** Deletes the key only if it still has the version and the content that the user saw. */
export function Delete({ name, region, databases, entry, refresh }: OpenKey): JSX.Element {
  const [base, setBase] = useState<OpenKey['entry']>(null);
  const { isRunning, error, run } = useAction();
  const remove = async (mode: WriteMode): Promise<void> => {
    const db = await databases.ofRegion(region);
    // Until an upgrade from 0.8 is finalized, the condition compares only the version, which a merge can leave alone.
    const isMerged = base?.view !== undefined && !isSameEntry(base, await readKey(db, name, true));
    const isDeleted = !isMerged && (await writeChecked(db, { key: name, base, step: { delete: name } }, mode));
    setBase(null);
    if (!isDeleted) throw new Error('The key was not deleted because it changed in the meantime.');
  };
  const button = (mode: WriteMode, label: string): JSX.Element => (
    <button
      type="button"
      class="danger"
      aria-disabled={isRunning}
      onClick={() => run(() => remove(mode).finally(refresh))}
    >
      {label}
    </button>
  );
  return (
    <div class="buttons delete">
      {base === null ? (
        <button type="button" onClick={() => setBase(entry)}>
          Delete…
        </button>
      ) : (
        <>
          <ManagedWarning name={name} database={() => databases.ofRegion(region)} />
          <span>Delete this key in all regions?</span>
          {button('checked', 'Delete')}
          <button type="button" onClick={() => setBase(null)}>
            Cancel
          </button>
        </>
      )}
      <Failure error={error} />
      {base !== null && error instanceof NoMajorityError && (
        <p class="between">
          This region can delete it without checking for changes in other regions. When they reconnect, the latest write
          wins. {button('blind', 'Delete in this region')}
        </p>
      )}
    </div>
  );
}
