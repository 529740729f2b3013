import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { allRights } from '../../../../../node/src/callers/rights.ts';
import type { PrefixCensus } from './rollout-census.ts';
import { censusAgeMsMax, censusWaitMs, namedPrefixesMax, RolloutMetrics } from './rollout-metrics.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function counts(prefix: string, unhealthy: number): PrefixCensus {
  return { prefix, instances: { healthy: 1, baking: 0, unhealthy, unknown: 0 }, rollout: null };
}

/** Metrics whose censuses end when the test says so. */
function scripted() {
  const censuses: { resolve: (prefixes: PrefixCensus[]) => void; reject: (error: Error) => void }[] = [];
  const metrics = new RolloutMetrics(() => new Promise((resolve, reject) => censuses.push({ resolve, reject })), {});
  return { censuses, scrape: () => metrics.text(allRights) };
}

test('instances and rollouts are counted only when metrics are scraped, and concurrent or frequent scrapes share one count', async () => {
  const { censuses, scrape } = scripted();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(censuses).toHaveLength(0);
  const concurrent = [scrape(), scrape()];
  await vi.advanceTimersByTimeAsync(100);
  censuses[0]?.resolve([counts('shop/', 2)]);
  await vi.advanceTimersByTimeAsync(999);
  for (const text of await Promise.all([...concurrent, scrape()]))
    expect(text).toContain('skerry_instances{prefix="shop/",state="unhealthy"} 2');
  expect([censuses.length, vi.getTimerCount()]).toEqual([1, 0]);
  await vi.advanceTimersByTimeAsync(1);
  void scrape();
  expect(censuses).toHaveLength(2);
});

test('if counting instances is slow, a scrape waits briefly and then gets the previous counts, unless they are too old', async () => {
  const { censuses, scrape } = scripted();
  const first = scrape();
  censuses[0]?.resolve([counts('shop/', 2)]);
  await first;
  const delayed = scrape();
  await vi.advanceTimersByTimeAsync(censusWaitMs);
  for (const text of [await delayed, await scrape()]) {
    expect(text).toContain('skerry_instances{prefix="shop/",state="unhealthy"} 2');
    expect(text).toContain('skerry_rollout_metrics_age_seconds 0.5');
  }
  await vi.advanceTimersByTimeAsync(censusAgeMsMax);
  expect(await scrape()).not.toMatch(/^skerry_(instances|rollouts_open)/m);
  expect(censuses).toHaveLength(2);
});

test('if counting instances fails, the metrics are omitted instead of showing zero or stale counts', async () => {
  const { censuses, scrape } = scripted();
  const first = scrape();
  censuses[0]?.resolve([counts('shop/', 2)]);
  await first;
  const second = scrape();
  censuses[1]?.reject(new Error('no quorum'));
  expect((await second).match(/^skerry_.*/gm)).toEqual(['skerry_rollout_metrics_age_seconds Nan']);
});

test('prefixes beyond the label limit are summed under an empty label, but a prefix with an unhealthy instance keeps its own label', async () => {
  const healthy = Array.from({ length: namedPrefixesMax + 99 }, (_, index) => counts(`a${index}/`, 0));
  const text = await new RolloutMetrics(async () => [...healthy, counts('z/', 1)], {}).text(allRights);
  expect(text.match(/^skerry_instances.*"healthy"/gm)).toHaveLength(namedPrefixesMax + 1);
  expect(text).toContain('skerry_instances{prefix="",state="healthy"} 100');
  expect(text).toContain('skerry_instances{prefix="z/",state="unhealthy"} 1');
});
