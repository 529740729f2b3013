import { expect, test } from 'vitest';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { readJson, unpack } from './folders.ts';
import { mapsRegion } from './maps.ts';
import { startRegion } from './regions.ts';

const fixtures = ['format-9-documents', 'release-0.7-documents', 'release-0.8-documents'];

test.each(fixtures)(
  "the compaction of %s still tells a change of its own history from one of the key's deleted document",
  async (fixture) => {
    const region = await startRegion({ ...mapsRegion, folder: unpack(fixture), launcher: inThisProcess });
    const db = await region.client();
    const changes = readJson<Record<'deleted' | 'current', { change: string; operations: number }>>(
      fixture,
      'changes.json',
    );
    const send = (name: keyof typeof changes): Promise<unknown> => {
      const { change, operations } = changes[name];
      return db['typed'].update(
        'note',
        { type: 'document', action: 'change', bytes: Buffer.from(change, 'base64'), operations },
        {},
      );
    };
    await expect(send('deleted')).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await send('current');
    expect((await db.document('note').get()).value).toEqual({ late: 1, n: 1, name: 'current' });
  },
);
