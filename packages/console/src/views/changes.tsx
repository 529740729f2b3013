import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { guideOf, regionNames } from '../model/cluster.ts';
import { RegionFilter } from '../parts/region-filter.tsx';
import { ChangeList } from './history/list.tsx';
import type { ViewProps } from './props.ts';

/** The recent changes of a region. The address names the region. */
export function ChangesView({ cluster, databases, rest }: ViewProps): JSX.Element {
  const regions = regionNames(cluster);
  const region = regions.find((name) => name === rest) ?? guideOf(cluster)?.region ?? '';
  const [prefix, setPrefix] = useState('');
  return (
    <>
      <h1>Changes</h1>
      <p>
        The writes that a region has committed, newest first, including those from other regions. Open a change to see
        its diff or to roll it back.
      </p>
      <RegionFilter view="changes" {...{ regions, region, prefix, setPrefix }} />
      <section class="card" aria-labelledby="recent-changes">
        <h2 id="recent-changes">Recent changes</h2>
        <ChangeList
          key={`${region} ${prefix}`}
          name={prefix}
          isPrefix
          pageChanges={25}
          region={region}
          databases={databases}
        />
      </section>
    </>
  );
}
