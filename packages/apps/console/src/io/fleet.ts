import { followOverview } from '@skerry/delivery';
import { guideOf } from '@skerry/diagnosis';
import { type Fleet, scopeOf } from '../model/fleet.ts';
import { tokenWanted } from './access.ts';
import type { Databases } from './databases.ts';
import type { Nodes } from './nodes.ts';
import { readCaller } from './rollouts.ts';
import { Store } from './store.ts';
import { patience } from './write.ts';

/** Each attempt loads all reports, so the pause after a failure doubles up to the limit. */
const againMs = { first: 1_000, max: 15_000 } as const;
/**
 * After this time, the state becomes unknown. A browser can delay a connection for much longer, and the page must not
 * suggest meanwhile that there is no problem.
 */
const checkingMsMax = 8_000;

/**
 * Follows the applies, instances and rollouts of all prefixes in the default region (see `Cluster.guide`), while the
 * page is visible and signed in.
 */
export function followFleet(nodes: Nodes, databases: Databases): Store<Fleet> {
  const fleet = new Store<Fleet>({ state: 'checking' });
  let following: { readonly region: string; readonly stop: AbortController } | null = null;

  const follow = async (region: string, signal: AbortSignal): Promise<void> => {
    const late = setTimeout(() => {
      if (!signal.aborted && fleet.value.state === 'checking')
        fleet.set({ state: 'unknown', why: `${region} has not responded yet` });
    }, checkingMsMax);
    let pauseMs: number = againMs.first;
    while (!signal.aborted) {
      const startMs = performance.now();
      try {
        const [db, caller] = await Promise.all([databases.ofRegion(region), readCaller(nodes)]);
        for await (const overview of followOverview(db, { ...patience, signal }))
          if (!signal.aborted) fleet.set({ state: 'known', ...overview, scope: scopeOf(caller) });
      } catch (error) {
        if (!signal.aborted)
          fleet.set({ state: 'unknown', why: error instanceof Error ? error.message : String(error) });
      }
      if (performance.now() - startMs > 2 * againMs.max) pauseMs = againMs.first;
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
      pauseMs = Math.min(2 * pauseMs, againMs.max);
    }
    clearTimeout(late);
  };

  const update = (): void => {
    const isWanted = !document.hidden && tokenWanted.value === null;
    const region = isWanted ? guideOf(nodes.cluster.value)?.region : undefined;
    if (region === following?.region) return;
    following?.stop.abort();
    fleet.set({ state: 'checking' });
    following = region === undefined ? null : { region, stop: new AbortController() };
    if (following !== null) void follow(following.region, following.stop.signal);
  };
  nodes.cluster.listen(update);
  tokenWanted.listen(update);
  document.addEventListener('visibilitychange', update);
  return fleet;
}
