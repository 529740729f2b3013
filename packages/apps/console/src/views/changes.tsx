import { guideOf, regionNames } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useDebounced } from '../parts/debounced.ts';
import { RegionFilter } from '../parts/region-filter.tsx';
import { ChangeList } from './history/list.tsx';
import type { ViewProps } from './props.ts';

/** Shows the recent changes of the region that the URL names. */
export function ChangesView({ cluster, databases, rest }: ViewProps): JSX.Element {
  const regions = regionNames(cluster);
  const region = regions.find((name) => name === rest) ?? guideOf(cluster)?.region ?? '';
  const [prefix, setPrefix] = useState('');
  const [typedAuthor, setAuthor] = useState('');
  const author = useDebounced(typedAuthor.trim());
  const [showsLocks, setShowsLocks] = useState(false);
  return (
    <>
      <h1>Changes</h1>
      <p>
        The writes that a region has committed, newest first, including those from other regions. Open a change to see
        its diff or to roll it back.
      </p>
      <RegionFilter view="changes" {...{ regions, region, prefix, setPrefix }}>
        <label>
          Author{' '}
          <input
            type="search"
            value={typedAuthor}
            autocomplete="off"
            spellcheck={false}
            onInput={({ currentTarget }) => setAuthor(currentTarget.value)}
          />
        </label>
        <label>
          <input
            type="checkbox"
            checked={showsLocks}
            onChange={({ currentTarget }) => setShowsLocks(currentTarget.checked)}
          />{' '}
          Show locks and elections
        </label>
      </RegionFilter>
      <section class="card" aria-labelledby="recent-changes">
        <h2 id="recent-changes">Recent changes</h2>
        <ChangeList
          key={JSON.stringify([region, prefix, author, showsLocks])}
          name={prefix}
          isPrefix
          filter={{ author, showsLocks }}
          pageChanges={25}
          region={region}
          databases={databases}
        />
      </section>
    </>
  );
}
