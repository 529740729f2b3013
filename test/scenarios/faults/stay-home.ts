import { randomUUID } from 'node:crypto';
import type { Client } from '@skerry/client';
import { withCluster, type Cluster } from '../../support/harness/cluster.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause } from '../../support/harness/until.ts';
import { BusyMachine } from '../lib/busy-machine.ts';
import { hurtAgainAndAgain, type Heal, type Hurt, type Scene } from '../lib/fault-run.ts';
import { Races, type RaceCounts } from '../lib/races.ts';
import type { Report, Scenario, ScenarioContext } from '../lib/scenario.ts';

/** Some ten minutes. */
const trials = 70;
const racerCount = 4;
/** The minimum is low because this scenario deliberately runs on a busy machine. */
const callsPerSecondMin = 10;
/** How long the races continue after the region has healed. */
const afterMs = 1_000;

/**
 * Clients by default settings, given endpoints of one region of three, on a machine with other work: whatever happens to
 * single nodes of the region, its clients stay, so that what excludes each other there does.
 */
export const stayHome: Scenario = {
  name: 'stay-home',
  summary:
    'clients with regional conditions in three joined regions race on a busy machine: they stay in their region, and exclude each other',
  trials,
  run: (context) =>
    withCluster({ sizes: context.short === true ? [3, 1, 1] : [3, 3, 3] }, (cluster) => run(cluster, context)),
};

async function run(cluster: Cluster, context: ScenarioContext): Promise<Report> {
  const home = cluster.region(0);
  const racers = await Promise.all(
    Array.from({ length: racerCount }, () => home.client(home.nodes, { scope: 'region' })),
  );
  const counts = new Map<string, number>();
  const machine = new BusyMachine();
  try {
    const hurts = hurtsOf(home).map((hurt) => ({ ...hurt, make: raced(hurt, { home, racers, counts }) }));
    const { figures, violations } = await hurtAgainAndAgain(
      home,
      { hurts, callers: { roaming: 6, atEachNode: 1, roam: true }, wanted: ['another leader'], callsPerSecondMin },
      { ...context, fullTrials: trials },
    );
    const raceFigures = [...counts].map(([name, value]) => ({ name: `races: ${name}`, value, unit: 'count' as const }));
    const stalls = { name: 'stalls of the event loop of all clients', value: machine.stalls, unit: 'count' as const };
    return { figures: [...figures, ...raceFigures, stalls], violations };
  } finally {
    machine.stop();
  }
}

/** The races begin before the fault and end after it. */
function raced(
  { make, lastsMs = 1_000 }: Hurt,
  {
    home,
    racers,
    counts,
  }: { readonly home: Region; readonly racers: readonly Client[]; readonly counts: Map<string, number> },
): Hurt['make'] {
  return async (scene: Scene): Promise<Heal> => {
    // A trial that was void is made once more: its races need names of their own.
    const races = new Races(racers, { prefix: `${randomUUID()}/`, home: home.name });
    await pause(lastsMs / 2);
    const heal = await make(scene);
    return async () => {
      try {
        await heal();
        await home.ready();
        await pause(afterMs);
      } catch (error) {
        // Their calls end with the cluster.
        void races.end().catch(() => {});
        throw error;
      }
      const ended = await races.end();
      for (const problem of ended.problems) scene.problem(problem);
      for (const [name, count] of Object.entries<number>(ended.counts satisfies RaceCounts))
        counts.set(name, (counts.get(name) ?? 0) + count);
    };
  };
}

function hurtsOf(home: Region): Hurt[] {
  const onLeader = async (hurt: (leader: RegionNode, others: readonly RegionNode[]) => Heal): Promise<Heal> => {
    const leader = await home.leader();
    return hurt(leader, home.others(leader));
  };
  const killed = (node: RegionNode | undefined): Heal => {
    void node?.kill();
    return async () => {
      await node?.ended;
      node?.start();
    };
  };
  const paused = (nodes: readonly RegionNode[]): Heal => {
    for (const node of nodes) node.pause();
    return async () => {
      for (const node of nodes) node.resume();
    };
  };
  return [
    { name: 'nothing but a busy machine', lastsMs: 4_000, make: async () => async () => {} },
    { name: 'the leader is killed', make: () => onLeader((leader) => killed(leader)) },
    { name: 'a follower is killed', make: () => onLeader((_, [follower]) => killed(follower)) },
    { name: 'the leader is paused', make: () => onLeader((leader) => paused([leader])) },
    {
      name: 'a follower is paused',
      make: () => onLeader((_, [follower]) => paused(follower === undefined ? [] : [follower])),
    },
    { name: 'all nodes are paused', lastsMs: 300, make: async () => paused(home.nodes) },
    {
      name: 'all nodes are restarted in turn',
      lastsMs: 0,
      make: async () => {
        for (const node of home.nodes) {
          await node.stop();
          node.start();
          await home.ready();
        }
        return async () => {};
      },
    },
  ];
}
