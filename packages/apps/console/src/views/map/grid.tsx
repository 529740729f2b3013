import { countText, type RegionView } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { linkTo } from '../../io/route.ts';
import { type Condition, conditions, type RosterEntry } from '../../model/roster.ts';
import { State, type Tone } from '../../parts/state.tsx';
import { kindOf, nodeTitles } from './chart.tsx';
import { Legend } from './legend.tsx';

const tones: Readonly<Record<Condition, Tone>> = {
  down: 'wrong',
  'no leader': 'wrong',
  partitioned: 'wrong',
  'link down': 'wrong',
  'not synchronized': 'wrong',
  indirect: 'soon',
  lagging: 'soon',
  evicted: 'quiet',
  unknown: 'quiet',
};

/** With more indirect regions than this, as around a hub, their cells are not filled, so that other faults stand out. */
const filledIndirectMax = 4;

/** The map of many regions: one cell for each, in a fixed order. A cell selects its region for the tables. */
export function RegionGrid({
  roster,
  selected,
}: {
  readonly roster: readonly RosterEntry[];
  readonly selected: string | undefined;
}): JSX.Element {
  const isRelayCommon = roster.filter((entry) => entry.conditions.includes('indirect')).length > filledIndirectMax;
  const counts = [
    ['healthy', 'well', roster.filter((entry) => entry.conditions.length === 0).length] as const,
    ...conditions.map(
      (condition) =>
        [condition, tones[condition], roster.filter((entry) => entry.conditions.includes(condition)).length] as const,
    ),
    ['voting', 'quiet', roster.filter(({ vote }) => vote !== null).length] as const,
  ].filter(([, , count]) => count > 0);
  return (
    <section class="card" aria-labelledby="topology">
      <div class="grid-heading">
        <h2 id="topology">{countText(roster.length, 'region')}</h2>
        {counts.map(([word, tone, count]) => (
          <State key={word} tone={tone}>
            {count} {word}
          </State>
        ))}
        <span class="hint">Select a region to see its nodes and links below.</span>
      </div>
      <ul class={`region-grid ${isRelayCommon ? 'relayed' : ''}`} aria-label="Regions">
        {roster.map((entry) => (
          <Cell key={entry.name} entry={entry} isSelected={entry.name === selected} />
        ))}
      </ul>
      <Legend hasLinks={false} />
    </section>
  );
}

function Cell({ entry, isSelected }: { readonly entry: RosterEntry; readonly isSelected: boolean }): JSX.Element {
  const { name, region, details, vote } = entry;
  const [worst] = entry.conditions;
  const content = (
    <>
      <span class="cell-line">
        <strong>{name}</strong> {region !== null && <Dots region={region} />}
      </span>{' '}
      <span class="cell-line">
        <span class="cell-state">{entry.conditions.join(', ') || 'up'}</span>{' '}
        {vote !== null && <span class="vote">{vote === 'voter' ? vote : 'voter, catching up'}</span>}
      </span>{' '}
      {details.length > 0 && <span class="cell-detail">{details.join('; ')}</span>}
    </>
  );
  return (
    <li class={`cell ${worst === undefined ? 'well' : tones[worst]}`} data-conditions={entry.conditions.join()}>
      {region === null ? (
        <div>{content}</div>
      ) : (
        <a href={linkTo('map', name)} aria-current={isSelected ? 'true' : undefined}>
          {content}
        </a>
      )}
    </li>
  );
}

function Dots({ region }: { readonly region: RegionView }): JSX.Element {
  return (
    <span class="dots">
      {region.nodes.map((node) => {
        const kind = kindOf(node, region);
        return (
          <svg key={node.name} width="11" height="11" role="img" class={`node ${kind}`}>
            <title>{`${node.name}: ${nodeTitles[kind]}`}</title>
            <circle cx="5.5" cy="5.5" r="4" />
          </svg>
        );
      })}
    </span>
  );
}
