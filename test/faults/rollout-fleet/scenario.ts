import { timed } from '../lib/expect.ts';
import { openFilesMax } from '../lib/open-files.ts';
import { processorMs } from '../lib/processor-time.ts';
import { withRegion, type Region } from '../lib/region.ts';
import { report, type Figure, type Report, type Scenario, type ScenarioContext } from '../lib/scenario.ts';
import { checkIdle } from './idle.ts';
import { Instances } from './instances.ts';
import { applyRelease, bootstrapToken } from './pipeline.ts';
import { countTraffic } from './traffic.mjs';

const growth = 10;
const costGrowthMax = 15;
const stageFlags = ['--stages', '1,10%,100%', '--bake', '1s'];

interface Setup {
  readonly region: Region;
  readonly instances: Instances;
  readonly traffic: ReturnType<typeof countTraffic>;
}

/** From the start of `skerry apply` until every instance has reported the promoted version. `ms` ends with the command. */
interface Cost {
  readonly count: number;
  readonly ms: number;
  readonly cpuMs: number;
  readonly instanceBytes: number;
  readonly controllerBytes: number;
  readonly connections: number;
}

/** One trial is one instance. */
export const rolloutFleet: Scenario = {
  name: 'rollout-fleet',
  summary: 'the cost of a staged rollout to a fleet, compared with a tenth of that fleet',
  trials: 2_000,
  run: async (context) => {
    // A client that is looking for another node can have a socket to each of them.
    const [needed, limit] = [3 * context.trials + 1_000, openFilesMax()];
    if (limit < needed)
      return { ...report([], []), skipped: `rollout-fleet needs ${needed} open files, the limit is ${limit}` };
    return withRegion({ settings: { bootstrapToken } }, async (region) => {
      await applyRelease(region, 'initial');
      const instances = await Instances.of(region);
      const ports = region.nodes.map(({ clientUrl }) => Number(new URL(clientUrl).port));
      const traffic = countTraffic((port) => ports.includes(port));
      try {
        return await compareSizes({ region, instances, traffic }, context);
      } finally {
        traffic.stop();
        await instances.close();
      }
    });
  },
};

async function compareSizes(setup: Setup, { trials, say }: ScenarioContext): Promise<Report> {
  const { region, instances } = setup;
  const term = await region.term();
  await instances.growTo(Math.ceil(trials / growth));
  // The first rollout pays for compiling the nodes' code, which would make the growth look smaller.
  await rollOut(setup, 'warm-up');
  say(`a rollout to ${instances.count} instances`);
  const small = await rollOut(setup, 'small');
  await instances.growTo(trials);
  say(`a rollout to ${instances.count} instances`);
  const large = await rollOut(setup, 'large');
  const idle = await checkIdle(region, trials);
  const elections = (await region.term()) - term;
  region.requireNoCrash();
  const ratios = {
    traffic: (large.instanceBytes + large.controllerBytes) / (small.instanceBytes + small.controllerBytes),
    'CPU time': large.cpuMs / small.cpuMs,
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

async function rollOut({ region, instances, traffic }: Setup, release: string): Promise<Cost> {
  const { count } = instances;
  await instances.deleteSelections();
  const cpuMs = (): number => region.nodes.reduce((sum, { pid }) => sum + processorMs(pid), 0);
  const before = { cpuMs: cpuMs(), bytes: traffic.bytes(), connections: traffic.connections() };
  const { value: applied, ms } = await timed(() => applyRelease(region, release, stageFlags));
  await instances.settled();
  const cost: Cost = {
    count,
    ms,
    cpuMs: cpuMs() - before.cpuMs,
    instanceBytes: traffic.bytes() - before.bytes,
    controllerBytes: applied.bytes,
    connections: traffic.connections() - before.connections,
  };
  if (applied.rollout?.state !== 'promoted' || applied.rollout.selected !== count)
    throw new Error(`the rollout to ${count} instances ended as ${JSON.stringify(applied.rollout)}`);
  if (!(cost.instanceBytes > 0 && cost.controllerBytes > 0))
    throw new Error(`some traffic was not counted: ${JSON.stringify(cost)}`);
  instances.checkChanges(release);
  return cost;
}

function figuresOf({ count, ms, cpuMs, instanceBytes, controllerBytes, connections }: Cost): Figure[] {
  return [
    { name: `${count} instances: duration`, value: ms, unit: 'ms' },
    { name: `${count} instances: CPU time of the nodes`, value: cpuMs, unit: 'ms' },
    { name: `${count} instances: their traffic`, value: instanceBytes, unit: 'bytes' },
    { name: `${count} instances: the controller's traffic`, value: controllerBytes, unit: 'bytes' },
    { name: `${count} instances: their new connections`, value: connections, unit: 'count' },
  ];
}
