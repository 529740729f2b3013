import { describe, test } from 'vitest';
import { besideReleased } from '../../faults/beside-released.ts';
import { migration } from '../../faults/migration.ts';
import { mixedBuilds } from '../../faults/mixed-builds.ts';
import { mixedRegions } from '../../faults/mixed-regions.ts';
import { unsupportedVersion } from '../../faults/unsupported-version.ts';
import { upgradeHandles } from '../../faults/upgrade-handles.ts';
import { runCheck } from '../faults/run-check.ts';

describe('an upgrade', () => {
  test('from the previous release, followed by a downgrade, causes no failed call', (context) =>
    runCheck(context, mixedBuilds, 2));
  test('of two regions, one after the other, causes no failed call', (context) => runCheck(context, mixedRegions, 1));
  test('keeps tickets, receipts and leases valid', (context) => runCheck(context, upgradeHandles, 1));
  test('is required of nodes and regions of 0.1 to 0.3, which are rejected with that reason', (context) =>
    runCheck(context, unsupportedVersion, 1));
  test('of the data format loses nothing when it is interrupted', (context) => runCheck(context, migration, 10));
  test('can be benchmarked against the previous release', (context) => runCheck(context, besideReleased, 1));
});
