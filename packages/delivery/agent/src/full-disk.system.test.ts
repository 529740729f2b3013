import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../test/support/directories.mjs';
import { A, AgentHost, B, C, candidate, hostOf, layouts, versionOf } from './testing/agent-host.ts';
import { allocating, diskError, observedDisk } from './testing/faulty-disk.ts';
import { unlessDiskFull } from './disk.ts';

/** Mounts a small ext4 file system until the end of the test. Returns null if this user may not. */
function mountExt4(): string | null {
  const home = createTestDirectory('agent');
  onTestFinished(() => removeTestDirectory(home));
  const [image, root] = [join(home, 'image'), join(home, 'mount')];
  mkdirSync(root);
  writeFileSync(image, '');
  truncateSync(image, 4 * 1_024 * 1_024);
  if (spawnSync('mkfs.ext4', ['-q', '-F', '-m0', '-N128', image]).status !== 0) return null;
  if (spawnSync('mount', ['-o', 'loop', image, root]).status !== 0) return null;
  onTestFinished(() => void execFileSync('umount', [root]));
  return root;
}

/** Takes every free block and inode. */
function fill(root: string): void {
  const ballast = join(root, 'lost+found', `${performance.now()}`);
  for (const bytes of [65_536, 1_024]) {
    while (unlessDiskFull(() => appendFileSync(ballast, new Uint8Array(bytes), { flush: true })));
  }
  for (let index = 0; unlessDiskFull(() => writeFileSync(`${ballast}-${index}`, '')); index++);
}

describe.each(layouts)('with the layout %s', (layout) => {
  /** While `isFull` is set, nothing can be created, and no time can be set, as on a copy-on-write file system. */
  async function hostOnCandidate(): Promise<{ host: AgentHost; space: { isFull: boolean } }> {
    const space = { isFull: false };
    const disk = observedDisk((operation) => {
      if (space.isFull && (allocating.has(operation) || operation === 'setMtime')) throw diskError('ENOSPC');
    });
    const host = hostOf(layout, { disk });
    await host.start();
    await host.install(A);
    await host.install(C, candidate);
    return { host, space };
  }

  test('reverting a candidate needs no disk space even if the saved key versions changed, and gives the files a later mtime', async () => {
    const { host, space } = await hostOnCandidate();
    const { mtimeMs } = host.stat('main');
    space.isFull = true;
    await host.installer.activate(versionOf(A, { memory: 'newer' }));
    expect([host.loaded, await host.installer.verify()]).toEqual([[A, C, A], null]);
    expect(host.stat('main').mtimeMs).toBeGreaterThan(mtimeMs);
  });

  test('reverting to a hotfix that arrived during the rollout needs no disk space', async () => {
    const { host, space } = await hostOnCandidate();
    await host.installer.keep(versionOf(B));
    space.isFull = true;
    await host.installer.activate(versionOf(B));
    expect(host.loaded).toEqual([A, C, B]);
  });

  test('if a hotfix cannot be written to a full disk, the application returns to the last good version, and a retry installs the hotfix', async () => {
    const { host, space } = await hostOnCandidate();
    space.isFull = true;
    await expect(host.installer.keep(versionOf(B))).rejects.toThrow('ENOSPC');
    await expect(host.installer.activate(versionOf(B))).rejects.toThrow('ENOSPC');
    space.isFull = false;
    await host.installer.activate(versionOf(B));
    expect(host.loaded).toEqual([A, C, A, B]);
  });

  test.for(['return', 'restart'])(
    'the agent switches from a candidate to the stored version on a full ext4 disk (on a %s)',
    async (way, { skip }) => {
      const root = mountExt4() ?? skip('it needs mkfs.ext4 and the right to mount a loop device');
      const host = new AgentHost(root, layout);
      onTestFinished(() => host.stop());
      // The link for this name is too long for an inode, so it needs a block.
      const stored = { ...A, ['long'.repeat(20)]: 'A' };
      await host.start();
      await host.install(stored);
      await host.install(C, candidate);
      if (way === 'restart') host.stop();
      fill(root);
      await (way === 'restart' ? host.start() : host.installer.activate(versionOf(stored, { memory: 'newer' })));
      expect([host.loaded, await host.installer.verify()]).toEqual([[stored, C, stored], null]);
    },
  );
});

test('the volume layout reverts a candidate although the full disk has no room for a new ".." entry in the directory', async () => {
  let isFull = false;
  const disk = observedDisk((operation, [, to]) => {
    const isNewEntry =
      operation === 'rename' && dirname(to as string) === host.dir && /\/\.\.(\d|data_)/.test(to as string);
    if (isFull && (allocating.has(operation) || isNewEntry)) throw diskError('ENOSPC');
  });
  const host = hostOf('volume', { disk });
  await host.start();
  await host.install(A);
  await host.install(C, candidate);
  isFull = true;
  await host.installer.activate(versionOf(A));
  expect(readlinkSync(host.linkPath)).toMatch(/^\.\.skerry\//);
  isFull = false;
  await host.start();
  await host.install(B);
  expect(host.loaded).toEqual([A, C, A, B]);
});
