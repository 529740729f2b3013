import { expect, onTestFinished, test } from 'vitest';
import { TestRegion } from '../testing/region.ts';
import { until } from '../testing/until.ts';

test('frequent scrapes and health probes let an idle region fall quiet, and leave it quiet', async () => {
  const region = await TestRegion.start(['a', 'b', 'c']);
  onTestFinished(() => region.stop());
  for (const { name } of region.nodes) await region.untilReady(name);
  const fetchAll = (path: string): Promise<string[]> =>
    Promise.all(region.running().map(async ({ server }) => (await fetch(server.adminUrl + path)).text()));
  const isQuietAfterPolls = async (): Promise<boolean> => {
    for (const path of ['/livez', '/readyz', '/status']) await fetchAll(path);
    return (await fetchAll('/metrics')).every((text) => /^skerry_partitions_quiet\S* 1$/m.test(text));
  };
  await until('the region stays quiet', async () => (await isQuietAfterPolls()) && isQuietAfterPolls());
  for (const text of await fetchAll('/metrics')) {
    expect(text).toMatch(/^skerry_rollout_metrics_age_seconds\S* \d/m);
    expect(text).toMatch(/^skerry_nodejs_eventloop_lag_max_seconds\S* [\d.]*[1-9]/m);
  }
});
