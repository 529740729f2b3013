import { describe, test } from 'vitest';
import { besideReleased } from '../../scenarios/scale/beside-released.ts';
import { finalizedUpgrade } from '../../scenarios/upgrades/finalized-upgrade.ts';
import { mixedBuilds } from '../../scenarios/upgrades/mixed-builds.ts';
import { mixedRegions } from '../../scenarios/upgrades/mixed-regions.ts';
import { upgradeHandles } from '../../scenarios/upgrades/upgrade-handles.ts';
import { runCheck, runShort } from '../scenarios/run-check.ts';

describe('an upgrade', () => {
  test('of a region, followed by a downgrade, causes no failed call, also with a timeout of one second', (context) =>
    runCheck(context, mixedBuilds, 1));
  test('of two regions over direct links, one after the other, causes no failed call', (context) =>
    runCheck(context, mixedRegions, 1));
  test('of two regions over NATS, both at the same time, keeps a rollout open and causes no failed call', async (context) => {
    await runShort(context, finalizedUpgrade, { trials: 1, link: 'nats' });
  });
  test('keeps tickets, receipts and leases valid', (context) => runCheck(context, upgradeHandles, 1));
  test('can be benchmarked against the previous release', (context) => runCheck(context, besideReleased, 1));
});
