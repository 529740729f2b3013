import { skerryBin } from '../../support/harness/cli.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { untilReady } from '../../support/harness/readiness.ts';
import type { Region } from '../../support/harness/region.ts';
import { dumpsOf, judgeRound } from './judge.ts';
import { Load, type Round } from './load.ts';

/** Connects the clients that must not notice an upgrade. Half of them block, and half have a deadline of one second. */
export function connectLoad(region: Region): Promise<Load> {
  return Load.connect(region, { clients: 6, isHasty: (client) => client % 2 === 1 });
}

/** Restarts a node on the `skerry` command `bin`, as docs/upgrading.md describes for an upgrade and for a downgrade. */
export async function restartOn(bin: string, node: RegionNode): Promise<void> {
  const code = await node.stop();
  if (code !== 0) throw new Error(`${node.name} exited with code ${code}: ${node.log.slice(-300)}`);
  if (bin !== skerryBin && (await node.downgrade()) !== 0)
    throw new Error(`${node.name} cannot be downgraded: ${node.log.slice(-300)}`);
  node.start({ bin });
  await untilReady(node.name, () => node.readiness('rolling'));
}

/** Restarts these nodes on `bin`, one at a time. The load must be running. */
export async function rollTo(bin: string, nodes: readonly RegionNode[], load: Load): Promise<void> {
  for (const node of nodes) {
    await restartOn(bin, node);
    await load.everyone(performance.now());
  }
}

/** Lists every call of the round that failed or timed out, and every write that was lost or applied twice. */
export async function failuresOf(round: Round, region: Region): Promise<string[]> {
  await region.settled();
  return judgeRound(round, await dumpsOf(region, round.prefix));
}
