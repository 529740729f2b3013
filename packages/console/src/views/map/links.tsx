import type { JSX } from 'preact';
import type { LinkView } from '../../model/map.ts';
import { State, type Tone } from '../../parts/state.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { numberText, orUnknown, secondsText } from '../../model/text.ts';

const states: Readonly<Record<LinkView['state'], { readonly tone: Tone; readonly word: string }>> = {
  up: { tone: 'well', word: 'up' },
  down: { tone: 'wrong', word: 'down' },
  cut: { tone: 'soon', word: 'partitioned' },
  evicted: { tone: 'soon', word: 'evicted' },
  unknown: { tone: 'quiet', word: 'unknown' },
};

const columns: readonly Column<LinkView>[] = [
  { heading: 'Direction', cell: ({ from, to }) => `${from} → ${to}` },
  {
    heading: 'State',
    cell: ({ state }) => <State tone={states[state].tone}>{states[state].word}</State>,
  },
  { heading: 'Unconfirmed writes', cell: ({ unconfirmed }) => orUnknown(unconfirmed, numberText), isNumber: true },
  {
    heading: 'Oldest',
    cell: ({ unconfirmed, oldestSeconds }) => (unconfirmed === 0 ? 'none' : orUnknown(oldestSeconds, secondsText)),
    isNumber: true,
  },
  {
    heading: 'Clock offset',
    cell: ({ clockSeconds }) =>
      clockSeconds === null ? 'unknown' : `${clockSeconds > 0 ? '+' : ''}${secondsText(clockSeconds)}`,
    isNumber: true,
  },
];

export function Links({ links }: { readonly links: readonly LinkView[] }): JSX.Element {
  return (
    <section class="card" aria-labelledby="links">
      <h2 id="links">Cross-region replication</h2>
      <Table caption="Links between regions" columns={columns} rows={links} keyOf={({ from, to }) => `${from} ${to}`} />
      <p class="hint">
        Unconfirmed writes are committed in the source region and not yet confirmed by the destination, so an outage of
        the source could lose them. A positive clock offset means that the source’s clock is ahead.
      </p>
    </section>
  );
}
