import { expect, onTestFinished, test } from 'vitest';
import { pause } from '../../../../../test/support/harness/until.ts';
import { TestRegion } from '../testing/region.ts';
import { until } from '../testing/until.ts';

test('scrapes and health probes leave an idle region quiet', async () => {
  const region = await TestRegion.start(['a', 'b', 'c']);
  onTestFinished(() => region.stop());
  for (const { name } of region.nodes) await region.untilReady(name);
  const fetchAll = (path: string): Promise<string[]> =>
    Promise.all(region.running().map(async ({ server }) => (await fetch(server.adminUrl + path)).text()));
  const isQuietAfterPolls = async (): Promise<boolean> => {
    for (const path of ['/livez', '/readyz', '/status']) await fetchAll(path);
    return (await fetchAll('/metrics')).every((text) => /^skerry_partitions_quiet\S* 1$/m.test(text));
  };
  await until('the region stays quiet', async () => {
    // A scrape of a region that is still awake counts as activity, so the region needs time without one.
    await pause(1_500);
    return (await isQuietAfterPolls()) && isQuietAfterPolls();
  });
  for (const text of await fetchAll('/metrics')) {
    expect(text).toMatch(/^skerry_rollout_metrics_age_seconds\S* \d/m);
    expect(text).toMatch(/^skerry_nodejs_eventloop_lag_max_seconds\S* [\d.]*[1-9]/m);
  }
});
