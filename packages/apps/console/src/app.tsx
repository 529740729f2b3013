import { answers, type Cluster, countText, guideOf, isForTrying } from '@skerry/diagnosis';
import type { ComponentType, JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { tokenWanted } from './io/access.ts';
import { linkTo, route } from './io/route.ts';
import { type Store, useStore } from './io/store.ts';
import { concernsOf, type Caller, type Fleet } from './model/fleet.ts';
import type { Incident } from './model/incidents/tracker.ts';
import { timeText } from './model/text.ts';
import { latestOf, useAsked } from './parts/asked.ts';
import { BypassDialog } from './parts/bypass-dialog.tsx';
import { FleetBanner } from './parts/fleet-banner.tsx';
import { may, type Rights, RightsContext } from './parts/rights.ts';
import { SignedInAs, TokenForm } from './parts/token.tsx';
import { UnsavedBanner } from './parts/unsaved.tsx';
import { ChangesView } from './views/changes.tsx';
import { ConflictsView } from './views/conflicts.tsx';
import { EventsView } from './views/events.tsx';
import { KeysView } from './views/keys.tsx';
import { MapView } from './views/map.tsx';
import { NodePage } from './views/node.tsx';
import type { ViewProps } from './views/props.ts';
import { RolloutsView } from './views/rollouts.tsx';
import { SchemasView } from './views/schemas.tsx';
import { TrafficView } from './views/traffic.tsx';
import { TryView } from './views/try.tsx';

interface View {
  readonly name: string;
  readonly title: string;
  readonly component: ComponentType<ViewProps>;
  /** The view exists only in clusters with fault injection, and only for operators. */
  readonly isForTrying?: true;
  /** The view is reached through links, and is not in the navigation. */
  readonly isUnlisted?: true;
}

// No view is loaded on demand, because the node that served the page may have died by then.
const allViews: readonly View[] = [
  { name: 'map', title: 'Map', component: MapView },
  { name: 'events', title: 'Events', component: EventsView },
  { name: 'keys', title: 'Keys', component: KeysView },
  { name: 'changes', title: 'Changes', component: ChangesView },
  { name: 'rollouts', title: 'Rollouts', component: RolloutsView },
  { name: 'schemas', title: 'Schemas', component: SchemasView },
  { name: 'conflicts', title: 'Conflicts', component: ConflictsView },
  { name: 'traffic', title: 'Traffic', component: TrafficView },
  { name: 'try', title: 'Try it', component: TryView, isForTrying: true },
  { name: 'nodes', title: 'Node', component: NodePage, isUnlisted: true },
];

type AppProps = Pick<ViewProps, 'nodes' | 'databases'> & { readonly fleetStore: Store<Fleet> };

/** Renders the header, the banners, and the view that the URL names. */
export function App({ nodes, databases, fleetStore }: AppProps): JSX.Element {
  const cluster = useStore(nodes.cluster);
  const incidents = useStore(nodes.incidents);
  const fleet = useStore(fleetStore);
  const { view: name, rest } = useStore(route);
  const wanted = useStore(tokenWanted);
  const isTokenWanted = wanted !== null;
  const known = guideOf(cluster);
  const rights = useRights(nodes, known !== null && !isTokenWanted);
  const mayTry = isForTrying(cluster) && (rights === 'waiting' || may(rights, 'operate', null));
  const views = allViews.filter((each) => each.isForTrying !== true || mayTry);
  const view = views.find((each) => each.name === name) ?? views[0];
  const open = isTokenWanted ? [] : incidents.open;
  const problemCount = open.length + concernsOf(fleet).length;
  const title = `${problemCount === 0 ? '' : `(${problemCount}) `}${view?.title ?? ''} · ${known?.cluster ?? 'Skerry'}`;
  useEffect(() => {
    document.title = title;
  }, [title]);
  return (
    <RightsContext.Provider value={rights}>
      <header>
        <a class="brand" href={linkTo('map')}>
          Skerry
        </a>
        <nav aria-label="Views">
          {views
            .filter(({ isUnlisted }) => isUnlisted !== true)
            .map((each) => (
              <a key={each.name} href={linkTo(each.name)} aria-current={each === view ? 'page' : undefined}>
                {each.title}
              </a>
            ))}
        </nav>
        {known !== null && (
          <div class="session">
            <span class="where">
              {known.cluster} <span class="by">via {known.node}</span>
            </span>
            {!isTokenWanted && <SignedInAs />}
          </div>
        )}
      </header>
      <div role="status" class="news">
        <IncidentBanner open={open} isOnMap={view?.name === 'map'} />
        <FleetBanner fleet={fleet} />
        {!isTokenWanted && <ConnectionBanner cluster={cluster} />}
        <UnsavedBanner />
      </div>
      <main>
        {isTokenWanted && <TokenForm problem={wanted.problem} />}
        {!isTokenWanted && (known === null || view === undefined) && <p>Connecting to the cluster…</p>}
        {!isTokenWanted && known !== null && view !== undefined && (
          <view.component {...{ cluster, incidents, fleet, nodes, databases, rest }} />
        )}
      </main>
      <BypassDialog />
    </RightsContext.Provider>
  );
}

function useRights(nodes: AppProps['nodes'], isSignedIn: boolean): Rights {
  const read = async (): Promise<Rights> => (isSignedIn ? nodes.readClientApi<Caller>('v1/access/self') : 'waiting');
  const asked = useAsked(read, [isSignedIn], { everyMs: 5_000 });
  return latestOf(asked) ?? (asked.state === 'waiting' ? 'waiting' : 'unknown');
}

/** The map lists the incidents in full, so there the banner exists only for screen readers. */
function IncidentBanner({
  open,
  isOnMap,
}: {
  readonly open: readonly Incident[];
  readonly isOnMap: boolean;
}): JSX.Element | null {
  const [worst] = open;
  if (worst === undefined) return null;
  if (isOnMap) return <p class="unseen">Incident: {worst.title}.</p>;
  return (
    <p class={worst.severity === 'critical' ? 'wrong' : 'soon'}>
      <strong>{countText(open.length, 'open incident')}:</strong> {worst.title}
      {open.length > 1 && ` (and ${open.length - 1} more)`}. <a href={linkTo('map')}>Show details</a>
    </p>
  );
}

function ConnectionBanner({ cluster }: { readonly cluster: Cluster }): JSX.Element | null {
  const { lostSinceMs, nodes, host, guide } = cluster;
  if (host === null) return null;
  if (lostSinceMs !== null) return <p class="quiet">The data shown is from {timeText(lostSinceMs)}.</p>;
  const current = nodes.find(({ id }) => id === guide);
  if (current === undefined || nodes.some((node) => node.id === host && answers(node))) return null;
  return (
    <p class="quiet">
      {host.replace(/^.*\//, '')} is unreachable. The console has switched to {current.name}.
      {/^https?:/.test(current.adminUrl) && (
        <>
          {' '}
          To reload the page, use <a href={current.adminUrl}>{current.adminUrl}</a>.
        </>
      )}
    </p>
  );
}
