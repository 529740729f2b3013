import { recordsUnder, reportLeaseMsMax, rolloutKeys } from '@skerry/delivery-records';
import { expect, onTestFinished, test, vi } from 'vitest';
import { OpenRequests } from '../../../../../node/src/requests/requests.ts';
import { HttpRegion } from '../../../testing/http-region.ts';
import { bootstrapToken, setOf, type TokenClient } from '../../../testing/secure-region.ts';
import { ReportSweep } from '../../../../../node/src/delivery/purge/report-sweep.ts';

const keys = rolloutKeys('blog/');

async function reportKeys(client: TokenClient): Promise<string[]> {
  const prefix = recordsUnder('report', '');
  const page = await client.ask({ kind: 'list', prefix, after: '', limit: 10, keysOnly: true, consistent: true });
  return page.kind === 'list' ? page.entries.map(({ key }) => key) : [page.kind];
}

test('a node deletes the stored reports of instances that would not expire, and keeps the live reports of every region', async () => {
  const opened = vi.spyOn(OpenRequests.prototype, 'open');
  const started = vi.spyOn(ReportSweep.prototype, 'start');
  onTestFinished(() => void vi.restoreAllMocks());
  const north = await HttpRegion.start(['a'], { partitions: 1, region: 'north', regions: 'south' });
  onTestFinished(() => north.stop());
  const requests = opened.mock.contexts[0] as OpenRequests;
  const regions = `north=${north.secure.server.peerUrl}`;
  const south = await HttpRegion.start(['b'], { partitions: 1, region: 'south', regions });
  onTestFinished(() => south.stop());
  await Promise.all([north.untilFinalized(), south.untilFinalized()]);
  const [near, far] = [await north.secure.connect(bootstrapToken), await south.secure.connect(bootstrapToken)];

  await near.ask(setOf(keys.seen, '{}'));
  await near.ask({ kind: 'leaseGrant', lease: 'near', key: keys.report('near'), ttlMs: reportLeaseMsMax });
  await near.ask(setOf(keys.report('near'), '{}', 'near'));
  await far.ask({ kind: 'leaseGrant', lease: 'far', key: keys.report('far'), ttlMs: reportLeaseMsMax });
  await far.ask(setOf(keys.report('far'), '{}', 'far'));
  const live = [keys.report('far'), keys.report('near'), keys.seen];
  for (const client of [near, far]) await expect.poll(() => reportKeys(client), { timeout: 30_000 }).toEqual(live);

  await far.ask({ kind: 'leaseGrant', lease: 'long', key: 'blog/a', ttlMs: reportLeaseMsMax + 1 });
  expect(await far.ask(setOf(keys.report('long'), '{}', 'long'))).toMatchObject({ outcome: 'applied' });
  // The node's own requests are not checked, so this stores what a node of 0.5 accepts.
  const id = { client: near.client, sequence: ++near.last, answeredBelow: 1, retry: false };
  const stored = requests.ask({ operation: setOf(keys.report('unleased'), '{}'), id, timeoutMs: null }, null);
  expect(await stored.answer).toMatchObject({ outcome: 'applied' });
  for (const sweep of started.mock.contexts as ReportSweep[]) await sweep.sweep();
  expect(await reportKeys(near)).not.toContain(keys.report('unleased'));
  for (const client of [near, far]) await expect.poll(() => reportKeys(client), { timeout: 30_000 }).toEqual(live);
});
