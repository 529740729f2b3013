import { connect } from '@skerry/client';
import { earlierVerdicts, plan, rolloutChanges, rolloutStatus } from '@skerry/delivery';
import { recordKey } from '@skerry/delivery-records';
import { expect, onTestFinished, test } from 'vitest';
import { endpointOf, startRegion } from '../../support/harness/in-process.ts';
import { putRecords } from '../../support/reports.ts';
import { readJson } from './folders.ts';

/*
 * The fixture has the records of the first test in `rollout-records.release.test.ts`. One rollout is archived. In the open one, `stopping`
 * has stopped and is replaced by `successor`, `moving` has failed over from region-2, and `staying` runs 0.4.
 */
test('the rollout records of version 0.5 keep their meaning', async () => {
  const region = await startRegion(['a'], { region: 'region-1' });
  const db = await connect({ endpoints: [endpointOf(region, 'a')] });
  onTestFinished(() => db.close());
  const records = readJson<Record<'rollout' | 'report', Record<string, string>>>('format-9-rollouts', 'records.json');
  await db.set('shop/default/app', '2');
  const writes = (['rollout', 'report'] as const).flatMap((kind) =>
    Object.entries(records[kind]).map(([name, value]) => ({ set: recordKey(kind, 'shop/', name), value })),
  );
  await putRecords(db, writes);

  const { open, summaries, regions } = await rolloutStatus(db, 'shop/');
  expect(summaries).toMatchObject([
    { state: 'running', stage: 2 },
    { state: 'promoted', reason: 'passed', hasChanges: true },
  ]);
  expect(open).toMatchObject({ unattended: false, tally: { selected: 3, healthy: 3, gone: 0, stopped: 1 } });
  const instances = regions.flatMap(({ groups }) =>
    groups.flatMap(({ via, instances }) => instances.map(({ name, hasCheck }) => ({ name, via, hasCheck }))),
  );
  expect(instances).toEqual([
    { name: 'staying', via: null, hasCheck: false },
    { name: 'successor', via: null, hasCheck: true },
    { name: 'moving', via: 'region-1', hasCheck: true },
  ]);
  const changes = await rolloutChanges(db, 'shop/', { id: summaries[1]?.id ?? '' });
  expect(
    changes?.map(({ key, from, to }) => [key, ...[from, to].map((bytes) => Buffer.from(bytes ?? []).toString())]),
  ).toEqual([['shop/default/app', '1', '2']]);
});

/* The manifest had `minInstances: 1`. One commit pruned `gone`, and an operator aborted the rollout that changed `app` from 1 to 2. */
test('the verdicts, pruned names and expected instances of version 0.6 keep their meaning', async () => {
  const region = await startRegion(['a'], { region: 'region-1' });
  const db = await connect({ endpoints: [endpointOf(region, 'a')] });
  onTestFinished(() => db.close());
  const kinds = ['apply', 'rollout', 'report'] as const;
  const records = readJson<Record<(typeof kinds)[number], Record<string, string>>>('format-9-verdicts', 'records.json');
  const writes = kinds.flatMap((kind) =>
    Object.entries(records[kind]).map(([name, value]) => ({ set: recordKey(kind, 'shop/', name), value })),
  );
  await db.txn({ then: [...writes, { set: 'shop/app', value: '1' }] });
  const planNow = () => plan(db, new Map([['app', Buffer.from('2')]]), { prefix: 'shop/' });

  const planned = await planNow();
  expect(planned.record).toMatchObject({ manifest: 'skerry.yaml', minInstances: 1 });
  expect(await earlierVerdicts(db, planned, { commit: undefined })).toMatchObject([
    { code: 'operator', reason: 'complaints', blocks: true },
  ]);
  await db.set('shop/gone', '1');
  expect((await planNow()).entries).toMatchObject([{ action: 'update' }, { key: 'shop/gone', action: 'drift' }]);
  await db.delete(recordKey('apply', 'shop/'));
  expect((await rolloutStatus(db, 'shop/')).headcount).toEqual({ registered: 0, expected: 1 });
});
