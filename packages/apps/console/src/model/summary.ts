import {
  countText,
  isServing,
  lagSecondsMax,
  majorityOf,
  type Overview,
  shortListText,
  toleratedFailures,
  votersReachedFrom,
} from '@skerry/diagnosis';
import { numberText, orUnknown, secondsText } from './text.ts';

export interface Tile {
  readonly label: string;
  readonly value: string;
  readonly detail: string;
  readonly tone: 'well' | 'soon' | 'wrong' | 'quiet';
}

const namesMax = 3;

export function tilesOf(overview: Overview): Tile[] {
  const local = [nodesTile(overview), toleranceTile(overview), regionsTile(overview)];
  if (overview.regions.length + overview.evicted.length < 2) return local;
  return [...local, votingTile(overview), unconfirmedTile(overview)];
}

function nodesTile({ regions }: Overview): Tile {
  const nodes = regions.flatMap((region) => region.nodes);
  const up = nodes.filter(({ presence }) => presence === 'up').length;
  const down = nodes.filter(({ presence }) => presence === 'down').length;
  const unknown = nodes.length - up - down;
  const details = [
    ...(down > 0 ? [`${down} down`] : []),
    ...(unknown > 0 ? [`${unknown} not reached by this browser`] : []),
  ];
  return {
    label: 'Nodes up',
    value: `${up} of ${nodes.length}`,
    detail: details.join(', ') || 'none down',
    tone: down > 0 ? 'wrong' : unknown > 0 ? 'quiet' : 'well',
  };
}

function toleranceTile({ regions }: Overview): Tile {
  const label = 'Node failures tolerated';
  const known = regions
    .filter(({ state }) => state === 'up')
    .map((region) => ({ region, count: toleratedFailures(region) ?? 0 }));
  if (known.length === 0) return { label, value: 'unknown', detail: 'no region reports a quorum', tone: 'quiet' };
  const least = Math.min(...known.map(({ count }) => count));
  const weakest = known.filter(({ count }) => count === least).map(({ region }) => region.name);
  const detail =
    regions.length > 1 && weakest.length === regions.length
      ? 'in each region'
      : `in ${shortListText(weakest, namesMax)}`;
  // A region of one node, such as a witness, is not meant to tolerate a failure.
  const isAtRisk = known.some(({ region, count }) => count === 0 && region.nodes.length > 1);
  return { label, value: numberText(least), detail, tone: isAtRisk ? 'soon' : 'well' };
}

function regionsTile({ regions, evicted }: Overview): Tile {
  const named = (names: readonly string[], state: string): string[] =>
    names.length === 0 ? [] : [`${shortListText(names, namesMax)} ${state}`];
  const inState = (state: string): string[] =>
    regions.filter((region) => region.state === state).map(({ name }) => name);
  const details = [
    ...named(inState('down'), 'down'),
    ...named(inState('leaderless'), 'without a leader'),
    ...named([...inState('hidden'), ...inState('connecting')], 'unknown'),
    ...named(evicted, 'evicted'),
  ];
  const up = inState('up').length;
  return {
    label: 'Regions available',
    value: `${up} of ${regions.length}`,
    detail: details.join(', ') || 'every partition has a leader',
    tone: !regions.every(isServing) ? 'wrong' : up < regions.length ? 'quiet' : 'well',
  };
}

function votingTile(overview: Overview): Tile {
  const label = 'Voting regions connected';
  const total = overview.voting?.voters.length ?? 0;
  if (overview.voting === null) return { label, value: 'unknown', detail: 'not reported', tone: 'quiet' };
  if (total === 0) return { label, value: 'none', detail: 'not agreed yet', tone: 'soon' };
  const reached = Math.max(0, ...overview.regions.map(({ name }) => votersReachedFrom(overview, name).length));
  const needed = majorityOf(total);
  return {
    label,
    value: `${reached} of ${total}`,
    detail: `a majority needs ${needed}`,
    tone: reached < needed ? 'wrong' : reached < total ? 'soon' : 'well',
  };
}

/** Each region counts once, with the writes that its slowest peer has not confirmed. */
function unconfirmedTile({ regions, links, linksFrom }: Overview): Tile {
  const label = 'Unconfirmed writes';
  const active = links.filter(({ state }) => state !== 'evicted');
  const unknown = [...new Set(active.filter(({ unconfirmed }) => unconfirmed === null).map(({ from }) => from))];
  const most = Array.from(linksFrom.values(), (outbound) =>
    Math.max(0, ...Array.from(outbound.values(), (link) => (link.state === 'evicted' ? 0 : (link.unconfirmed ?? 0)))),
  );
  const writes = most.reduce((sum, count) => sum + count, 0);
  if (unknown.length > 0) {
    const value = writes === 0 ? 'unknown' : `≥ ${numberText(writes)}`;
    return {
      label,
      value,
      detail: `no figure from ${shortListText(unknown, namesMax)}`,
      tone: writes === 0 ? 'quiet' : 'soon',
    };
  }
  if (writes === 0)
    return { label, value: '0', detail: `${countText(regions.length, 'region')} in sync`, tone: 'well' };
  const ages = active.flatMap(({ oldestSeconds }) => oldestSeconds ?? []);
  const oldest = ages.length < active.length ? null : Math.max(...ages);
  const tone = oldest === null || oldest > lagSecondsMax ? 'soon' : 'well';
  return { label, value: numberText(writes), detail: `oldest: ${orUnknown(oldest, secondsText)}`, tone };
}
