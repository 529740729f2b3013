import { skerryBin } from '../../support/harness/cli.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { hurtAgainAndAgain, type Hurt } from '../lib/fault-run.ts';
import type { Round } from '../lib/load.ts';
import { connectLoad, failuresOf, rollTo } from '../lib/rolling-upgrade.ts';
import type { Report, Scenario, ScenarioContext } from '../lib/scenario.ts';

const trials = 8;

/** Fault F13: this version and the previous release run in one region, each on the data directories that the other one left. */
export const mixedBuilds: Scenario = {
  name: 'mixed-builds',
  summary: `a rolling upgrade from ${previousRelease} and back, under load: no call fails`,
  trials,
  run: async (context) => {
    const skipped = whyNoBuilds(previousRelease);
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const previous = await binOf(previousRelease);
    return withRegion({ bin: previous }, (region) => run(region, previous, context));
  },
};

type Selection = (leader: RegionNode, followers: readonly RegionNode[]) => readonly RegionNode[];

/** The callers of `hurtAgainAndAgain` cover more kinds of calls but tolerate timeouts, so a load that tolerates none runs as well. */
async function run(region: Region, previous: string, context: ScenarioContext): Promise<Report> {
  const load = await connectLoad(region);
  const rounds: Round[] = [];
  const upgrading = (name: string, select: Selection): Hurt => ({
    name,
    make: async ({ sometimes }) => {
      await load.begin(`load-${rounds.length}/`);
      const leader = await region.leader();
      const nodes = select(leader, region.others(leader));
      await rollTo(skerryBin, nodes, load);
      sometimes('both versions in one region');
      return async () => {
        await rollTo(previous, nodes, load);
        rounds.push(await load.end());
      };
    },
  });
  return hurtAgainAndAgain(
    region,
    {
      hurts: [
        upgrading('all nodes, leader last', (leader, followers) => [...followers, leader]),
        upgrading('a follower', (_, followers) => followers.slice(0, 1)),
        upgrading('the leader', (leader) => [leader]),
        upgrading('all nodes, leader first', (leader, followers) => [leader, ...followers]),
      ],
      wanted: ['another leader', 'both versions in one region'],
      afterwards: () => failuresOf(rounds.at(-1) as Round, region),
    },
    { ...context, fullTrials: trials },
  );
}
