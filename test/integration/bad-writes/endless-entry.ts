import type { RegionNode } from '../../support/harness/node.ts';
import { until } from '../../support/harness/until.ts';

/** Starts the node again after each death, as a supervisor does, until a replica has halted. Resolves to the number of deaths. */
export async function deathsUntilHalted(node: RegionNode, bin: string): Promise<number> {
  let deaths = 0;
  const isHalted = async (): Promise<boolean> => {
    if (!node.isRunning) {
      deaths++;
      node.start({ bin });
    }
    return (await node.status(200))?.partitions.some(({ role }) => role === 'halted') === true;
  };
  await until(`${node.name} to halt`, isHalted, 120_000);
  return deaths;
}
