import { countText, isLate, linksBetween, type LinkView, listText, type Overview } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { State, type Tone } from '../../parts/state.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { numberText, orUnknown, secondsText } from '../../model/text.ts';

export const linkStates: Readonly<Record<LinkView['state'], { readonly tone: Tone; readonly word: string }>> = {
  up: { tone: 'well', word: 'up' },
  indirect: { tone: 'soon', word: 'indirect' },
  down: { tone: 'wrong', word: 'down' },
  cut: { tone: 'soon', word: 'partitioned' },
  evicted: { tone: 'soon', word: 'evicted' },
  unknown: { tone: 'quiet', word: 'unknown' },
};

const columns: readonly Column<LinkView>[] = [
  { heading: 'Direction', cell: ({ from, to }) => `${from} → ${to}` },
  {
    heading: 'State',
    cell: (link) => <LinkState link={link} />,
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

function LinkState({ link }: { readonly link: LinkView }): JSX.Element {
  const { state, via } = link;
  const isLagging = isLate(link) && (state === 'up' || state === 'indirect');
  return (
    <span>
      <State tone={linkStates[state].tone}>{linkStates[state].word}</State>
      {via.length > 0 && ` via ${listText(via)}`} {isLagging && <State tone="soon">lagging</State>}
    </span>
  );
}

function LinkTable({ caption, links }: { readonly caption: string; readonly links: readonly LinkView[] }): JSX.Element {
  return <Table caption={caption} columns={columns} rows={links} keyOf={({ from, to }) => `${from} ${to}`} />;
}

function Explanation(): JSX.Element {
  return (
    <p class="hint">
      Unconfirmed writes are committed in the source region and not yet confirmed by the destination, so an outage of
      the source could lose them. A positive clock offset means that the source’s clock is ahead.
    </p>
  );
}

/** The table of all links, one row per direction, for a cluster of few regions. */
export function Links({ links }: { readonly links: readonly LinkView[] }): JSX.Element {
  return (
    <section class="card" aria-labelledby="links">
      <h2 id="links">Cross-region replication</h2>
      <LinkTable caption="Links between regions" links={links} />
      <Explanation />
    </section>
  );
}

/** A group with more links than this starts collapsed. */
const openLinksMax = 4;

/** The links of one region among many, grouped by state so that the exceptions stand out. */
export function LinksOfRegion({ name, overview }: { readonly name: string; readonly overview: Overview }): JSX.Element {
  const pairs = overview.regions
    .map((other) => linksBetween(overview, name, other.name))
    .filter((pair) => pair.length > 0);
  const groups = groupNames
    .map((group) => ({ group, members: pairs.filter((pair) => groupOf(pair) === group) }))
    .filter(({ members }) => members.length > 0);
  return (
    <section class="card" aria-labelledby="links">
      <h2 id="links">Replication to and from {name}</h2>
      {groups.map(({ group, members }) => (
        <details key={`${name} ${group}`} class="link-group" open={group !== 'up' && members.length <= openLinksMax}>
          <summary>
            {countText(members.length, 'link')} {group}
          </summary>
          <LinkTable caption={`Links of ${name}: ${group}`} links={members.flat()} />
        </details>
      ))}
      <Explanation />
    </section>
  );
}

const groupNames = ['down', 'partitioned', 'evicted', 'lagging', 'indirect', 'unknown', 'up'] as const;

function groupOf(pair: readonly LinkView[]): (typeof groupNames)[number] {
  const words = pair.flatMap((link) => [linkStates[link.state].word, ...(isLate(link) ? ['lagging'] : [])]);
  return groupNames.find((group) => words.includes(group)) ?? 'up';
}
