import { describe, test } from 'vitest';
import { brokerFaults } from '../../scenarios/faults/broker-faults.ts';
import { datacenterOutage } from '../../scenarios/faults/datacenter-outage/scenario.ts';
import { lostRegion } from '../../scenarios/faults/lost-region.ts';
import { regionStop } from '../../scenarios/faults/region-stop.ts';
import { stayHome } from '../../scenarios/faults/stay-home.ts';
import { runCheck, runShort, runVariant } from './run-check.ts';

describe('several regions', () => {
  test('that are linked over NATS batch concurrent majority calls, count unconfirmed writes and survive the outage of a region', (context) =>
    runShort(context, datacenterOutage, { trials: 1, link: 'nats' }));
  test('keep their guarantees when the broker fails', (context) => runCheck(context, brokerFaults, 2));
  test('keep their guarantees when a region is lost or restored', (context) => runCheck(context, lostRegion, 2));
  test('continue when a region stops', (context) => runCheck(context, regionStop, 1));
  test('keep clients in their home region while it is available', (context) =>
    runVariant(context, stayHome, { only: 'the leader is killed' }));
});
