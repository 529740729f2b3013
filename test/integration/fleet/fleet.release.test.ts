import { expect, test } from 'vitest';
import { fleet } from '../../scenarios/scale/fleet/scenario.ts';
import { tooSlow } from '../../scenarios/lib/scenario.ts';
import { rolloutBesideReleased } from '../../scenarios/scale/rollout-beside-released.ts';
import { rolloutFleet } from '../../scenarios/scale/rollout-fleet/scenario.ts';
import { runShort } from '../scenarios/run-check.ts';

// No other test runs beside this file, so it also checks latencies and elections.
test.for(['native', 'etcd', 'consul'])('a region serves a fleet of %s clients', async (only, context) => {
  expect(tooSlow(await runShort(context, fleet, { trials: fleet.trials, only }))).toEqual([]);
});

test('the cost of a rollout grows at most linearly with the number of instances, and idle instances only renew their leases', async (context) => {
  await runShort(context, rolloutFleet, { trials: rolloutFleet.trials });
});

test('a rollout takes at most 1.5 times the traffic and CPU time of the previous release', async (context) => {
  await runShort(context, rolloutBesideReleased, { trials: rolloutBesideReleased.trials });
});
