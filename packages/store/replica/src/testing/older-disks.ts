import type { Operation } from '@skerry/api';
import { header } from './evictions.ts';
import { untilFinalized } from './upgrades.ts';
import { RegionsWorld, type RegionsOptions } from './regions-world.ts';

/* Helpers for tests in which r1 starts from older disks without a flag. */

export function finalizedRegions(options: RegionsOptions): RegionsWorld {
  const world = new RegionsWorld({ timing: { tombstoneKeepMs: 100 }, ...options });
  world.awaitLeaders();
  untilFinalized(world);
  world.run(400);
  return world;
}

/** Runs until the regions agree, and their disks have that state. */
export function settle(world: RegionsWorld): void {
  world.until(() => world.nowMs % 50 === 0 && world.isConverged(), 60_000, 'convergence');
  world.run(1_000);
}

/** Copies the disks of r1. The result restarts r1 from them, as a snapshot of its machines or as copied directories. */
export function snapshotOf(world: RegionsWorld): (kind?: 'snapshot' | 'copy') => void {
  const r1 = world.world('r1');
  const disks = r1.names.map((name) => [name, r1.backup(name)] as const);
  return (kind = 'snapshot') => {
    world.stopRegion('r1');
    for (const [name, records] of disks) r1.restore(name, records);
    for (const name of r1.names) r1.start(name, kind === 'copy' ? { directoryId: 'copy' } : {});
  };
}

/** Makes each call, and fails unless it has taken effect. */
export function write(world: RegionsWorld, region: string, ...operations: readonly Operation[]): void {
  for (const operation of operations) {
    const answer = world.ask(region, operation, { timeoutMs: null, client: `writer at ${world.nowMs}` });
    if (answer.kind === 'error' || ('valid' in answer && !answer.valid))
      throw new Error(`${JSON.stringify(operation)} has failed: ${JSON.stringify(answer)}`);
  }
}

/** The number of writer IDs of which the region's first partition keeps a record. */
export function writersOf(world: RegionsWorld, region: string): number {
  return header(world, region).context.replicas().length;
}
