import { describe, expect, test } from 'vitest';
import { failoverHungDisk } from '../../scenarios/faults/failover-hung-disk.ts';
import { failoverPause } from '../../scenarios/faults/failover-pause.ts';
import { handOver } from '../../scenarios/faults/hand-over.ts';
import { rollingRestart } from '../../scenarios/faults/rolling-restart.ts';
import { runCheck } from './run-check.ts';

describe('a region that loses its leader', () => {
  test('stays available while the leader is paused, and the resumed leader serves no stale read', (context) =>
    runCheck(context, failoverPause, 2));
  test('replaces the leader when its disk hangs', (context) => runCheck(context, failoverHungDisk, 1));
  test('transfers leadership without a failed call', (context) => runCheck(context, handOver, 2));
  test('restarts node by node under load from 50 clients without a failed call', async () => {
    // The short variant has 6 clients. The two trials restart the leader last and first.
    const { violations } = await rollingRestart.run({ trials: 2, say: () => {} });
    expect(violations).toEqual([]);
  });
});
