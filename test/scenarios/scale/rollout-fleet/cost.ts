import { withRegion } from '../../../support/harness/region.ts';
import { pause, until } from '../../../support/harness/until.ts';
import { timed } from '../../lib/expect.ts';
import { openFilesMax } from '../../lib/open-files.ts';
import { processorMs } from '../../lib/processor-time.ts';
import { activityOf } from './idle.ts';
import { Instances } from './instances.ts';
import { applyRelease, binIn, bootstrapToken, hungMs, type Site } from './pipeline.ts';

const stageFlags = ['--stages', '1,10%,100%', '--bake', '1s'];
/** Longer than the interval of the health checks, after which an instance may report again. */
const quietMs = 2_000;
const pollMs = 250;

export interface Fleet extends Site {
  readonly instances: Instances;
}

interface Usage {
  readonly nodeCpuMs: number;
  readonly instanceCpuMs: number;
  readonly instanceBytes: number;
  readonly connections: number;
}

/** From the start of `skerry apply` until it has exited and the instances have sent their last request. `ms` ends with the command. */
export interface Cost extends Usage {
  readonly count: number;
  readonly ms: number;
  readonly controllerCpuMs: number;
  readonly controllerBytes: number;
}

/** The reason why a fleet of this size cannot run here, or null. */
export function whyNoFleet(count: number): string | null {
  // A client that is looking for another node can have a socket to each of them.
  const [needed, limit] = [3 * count + 1_000, openFilesMax()];
  return limit < needed ? `${count} instances need ${needed} open files, and the limit is ${limit}` : null;
}

/** Runs `use` with a region that stores a first release, and a fleet that is still empty. */
export function withFleet<T>(
  { checkout, nodes }: { readonly checkout: string; readonly nodes: number },
  use: (fleet: Fleet) => Promise<T>,
): Promise<T> {
  return withRegion({ nodes, bin: binIn(checkout), settings: { bootstrapToken } }, async (region) => {
    const site = { region, checkout };
    await applyRelease(site, 'initial');
    const instances = await Instances.of(site);
    try {
      return await use({ ...site, instances });
    } finally {
      await instances.close();
    }
  });
}

export async function rollOut(fleet: Fleet, release: string): Promise<Cost> {
  const { instances } = fleet;
  const { count } = instances;
  const before = await usageOf(fleet);
  const { value: applied, ms } = await timed(() => applyRelease(fleet, release, stageFlags));
  if (applied.rollout?.state !== 'promoted' || applied.rollout.selected !== count)
    throw new Error(`the rollout to ${count} instances ended as ${JSON.stringify(applied.rollout)}`);
  const after = await usageWhenIdle(fleet);
  const cost: Cost = {
    count,
    ms,
    nodeCpuMs: after.nodeCpuMs - before.nodeCpuMs,
    instanceCpuMs: after.instanceCpuMs - before.instanceCpuMs,
    controllerCpuMs: applied.cpuMs,
    instanceBytes: after.instanceBytes - before.instanceBytes,
    controllerBytes: applied.bytes,
    connections: after.connections - before.connections,
  };
  if (!(cost.instanceBytes > 0 && cost.controllerBytes > 0))
    throw new Error(`some traffic was not counted: ${JSON.stringify(cost)}`);
  await instances.checkChanges(release);
  return cost;
}

/** The usage at the start of the first quiet period. The wait and the listing of the reports would dilute a comparison, so they are not counted. */
async function usageWhenIdle(fleet: Fleet): Promise<Usage> {
  const check = async (): Promise<Usage | null> => {
    const [activity, usage] = [await activityOf(fleet.region), await usageOf(fleet)];
    for (const dueMs = performance.now() + quietMs; performance.now() < dueMs;) {
      await pause(pollMs);
      if (activity !== (await activityOf(fleet.region))) return null;
    }
    return (await fleet.instances.isSettled()) ? usage : null;
  };
  return until('the fleet to be idle on the promoted version', check, hungMs);
}

async function usageOf({ region, instances }: Fleet): Promise<Usage> {
  const { bytes, connections, cpuMs } = await instances.usage();
  const nodeCpuMs = region.nodes.reduce((sum, { pid }) => sum + processorMs(pid), 0);
  return { nodeCpuMs, instanceCpuMs: cpuMs, instanceBytes: bytes, connections };
}
