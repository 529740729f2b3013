import { countText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { type ChangeFilter, readChanges } from '../../io/changes.ts';
import type { Databases } from '../../io/databases.ts';
import { latestOf, useAsked } from '../../parts/asked.ts';
import { ChangeLine } from './change.tsx';

interface ListProps {
  /** A key, or with `isPrefix` a prefix. */
  readonly name: string;
  readonly isPrefix: boolean;
  readonly filter?: ChangeFilter;
  /** The number of changes shown at first, and added by "Show older changes". */
  readonly pageChanges: number;
  readonly region: string;
  readonly databases: Databases;
  readonly onWritten?: () => void;
}

const everyMs = 2_000;
/** A list that needed a long search is refreshed less often. */
const restMsPerScannedChange = 4;

/** The changes of a key or prefix, newest first. The list is not refreshed while a change is open, so that it cannot scroll away. */
export function ChangeList(props: ListProps): JSX.Element | null {
  const { name, isPrefix, filter, pageChanges, region, databases, onWritten } = props;
  const [count, setCount] = useState(pageChanges);
  const list = useRef<HTMLUListElement>(null);
  const restsUntilMs = useRef(0);
  const asked = useAsked(
    async () => {
      const read = await readChanges(await databases.ofRegion(region), { name, isPrefix, count, filter });
      restsUntilMs.current = Date.now() + (read?.scanned ?? 0) * restMsPerScannedChange;
      return read;
    },
    [name, region],
    {
      everyMs,
      again: count,
      isPaused: () => Date.now() < restsUntilMs.current || list.current?.querySelector('details[open]') != null,
    },
  );
  if (asked.state === 'waiting') return <p class="hint">Reading the history…</p>;
  const changes = latestOf(asked);
  const problem = asked.state === 'failed' ? <p role="alert">The history cannot be read: {asked.why}.</p> : null;
  if (changes === undefined) return problem;
  if (changes === null)
    return (
      <p>
        History is off in {region}. To record changes from now on, run: <code>skerry history enable</code>
      </p>
    );
  const { entries, scanned, hasMore, hasConflicts } = changes;
  const afterWrite = (): void => {
    // This reloads the list, with room for both the new change and the open one.
    setCount((shown) => shown + 1);
    onWritten?.();
  };
  return (
    <>
      {problem}
      {scanned === 0 && <p>No changes are recorded. History covers only registers.</p>}
      {scanned > 0 && entries.length === 0 && !hasMore && <p>No changes match the filters.</p>}
      <ul class="records changes" ref={list}>
        {entries.map(({ change, isLatest, isSecret }) => (
          <li key={`${change.revision} ${change.key}`}>
            <ChangeLine
              {...{ change, isLatest, isSecret, region, databases }}
              showsKey={isPrefix}
              onWritten={afterWrite}
            />
          </li>
        ))}
      </ul>
      {hasConflicts && <p class="hint">Other writes to this key lost a merge. They are under "Discarded writes".</p>}
      {hasMore && entries.length < count && (
        <p class="hint">Only the last {countText(scanned, 'change')} were searched.</p>
      )}
      {hasMore && (
        <button type="button" onClick={() => setCount(count + pageChanges)}>
          Show older changes
        </button>
      )}
    </>
  );
}
