// The fixtures `*-documents`: a node with a compacted document, whose chunk has an index of its changes.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as crdt from '../../../packages/store/crdt/src/index.ts';
import { importOf, thisVersion } from '../../support/harness/builds.ts';
import { withRegion } from '../../support/harness/region.ts';
import { fixturePath, pack, runCli } from './folders.ts';
import { mapsRegion } from './maps.ts';
import { binOfVersion, librariesOf, type Version } from './service.ts';

export async function recordDocuments(fixture: string, version: Version): Promise<void> {
  const directory = fixturePath(fixture);
  mkdirSync(directory);
  const [bin, { connect }] = [await binOfVersion(version), await librariesOf(version)];
  await withRegion({ ...mapsRegion, bin, connect }, async (region) => {
    await runCli(bin, region, ['upgrade', 'finalize']);
    const db = await region.client();
    const { loadDocumentEngine } =
      version === thisVersion ? crdt : ((await importOf(version, 'crdt', 'index')) as typeof crdt);
    const engine = await loadDocumentEngine();
    const changes: Record<string, unknown> = {};
    // Each document gets a change that is not written: one before the delete, and one after the recreation.
    for (const name of ['deleted', 'current']) {
      await db.delete('note');
      await db.document('note').save({ name });
      const view = (await db.list('note')).entries[0]?.view;
      const { change } = engine.change(
        view?.type === 'document' ? view.chunks : [],
        'ab',
        (draft) => (draft['late'] = 1),
      );
      changes[name] = { change: Buffer.from(change?.bytes ?? []).toString('base64'), operations: 1 };
    }
    await db.document('note').save({ name: 'current', n: 1 });
    await db.document('note').compact();
    writeFileSync(join(directory, 'changes.json'), `${JSON.stringify(changes, null, 2)}\n`);
    await region.stop();
    pack(region, fixture);
  });
}
