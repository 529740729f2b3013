import { join } from 'node:path';
import { expect, test } from 'vitest';
import { outputIn } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { deadlineMs } from './expiry.ts';
import { fixturePath, unpack } from './folders.ts';
import { mapsRegion } from './maps.ts';
import { startRegion } from './regions.ts';

const fixtures = ['format-9-maps', 'release-0.7-maps', 'release-0.8-maps'];

test.each(fixtures)('the maps of %s are read from a data directory, a backup and an export', async (fixture) => {
  const region = await startRegion({ ...mapsRegion, folder: unpack(fixture), launcher: inThisProcess });
  const db = await region.client();
  const expectMaps = async (): Promise<void> => {
    const { entries } = await db.list('');
    expect(
      entries.map(({ key, view, expiresAtMs }) => [key, view?.type === 'map' && JSON.stringify(view.map), expiresAtMs]),
    ).toEqual([
      ['cart', '{"tea":2}', deadlineMs],
      ['empty', '{}', undefined],
      ['user', '{"__proto__":[1],"name":"Ana","plan":{"tier":"pro"}}', undefined],
    ]);
  };
  await expectMaps();
  for (const [command, file] of [
    ['backup restore --mode merge --expiring-keys restore', 'backup.jsonl'],
    ['kv import', 'export.jsonl'],
  ] as const) {
    await db.deletePrefix('', { all: true });
    await outputIn(region, [...command.split(' '), join(fixturePath(fixture), file)]);
    await expectMaps();
  }
});
