import { thisCheckout } from '../../../support/harness/builds.ts';
import { report, type Figure, type Report, type Scenario, type ScenarioContext } from '../../lib/scenario.ts';
import { rollOut, whyNoFleet, withFleet, type Cost, type Fleet } from './cost.ts';
import { checkIdle } from './idle.ts';

const growth = 10;
const costGrowthMax = 15;

/** One trial is one instance. */
export const rolloutFleet: Scenario = {
  name: 'rollout-fleet',
  summary: 'the cost of a staged rollout to a fleet, compared with a tenth of that fleet',
  trials: 2_000,
  run: async (context) => {
    const skipped = whyNoFleet(context.trials);
    if (skipped !== null) return { ...report([], []), skipped };
    return withFleet({ checkout: thisCheckout, nodes: 3 }, (fleet) => compareSizes(fleet, context));
  },
};

async function compareSizes(fleet: Fleet, { trials, say }: ScenarioContext): Promise<Report> {
  const { region, instances } = fleet;
  const rollOutAfresh = async (release: string): Promise<Cost> => {
    await instances.deleteSelections();
    return rollOut(fleet, release);
  };
  const term = await region.term();
  await instances.growTo(Math.ceil(trials / growth));
  // The first rollout pays for compiling the nodes' code, which would make the growth look smaller.
  await rollOutAfresh('warm-up');
  say(`a rollout to ${instances.count} instances`);
  const small = await rollOutAfresh('small');
  await instances.growTo(trials);
  say(`a rollout to ${instances.count} instances`);
  const large = await rollOutAfresh('large');
  const idle = await checkIdle(region, trials);
  const elections = (await region.term()) - term;
  region.requireNoCrash();
  const ratios = {
    traffic: (large.instanceBytes + large.controllerBytes) / (small.instanceBytes + small.controllerBytes),
    'CPU time': large.nodeCpuMs / small.nodeCpuMs,
  };
  // Ratios and elections fail every run, whereas a figure's `max` is only a time limit.
  const violations = Object.entries(ratios)
    .filter(([, ratio]) => !(ratio <= costGrowthMax))
    .map(([name, ratio]) => `the ${name} grew ${ratio.toFixed(1)} times, and the limit is ${costGrowthMax}`);
  if (elections !== 0) violations.push(`the term rose by ${elections}, so there was an election`);
  return report(
    [
      ...[small, large].flatMap(figuresOf),
      ...Object.entries(ratios).map(([name, value]): Figure => ({ name: `growth of ${name}`, value, unit: 'times' })),
      ...idle.figures,
    ],
    [...violations, ...idle.violations, ...instances.problems],
  );
}

function figuresOf({ count, ms, nodeCpuMs, instanceBytes, controllerBytes, connections }: Cost): Figure[] {
  return [
    { name: `${count} instances: duration`, value: ms, unit: 'ms' },
    { name: `${count} instances: CPU time of the nodes`, value: nodeCpuMs, unit: 'ms' },
    { name: `${count} instances: their traffic`, value: instanceBytes, unit: 'bytes' },
    { name: `${count} instances: the controller's traffic`, value: controllerBytes, unit: 'bytes' },
    { name: `${count} instances: their new connections`, value: connections, unit: 'count' },
  ];
}
