import type { Client } from '@skerry/client';
import { startCli, type TestCli } from './test-cli.ts';

/** Within this time, a leader without a quorum steps down, and a stopped region counts as down. */
export const detectionMs = 4_000;

export type Write = (db: Client) => Promise<unknown>;

/** Stops nodes or regions, and waits until the others have noticed. */
export async function takeDown({ cluster }: TestCli, ...nodesOrRegions: readonly string[]): Promise<void> {
  for (const name of nodesOrRegions) cluster.stop(name);
  await cluster.advance(detectionMs);
}

/** Makes the region's disks full, so that it stays up and takes no writes from other regions. */
export async function fillDisks({ cluster }: TestCli, region: string): Promise<void> {
  const machines = cluster.regions.flatMap((each) => [...each.machines.values()]);
  for (const { disk } of machines.filter((machine) => machine.region === region))
    disk.setCapacity({ bytes: 2 ** 20, reserveBytes: 2 ** 21 });
  await cluster.advance(1_000);
}

/** Starts a region of two nodes, and stops `region-1-2`. */
export async function startWithoutQuorum(): Promise<TestCli> {
  const cli = await startCli({ nodes: [2] });
  await takeDown(cli, 'region-1-2');
  return cli;
}

/** Writes in `region-1`, and `laterMs` later in `region-2`, while the two are partitioned. Then it lets them merge. */
export async function writeConcurrently(
  { cluster, db }: TestCli,
  [first, second]: readonly [Write, Write],
  laterMs = 1,
): Promise<void> {
  const other = await cluster.connect('region-2');
  await cluster.converged();
  cluster.cut('region-1');
  // The new timestamps must not depend on the logical counters of earlier writes.
  cluster.moveClock(1);
  await first(db);
  cluster.moveClock(laterMs);
  await second(other);
  cluster.heal();
  await cluster.converged();
  await other.close();
}

/** Drops all traffic of later commands once they have connected. */
export function disconnectCommands(cli: TestCli): void {
  cli.script = (db) => {
    cli.cluster.disconnect(db);
    return {};
  };
}
