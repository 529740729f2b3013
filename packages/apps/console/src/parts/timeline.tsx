import type { JSX } from 'preact';
import { timeText } from '../model/text.ts';
import type { TimelineEntry, Topic } from '../model/timeline.ts';
import { State } from './state.tsx';

const labels: Readonly<Record<Topic, string>> = {
  elections: 'election',
  nodes: 'node',
  links: 'link',
  regions: 'region',
};

export function Timeline({ entries }: { readonly entries: readonly TimelineEntry[] }): JSX.Element {
  if (entries.length === 0) return <p class="hint">No events have been recorded.</p>;
  return (
    <ol class="timeline">
      {entries.map(({ id, atMs, topic, tone, text }) => (
        <li key={id}>
          <time dateTime={new Date(atMs).toISOString()}>{timeText(atMs)}</time>{' '}
          <State tone={tone}>{labels[topic]}</State> <span class="what">{withUnbrokenNames(text)}</span>
        </li>
      ))}
    </ol>
  );
}

/** A browser would break `region-1` after its hyphen. */
function withUnbrokenNames(text: string): (JSX.Element | string)[] {
  return text.split(/(\S+-\S+)/).map((piece, i) => (i % 2 === 0 ? piece : <span key={i}>{piece}</span>));
}
