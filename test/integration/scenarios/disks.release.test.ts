import { describe, test } from 'vitest';
import { allDisksSlow } from '../../scenarios/faults/all-disks-slow.ts';
import { corrupt } from '../../scenarios/faults/corrupt.ts';
import { damagedData } from '../../scenarios/faults/damaged-data.ts';
import { failingDisks } from '../../scenarios/faults/failing-disks.ts';
import { fullDisk } from '../../scenarios/faults/full-disk.ts';
import { lostFolders } from '../../scenarios/faults/lost-folders.ts';
import { powerCutSome } from '../../scenarios/faults/power-cut-some.ts';
import { slowDisks } from '../../scenarios/faults/slow-disks.ts';
import { runCheck, runVariant } from './run-check.ts';

describe('a region with faulty disks', () => {
  test('refuses writes while the disks are full, keeps serving reads, and resumes', (context) =>
    runCheck(context, fullDisk, 2));
  test('refuses to start a node with a flipped bit, and rebuilds it by one command', (context) =>
    runCheck(context, corrupt, 1));
  test('does not let a node that lost its data vote or respond, until the operator restores it', (context) =>
    runCheck(context, lostFolders, 2));
  test('keeps its guarantees when some nodes lose power', (context) => runCheck(context, powerCutSome, 2));
  test('keeps its guarantees when a disk returns errors', (context) => runCheck(context, failingDisks, 2));
  test('keeps its guarantees when disks are slow', (context) =>
    runVariant(context, slowDisks, { only: '500 ms at the leader' }));
  test('completes writes and elections when every sync takes a second', (context) =>
    runCheck(context, allDisksSlow, 3));
  test('keeps its guarantees when data files are damaged', (context) => runCheck(context, damagedData, 2));
});
