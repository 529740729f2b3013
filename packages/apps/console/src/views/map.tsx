import { countText, fewRegionsMax, guideOf, type Overview, overviewOf } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { linkTo } from '../io/route.ts';
import { verdictOf } from '../model/fleet.ts';
import { rosterOf } from '../model/roster.ts';
import { type Tile, tilesOf } from '../model/summary.ts';
import { timelineOf } from '../model/timeline.ts';
import { IncidentList } from '../parts/incidents.tsx';
import { Timeline } from '../parts/timeline.tsx';
import { Chart } from './map/chart.tsx';
import { RegionGrid } from './map/grid.tsx';
import { Legend } from './map/legend.tsx';
import { Links, LinksOfRegion } from './map/links.tsx';
import { Region } from './map/region.tsx';
import type { ViewProps } from './props.ts';

const recentEntries = 7;

/** The overview: summary tiles, open incidents, the map, recent events, and the tables of regions and links. */
export function MapView({ cluster, incidents, fleet, rest }: ViewProps): JSX.Element {
  const overview = overviewOf(cluster);
  // Without any response, the page cannot tell whether a node is down.
  const isBlind = cluster.lostSinceMs !== null;
  const health = <Health incidents={incidents} fleet={fleet} />;
  const recent = (
    <section class="card" aria-labelledby="recent">
      <h2 id="recent">Recent events</h2>
      <Timeline entries={timelineOf(cluster.nodes).slice(0, recentEntries)} />
      <a href={linkTo('events')}>All events</a>
    </section>
  );
  const parts = { overview, health, recent };
  return (
    <>
      <h1>Map</h1>
      {!isBlind && <Tiles tiles={tilesOf(overview)} />}
      {overview.regions.length + overview.evicted.length <= fewRegionsMax ? (
        <FewRegions {...parts} />
      ) : (
        <ManyRegions {...parts} wanted={[rest, guideOf(cluster)?.region]} />
      )}
    </>
  );
}

interface Parts {
  readonly overview: Overview;
  readonly health: JSX.Element;
  readonly recent: JSX.Element;
}

function FewRegions({ overview: { regions, links, voting }, health, recent }: Parts): JSX.Element {
  return (
    <>
      {health}
      <div class="columns">
        <section class="card" aria-labelledby="topology">
          <h2 id="topology">Regions and links</h2>
          <Chart regions={regions} links={links} />
          <Legend hasLinks />
        </section>
        {recent}
      </div>
      <div class="regions">
        {regions.map((region) => (
          <Region key={region.name} region={region} voting={regions.length > 1 ? voting : null} />
        ))}
      </div>
      {links.length > 0 && <Links links={links} />}
    </>
  );
}

/** Shows all regions in a grid, and the tables of the first `wanted` region that exists. */
function ManyRegions({
  overview,
  health,
  recent,
  wanted,
}: Parts & { readonly wanted: readonly (string | undefined)[] }): JSX.Element {
  const [selected] = wanted.flatMap((name) => overview.regions.filter((region) => region.name === name));
  return (
    <>
      <RegionGrid roster={rosterOf(overview)} selected={selected?.name} />
      {health}
      <div class="columns">
        {selected !== undefined && <Region region={selected} voting={overview.voting} />}
        {recent}
      </div>
      {selected !== undefined && <LinksOfRegion name={selected.name} overview={overview} />}
    </>
  );
}

function Tiles({ tiles }: { readonly tiles: readonly Tile[] }): JSX.Element {
  return (
    <ul class="tiles" aria-label="Summary">
      {tiles.map(({ label, value, detail, tone }) => (
        <li key={label} class={`card tile ${tone}`}>
          <span>{label}</span> <strong>{value}</strong> <span class="hint">{detail}</span>
        </li>
      ))}
    </ul>
  );
}

function Health({ incidents: { open, isChecking }, fleet }: Pick<ViewProps, 'incidents' | 'fleet'>): JSX.Element {
  const { heading, remark } = verdictOf(fleet);
  const calm = isChecking ? 'Checking the cluster…' : heading;
  return (
    <section aria-labelledby="health">
      <h2 id="health">{open.length === 0 ? calm : countText(open.length, 'open incident')}</h2>
      {open.length > 0 && <IncidentList incidents={open} />}
      {open.length === 0 && (
        <p>
          {isChecking
            ? 'Some reports are missing or disagree. This is normal for a few seconds after a change.'
            : `Every partition has a leader, every node is reachable, and all links between regions are working. ${remark}`}
        </p>
      )}
    </section>
  );
}
