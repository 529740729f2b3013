import { describe, test } from 'vitest';
import { datacenterOutage } from '../../faults/datacenter-outage/scenario.ts';
import { runShort } from './run-check.ts';

describe('three regions that are 80 ms apart', { timeout: 180_000 }, () => {
  test('share round trips, count unconfirmed writes and survive an outage over NATS', async (context) => {
    await runShort(context, datacenterOutage, { trials: 1, link: 'nats' });
  });
  test('survive an outage over direct links', async (context) => {
    await runShort(context, datacenterOutage, { trials: 1, link: 'direct', only: 'outage' });
  });
});
