import { checkoutOf, previousRelease, thisCheckout, whyNoBuilds } from '../../support/harness/builds.ts';
import { joined, report, type Figure, type Report, type Scenario, type ScenarioContext } from '../lib/scenario.ts';
import { rollOut, whyNoFleet, withFleet, type Cost, type Fleet } from './rollout-fleet/cost.ts';
import { checkIdle } from './rollout-fleet/idle.ts';

const ratioMax = 1.5;
const rolloutsPerTurn = 2;
/** Three nodes and the fleet can saturate a small machine. The reconnections of clients would then outweigh the rollout. */
const nodes = 1;

type Build = 'released' | 'own';

/** The speed of a shared machine drifts, and this order cancels a steady drift. One fleet runs at a time. */
const turns: readonly Build[] = ['released', 'own', 'own', 'released'];
const labels: Record<Build, string> = { released: `version ${previousRelease}`, own: 'this version' };

interface Measure {
  readonly name: string;
  readonly unit: 'bytes' | 'ms';
  readonly of: (cost: Cost) => number;
}

/** Each part has the limit, so the totals cannot exceed it either. */
const measures: readonly Measure[] = [
  { name: 'traffic of the instances', unit: 'bytes', of: (cost) => cost.instanceBytes },
  { name: 'traffic of the controller', unit: 'bytes', of: (cost) => cost.controllerBytes },
  { name: 'all traffic', unit: 'bytes', of: (cost) => cost.instanceBytes + cost.controllerBytes },
  { name: 'CPU time of the nodes', unit: 'ms', of: (cost) => cost.nodeCpuMs },
  { name: 'CPU time of the instances', unit: 'ms', of: (cost) => cost.instanceCpuMs },
  { name: 'CPU time of the controller', unit: 'ms', of: (cost) => cost.controllerCpuMs },
  { name: 'all CPU time', unit: 'ms', of: (cost) => cost.nodeCpuMs + cost.instanceCpuMs + cost.controllerCpuMs },
];

/** One trial is one instance of each build. */
export const rolloutBesideReleased: Scenario = {
  name: 'rollout-beside-released',
  summary: `a staged rollout to a fleet takes at most ${ratioMax} times the traffic and CPU time of version ${previousRelease}`,
  trials: 2_000,
  run: async (context) => {
    const skipped = whyNoBuilds(previousRelease) ?? whyNoFleet(context.trials);
    if (skipped !== null) return { ...report([], []), skipped };
    const checkouts: Record<Build, string> = { released: await checkoutOf(previousRelease), own: thisCheckout };
    const costs: Record<Build, Cost[]> = { released: [], own: [] };
    const reports: Report[] = [];
    for (const [index, build] of turns.entries()) {
      const turn = await withFleet({ checkout: checkouts[build], nodes }, async (fleet) => {
        costs[build].push(
          ...(await takeTurn(fleet, { ...context, say: (line) => context.say(`${labels[build]}: ${line}`) })),
        );
        const idle = index === turns.lastIndexOf('own') ? [await checkIdle(fleet.region, context.trials)] : [];
        fleet.region.requireNoCrash();
        return joined([
          ...idle,
          report(
            [],
            fleet.instances.problems.map((problem) => `${labels[build]}: ${problem}`),
          ),
        ]);
      });
      reports.push(turn);
    }
    return joined([...measures.map((measure) => compare(measure, costs)), ...reports]);
  },
};

async function takeTurn(fleet: Fleet, { trials, say }: ScenarioContext): Promise<Cost[]> {
  // The first rollout pays for compiling the code. That cost does not depend on the fleet, and would dilute the ratios.
  await fleet.instances.growTo(Math.ceil(trials / 10));
  await rollOut(fleet, 'warm-up');
  await fleet.instances.growTo(trials);
  const costs: Cost[] = [];
  for (let count = 1; count <= rolloutsPerTurn; count++) {
    const cost = await rollOut(fleet, `release-${count}`);
    say(
      Object.entries(cost)
        .map(([name, value]: [string, number]) => `${name} ${Math.round(value)}`)
        .join(', '),
    );
    costs.push(cost);
  }
  return costs;
}

function compare({ name, unit, of }: Measure, costs: Record<Build, readonly Cost[]>): Report {
  const meanOf = (build: Build): Figure => ({
    name: `${name}, ${labels[build]}`,
    value: costs[build].reduce((sum, cost) => sum + of(cost), 0) / costs[build].length,
    unit,
  });
  const [released, own] = [meanOf('released'), meanOf('own')];
  const ratio = own.value / released.value;
  // A ratio fails every run, whereas a figure's `max` is only a time limit.
  return report(
    [released, own, { name: `${name}, ratio`, value: ratio, unit: 'times' }],
    ratio <= ratioMax
      ? []
      : [`${name}: ${ratio.toFixed(2)} times that of ${labels.released}, and the limit is ${ratioMax}`],
  );
}
