import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { goTo } from '../io/route.ts';
import { timelineOf, topics } from '../model/timeline.ts';
import { Timeline } from '../parts/timeline.tsx';
import type { ViewProps } from './props.ts';

const pageEntries = 100;

/** Shows the timeline of the whole cluster. The URL can select one topic. */
export function EventsView({ cluster, rest }: ViewProps): JSX.Element {
  const [count, setCount] = useState(pageEntries);
  const topic = topics.find((name) => name === rest) ?? '';
  const entries = timelineOf(cluster.nodes).filter((entry) => topic === '' || entry.topic === topic);
  return (
    <>
      <h1>Events</h1>
      <p class="buttons">
        <label>
          Show{' '}
          <select value={topic} onChange={({ currentTarget }) => goTo('events', currentTarget.value)}>
            <option value="">all events</option>
            {topics.map((name) => (
              <option key={name} value={name}>
                {name === 'regions' ? 'evictions and voting regions' : name}
              </option>
            ))}
          </select>
        </label>
        <span class="hint">Each node keeps its last 500 events until it restarts.</span>
      </p>
      <section class="card" aria-label="Timeline">
        <Timeline entries={entries.slice(0, count)} />
        {entries.length > count && (
          <button type="button" onClick={() => setCount(count + pageEntries)}>
            Show older events
          </button>
        )}
      </section>
    </>
  );
}
