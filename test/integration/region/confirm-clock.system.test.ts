import { expect, onTestFinished, test, vi } from 'vitest';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { endpointOf, skerry } from '../../support/harness/in-process.ts';

const yearMs = 365 * 86_400_000;

test('a region that starts offline a year later limits its timestamps, until an operator runs the command that status names', async () => {
  const absent = await TestRegion.plan(['x']);
  onTestFinished(() => absent.stop());
  const regions = [{ region: 'region-2', urls: [`ws://127.0.0.1:${absent.node('x').ports[1]}`] }];
  const region = await TestRegion.start(['a'], { regions });
  onTestFinished(() => region.stop());
  await region.readyUnsynchronized();
  const run = (line: string): ReturnType<typeof skerry> => skerry(endpointOf(region, 'a'), line.split(' '));
  const yearsBehind = async (): Promise<number> => {
    const { version } = JSON.parse((await run('set k v -o json')).out) as { version: string };
    return Math.abs(Math.round((Date.now() - Number.parseInt(version.slice(0, 12), 16)) / yearMs));
  };
  // A cluster whose regions have never met stays at the previous cluster version.
  for (const line of ['region evict region-2 --force --yes', 'region declare-first', 'upgrade finalize'])
    expect(await run(line)).toMatchObject({ code: 0 });
  expect(await yearsBehind()).toBe(0);
  await region.kill('a');

  const trueNow = Date.now;
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => trueNow() + yearMs);
  onTestFinished(() => clock.mockRestore());
  await region.startNode('a', { regions, bootstrap: ['a'] });
  expect(await yearsBehind()).toBe(1);
  expect((await run('status')).err).toContain('run `skerry region confirm-clock` in region-1');
  expect(await run('region confirm-clock')).toMatchObject({ code: 0, err: '' });
  expect(await yearsBehind()).toBe(0);
  expect((await run('status')).err).not.toContain('confirm-clock');
});
