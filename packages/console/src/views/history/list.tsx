import { SkerryError, type Change, type Client } from '@skerry/client';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { Databases } from '../../io/databases.ts';
import { useAsked } from '../../parts/asked.ts';
import { ChangeLine } from './change.tsx';

interface ListProps {
  /** A key, or with `isPrefix` a prefix. */
  readonly name: string;
  readonly isPrefix: boolean;
  /** The number of changes shown at first, and added by "Show older changes". */
  readonly pageChanges: number;
  readonly region: string;
  readonly databases: Databases;
  readonly onWritten?: () => void;
}

interface Changes {
  readonly entries: readonly Change<Uint8Array>[];
  readonly hasMore: boolean;
  readonly hasConflicts: boolean;
}

const everyMs = 2_000;

/** The changes of a key or prefix, newest first. The list is not refreshed while a change is open, so that it cannot scroll away. */
export function ChangeList({ name, isPrefix, pageChanges, region, databases, onWritten }: ListProps): JSX.Element {
  const [count, setCount] = useState(pageChanges);
  const list = useRef<HTMLUListElement>(null);
  const asked = useAsked(
    async () => readChanges(await databases.ofRegion(region), name, { prefix: isPrefix, count }),
    [name, region],
    { everyMs, again: count, isPaused: () => list.current?.querySelector('details[open]') != null },
  );
  if (asked.state === 'waiting') return <p class="hint">Reading the history…</p>;
  if (asked.state === 'failed') return <p role="alert">The history cannot be read: {asked.why}.</p>;
  if (asked.value === null)
    return (
      <p>
        History is off in {region}. To record changes from now on, run: <code>skerry history enable</code>
      </p>
    );
  const { entries, hasMore, hasConflicts } = asked.value;
  const afterWrite = (): void => {
    // This reloads the list, with room for both the new change and the open one.
    setCount((shown) => shown + 1);
    onWritten?.();
  };
  return (
    <>
      {entries.length === 0 && <p>No changes are recorded. History covers only registers.</p>}
      <ul class="records changes" ref={list}>
        {entries.map((change) => (
          <li key={`${change.revision} ${change.key}`}>
            <ChangeLine
              {...{ change, region, databases }}
              isLatest={entries.find(({ key }) => key === change.key) === change}
              showsKey={isPrefix}
              onWritten={afterWrite}
            />
          </li>
        ))}
      </ul>
      {hasConflicts && <p class="hint">Other writes to this key lost a merge. They are under "Discarded writes".</p>}
      {hasMore && (
        <button type="button" onClick={() => setCount(count + pageChanges)}>
          Show older changes
        </button>
      )}
    </>
  );
}

/** Returns null if history is off. The reads are local, so that history stays visible without a quorum. */
async function readChanges(
  db: Client,
  name: string,
  { prefix, count }: { readonly prefix: boolean; readonly count: number },
): Promise<Changes | null> {
  const options = { prefix, as: 'bytes', consistent: false, blocking: false, timeoutMs: 5_000 } as const;
  try {
    const first = await db.history(name, { ...options, limit: count });
    const entries = [...first.entries];
    let before = first.next;
    // Large values make pages shorter.
    while (before !== null && entries.length < count) {
      const page = await db.history(name, { ...options, before, limit: count - entries.length });
      entries.push(...page.entries);
      before = page.next;
    }
    return { entries, hasMore: before !== null, hasConflicts: first.conflicts };
  } catch (error) {
    if (error instanceof SkerryError && error.code === 'HISTORY_DISABLED') return null;
    throw error;
  }
}
