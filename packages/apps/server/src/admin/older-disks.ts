import type { Warning } from '@skerry/node';
import { olderDisksShownMs, type OlderDisksStatus } from '@skerry/replica';

/** Describes a start of the region from older or empty disks, for the log, `skerry status` and the console. */
export function olderDisksWarnings(region: string, status: OlderDisksStatus, nowMs: number): Warning[] {
  const { awaitedByCopy, recoveringFrom, setBackAtMs } = status;
  const id = `older disks ${region}`;
  const title = `Region ${region} started from older disks`;
  const wait = (regions: readonly string[]): string =>
    `Restore the link to ${regions.join(', ')}, and wait. If a region is lost for good, run skerry region evict.`;
  if (recoveringFrom.length > 0) {
    const what = `${title}, and is recovering its later writes from ${recoveringFrom.join(', ')}. It takes nothing from bounded counters meanwhile.`;
    return [{ id, title, what, todo: wait(recoveringFrom) }];
  }
  if (awaitedByCopy.length > 0) {
    const what = `Region ${region} started from a copied data directory. It takes nothing from bounded counters until ${awaitedByCopy.join(', ')} can confirm that the copy is current.`;
    return [{ id, title: `Region ${region} started from a copy`, what, todo: wait(awaitedByCopy) }];
  }
  if (status.hasForfeitedShares) {
    const what = `Region ${region} started empty. It has lost its shares of bounded counters, because it cannot know how much of them it had sold.`;
    const todo =
      'Add the unsold amounts again: see docs/data-types.md#bounded-counters. This notice ends after an hour.';
    return [{ id, title: `Region ${region} has lost its shares`, what, todo }];
  }
  if (setBackAtMs === null || Math.abs(nowMs - setBackAtMs) > olderDisksShownMs) return [];
  const what = `${title}, and has recovered the later writes that had reached other regions.`;
  const todo = 'Any others are lost: see docs/lost-disks.md#start-from-older-disks. This notice ends after an hour.';
  return [{ id, title, what, todo }];
}
