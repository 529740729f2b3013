import type { Warning } from '@skerry/node';
import type { OlderDisksStatus } from '@skerry/replica';

/** The recovery takes seconds, so an operator would otherwise never see that it was needed. */
const shownForMs = 3_600_000;

/** Describes a start of the region from older disks, for the log, `skerry status` and the console. */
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
  if (setBackAtMs === null || Math.abs(nowMs - setBackAtMs) > shownForMs) return [];
  const what = `${title}, and has recovered the later writes that had reached other regions.`;
  const todo = 'Any others are lost: see docs/lost-disks.md#start-from-older-disks. This notice ends after an hour.';
  return [{ id, title, what, todo }];
}
