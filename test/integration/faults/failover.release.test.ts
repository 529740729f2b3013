import { describe, test } from 'vitest';
import { failoverHungDisk } from '../../faults/failover-hung-disk.ts';
import { failoverPause } from '../../faults/failover-pause.ts';
import { handOver } from '../../faults/hand-over.ts';
import { runCheck } from './run-check.ts';

describe('a region that loses its leader', () => {
  test('stays available while the leader is paused, and the resumed leader serves no stale read', (context) =>
    runCheck(context, failoverPause, 2));
  test('replaces the leader when its disk hangs', (context) => runCheck(context, failoverHungDisk, 1));
  test('transfers leadership without a failed call', (context) => runCheck(context, handOver, 2));
});
