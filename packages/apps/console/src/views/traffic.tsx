import { regionNames } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { goTo } from '../io/route.ts';
import type { ViewProps } from './props.ts';
import { Charts } from './traffic/charts.tsx';

/** Shows the charts of the region that the URL names, or of all regions. */
export function TrafficView({ cluster, nodes, rest }: ViewProps): JSX.Element {
  const regions = regionNames(cluster);
  const region = regions.find((name) => name === rest) ?? null;
  return (
    <>
      <h1>Traffic</h1>
      <p class="buttons">
        <label>
          Region{' '}
          <select value={region ?? ''} onChange={({ currentTarget }) => goTo('traffic', currentTarget.value)}>
            <option value="">all regions</option>
            {regions.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
        <span class="hint">
          The charts show the last 15 minutes at 5-second intervals, including requests from this console.
        </span>
      </p>
      <Charts nodes={nodes} region={region} />
    </>
  );
}
