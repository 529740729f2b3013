import { connect } from '@skerry/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { Line } from '../../support/line.ts';

test('a large value crosses a narrow link once, and its region stays up meanwhile (I29)', async () => {
  const east = await TestRegion.plan(['e1'], { region: 'east', partitions: 1 });
  const west = await TestRegion.plan(['w1'], { region: 'west', partitions: 1 });
  const urlOf = ({ nodes }: TestRegion, port: 0 | 1): string => `ws://127.0.0.1:${nodes[0]?.ports[port]}`;
  const quality = { mbitPerSecond: 1, roundTripMs: 40 };
  const [toEast, toWest] = [await Line.to(urlOf(east, 1), quality), await Line.to(urlOf(west, 1), quality)];
  onTestFinished(async () => void (await Promise.all([east.stop(), west.stop(), toEast.close(), toWest.close()])));
  await Promise.all([
    east.found({ e1: { regions: [{ region: 'west', urls: [toWest.url] }] } }),
    west.found({ w1: { regions: [{ region: 'east', urls: [toEast.url] }] } }),
  ]);
  await vi.waitUntil(async () => (await west.readiness('w1', 'synced')).status === 200, 30_000);
  const writer = await connect({ endpoints: [urlOf(east, 0)], discover: false });
  const reader = await connect({ endpoints: [urlOf(west, 0)], discover: false });
  onTestFinished(async () => void (await Promise.all([writer.close(), reader.close()])));
  await writer.set('small', 'v', { regions: 'all' });

  const value = 'x'.repeat(500_000);
  await writer.set('large', value);
  const states = new Set<string | undefined>();
  await vi.waitUntil(
    async () => {
      states.add((await reader.regions()).find(({ region }) => region === 'east')?.state);
      return (await reader.get('large')).value === value;
    },
    { timeout: 30_000, interval: 100 },
  );
  expect([...states]).toEqual(['up']);
  const wireBytes = toWest.passed.there + toEast.passed.back;
  expect(wireBytes).toBeGreaterThan(value.length);
  expect(wireBytes).toBeLessThan(1.1 * value.length);
});
