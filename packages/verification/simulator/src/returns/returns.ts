import { randomPick } from '@skerry/base';
import type { Run } from '../framework/option.ts';
import { Backup, hasBegun } from './backup.ts';
import { Operators } from './operators.ts';

/** Schedules the operator actions, the backup and the restore in `plan.returns`. */
export function startReturns({ system, journal, counts, random }: Run): void {
  const { plan, links, queue, worlds } = system;
  if (plan.returns === undefined || links === null) return;
  const operators = new Operators(system, { plan: plan.returns, links, counts, random });
  const { restore } = plan.returns;
  const world = restore === null ? undefined : worlds[restore.region];
  if (restore === null || world === undefined || restore.atMs >= plan.safetyMs) return;
  const backUp = (): void => {
    if (queue.nowMs > restore.atMs) return;
    if (!hasBegun(world)) return queue.after(100, backUp);
    const survivor = restore.isSurvivor === true ? randomPick(random, [...world.machines.values()]) : null;
    const backup = new Backup(system, { world, journal, random, survivor });
    queue.at(restore.atMs, () => {
      backup.restore();
      operators.introduceAgain(world);
    });
  };
  queue.at(restore.backupAtMs, backUp);
}
