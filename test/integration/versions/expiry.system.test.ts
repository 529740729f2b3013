import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { outputIn, skerry } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { deadlineMs, expiryRegion, names } from './expiry.ts';
import { fixturePath, unpack } from './folders.ts';
import { startRegion } from './regions.ts';

const fixtures = ['format-9-expiry', 'release-0.7-expiry', 'release-0.8-expiry'];

test.each(fixtures)('the deadlines of %s are read from a data directory, a backup and an export', async (fixture) => {
  const region = await startRegion({ ...expiryRegion, folder: unpack(fixture), launcher: inThisProcess });
  const db = await region.client();
  const expectLiveValues = async (): Promise<void> => {
    const { entries } = await db.list('');
    expect(entries).toMatchObject(names.map((name) => ({ key: `live/${name}`, expiresAtMs: deadlineMs })));
    expect(entries.map(({ value, view }) => value ?? view)).toMatchObject([
      { total: 3n },
      { type: 'document' },
      { enabled: true },
      { values: ['v'] },
      'v',
      { elements: ['v'] },
    ]);
    expect((await db.document('live/document').get()).value).toEqual({ n: 1 });
  };
  await expectLiveValues();
  expect((await db.list('hidden/', { withExpired: true })).entries).toMatchObject(
    names.map((name) => ({ key: `hidden/${name}`, expired: true })),
  );

  for (const [command, file, summary] of [
    ['backup restore --mode merge --expiring-keys restore', 'backup.jsonl', 'restored 6 keys; 6 skipped (expired)'],
    ['kv import', 'export.jsonl', 'imported 6 keys'],
  ] as const) {
    await db.deletePrefix('live/');
    expect(await outputIn(region, [...command.split(' '), join(fixturePath(fixture), file)])).toContain(summary);
    await expectLiveValues();
  }
  const { err } = await skerry(region.nodes[0]?.clientUrl ?? '', ['kv', 'export', temporaryDirectory()]);
  expect(err).toContain('skipped 6: a file cannot hold a deadline');
});
