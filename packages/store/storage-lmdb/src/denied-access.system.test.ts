import { chmodSync, chownSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../test/support/directories.mjs';
import { compactFolder } from './compact.ts';
import { openStorage } from './open-storage.ts';
import { retireFolder } from './retire-folder.ts';
import { RecordedEvents } from './testing/folders.ts';

const user = 4_321;
const open = async (folder: string): Promise<void> =>
  (await openStorage({ folder, events: new RecordedEvents() })).close();

/** Runs `work` as another user, and resolves to the message of its error. */
async function refusalOf(work: () => unknown): Promise<string> {
  process.seteuid?.(user);
  try {
    await work();
    return 'no error';
  } catch (error) {
    return (error as Error).message;
  } finally {
    process.seteuid?.(0);
  }
}

// Only root can give a directory to another user.
test.skipIf(process.geteuid?.() !== 0)(
  'a data directory of another owner is refused with its owner and the remedy (skipped without root)',
  async () => {
    // The tests' own temporary directory is closed to other users.
    const parent = createTestDirectory('denied', '/tmp');
    onTestFinished(() => removeTestDirectory(parent));
    const folder = join(parent, 'data');
    const gid = process.getegid?.();
    await open(folder);
    const because = `user ${user} cannot write the data directory ${folder}, because`;
    const chown = `As root, run: chown -R ${user}:${gid} ${folder}`;
    for (const use of [open, compactFolder])
      expect(await refusalOf(() => use(folder))).toContain(`${because} ${parent} belongs to user 0 and has mode 700`);

    chmodSync(parent, 0o755);
    for (const use of [open, compactFolder, retireFolder])
      expect(await refusalOf(() => use(folder))).toBe(`${because} it belongs to user 0 and has mode 700. ${chown}`);
    expect(await refusalOf(() => open(join(parent, 'new/node')))).toContain(
      `install -d -o ${user} -g ${gid} -m 0700 ${parent}/new/node`,
    );

    // Only the directory has changed its owner.
    chownSync(folder, user, user);
    expect(await refusalOf(() => open(folder))).toMatch(
      /\/data\/\S+ belongs to user 0 and has mode 600\. As root, run: chown -R/,
    );
  },
);
