import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openStorage } from './open-storage.ts';
import { retireFolder } from './retire-folder.ts';
import { RecordedEvents, temporaryFolder } from './testing/folders.ts';

const modeOf = (path: string): string => (statSync(path).mode & 0o777).toString(8);

/** Opens and closes a storage. Returns the warnings, and the modes of the directory and its files while it was open. */
async function modesWhileOpen(folder: string): Promise<{ modes: Record<string, string>; warnings: string[] }> {
  const warnings: string[] = [];
  const storage = await openStorage({
    folder,
    events: new RecordedEvents(),
    onOpenToOthers: (warning) => warnings.push(warning),
  });
  const modes = Object.fromEntries(readdirSync(folder).map((name) => [name, modeOf(join(folder, name))]));
  await storage.close();
  return { modes: { '.': modeOf(folder), ...modes }, warnings };
}

const closed = {
  '.': '700',
  LOCK: '600',
  SKERRY: '600',
  'data.mdb': '600',
  'data.mdb-lock': '600',
  'journal-1': '600',
};

describe('the permissions of a data directory', () => {
  it('give only the owner access to the directory and its files', async () => {
    const folder = join(temporaryFolder(), 'node');
    expect(await modesWhileOpen(folder)).toEqual({ modes: closed, warnings: [] });
  });

  it('are restricted if an earlier version left them open to other users', async () => {
    const folder = join(temporaryFolder(), 'node');
    await modesWhileOpen(folder);
    chmodSync(folder, 0o755);
    for (const name of readdirSync(folder)) chmodSync(join(folder, name), 0o664);
    expect(await modesWhileOpen(folder)).toEqual({ modes: closed, warnings: [] });
  });

  it("stay open, with a warning, if it contains foreign files, while Skerry's own files are restricted", async () => {
    const folder = temporaryFolder();
    chmodSync(folder, 0o755);
    writeFileSync(join(folder, 'notes.txt'), 'mine', { mode: 0o644 });
    const { modes, warnings } = await modesWhileOpen(folder);
    expect(modes).toEqual({ ...closed, '.': '755', 'notes.txt': '644' });
    expect(warnings).toEqual([expect.stringContaining(`can list ${folder}`)]);
  });

  it('are restricted both on the directory that retireFolder moves aside and on its replacement', async () => {
    const folder = join(temporaryFolder(), 'node');
    mkdirSync(folder);
    await modesWhileOpen(folder);
    chmodSync(folder, 0o755);
    const aside = retireFolder(folder);
    expect([modeOf(aside), modeOf(folder)]).toEqual(['700', '700']);
  });
});
