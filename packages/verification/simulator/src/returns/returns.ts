import { randomPick } from '@skerry/base';
import type { Counts } from '../clients/caller.ts';
import type { Journal } from '../clients/journal.ts';
import { regionRandom, type System } from '../system.ts';
import { Backup, hasBegun } from './backup.ts';
import { Operators } from './operators.ts';

/** How long clients keep running in a restored region after it admits them again. */
const afterOpeningMs = 1_500;
const closedMsMax = 60_000;

/** Schedules the operator actions, the backup and the restore in `plan.returns`. */
export function startReturns(system: System, { journal, counts }: { journal: Journal; counts: Counts }): void {
  const { plan, links, queue, worlds } = system;
  if (plan.returns === undefined || links === null) return;
  const random = regionRandom(plan.seed, 21);
  const operators = new Operators(system, { plan: plan.returns, links, counts, random });
  const { restore } = plan.returns;
  const world = restore === null ? undefined : worlds[restore.region];
  if (restore === null || world === undefined || restore.atMs >= plan.safetyMs) return;
  const backUp = (): void => {
    if (queue.nowMs > restore.atMs) return;
    if (!hasBegun(world)) return queue.after(100, backUp);
    const survivor = restore.isSurvivor === true ? randomPick(random, [...world.machines.values()]) : null;
    const backup = new Backup(system, { world, journal, counts, random, survivor });
    queue.at(restore.atMs, () => {
      backup.restore();
      operators.introduceAgain(world);
    });
  };
  queue.at(restore.backupAtMs, backUp);
}

/**
 * Call this after the faults have ended, so that a region that was restored late, or is still closed, also receives
 * calls.
 */
export async function runUntilOpen(system: System): Promise<void> {
  const { queue, worlds } = system;
  if (worlds.every(({ firstLife }) => firstLife === null)) return;
  const isClosed = (): boolean => worlds.some((world) => world.isClosed);
  const endMs = queue.nowMs + closedMsMax;
  while (isClosed() && queue.nowMs < endMs) await system.run(queue.nowMs + 100);
  await system.run(queue.nowMs + afterOpeningMs);
}
