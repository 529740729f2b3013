import { once } from 'node:events';
import {
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  unlinkSync,
  watch,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { removeTestDirectory } from '../../../../test/support/directories.mjs';
import { damageNames, damages, editQuietly } from './testing/agent-damage.ts';
import { A, B, C, candidate, hostOf, layouts, versionOf, type AgentHost } from './testing/agent-host.ts';
import { observedDisk } from './testing/faulty-disk.ts';
import { fingerprintOf, statOrNull } from './disk.ts';

const disk = observedDisk(() => {});

/** Returns the path of a file in the version to return to. */
function inReturnVersion({ statePath }: AgentHost, path: string): string {
  const links = readdirSync(join(statePath, 'links'));
  const name = links.find((one) =>
    readdirSync(join(statePath, 'links', one)).some((link) => /^(link|\.\.data)$/.test(link)),
  );
  return join(statePath, 'versions', name ?? '', path);
}

describe.each(layouts)('with the layout %s', (layout) => {
  async function hostWithA(): Promise<AgentHost> {
    const host = hostOf(layout, { disk });
    await host.start();
    await host.install(A, { memory: 'of A' });
    return host;
  }

  test.each(damageNames)('%s is detected and repaired, and the application is reloaded', async (name) => {
    const host = await hostWithA();
    // The check that matters trusts the metadata, which it does only for files that are old enough.
    await expect.poll(() => fingerprintOf(statOrNull(host.statePath)!), { interval: 5 }).not.toBeNull();
    expect(await host.installer.verify()).toBeNull();
    damages[name](host);
    expect(await host.installer.verify()).toContain(host.root);
    await host.installer.activate(versionOf(A));
    expect([await host.installer.verify(), host.content(), host.loaded]).toEqual([null, A, [A, A]]);
    await expect(hostOf(layout, {}, host.root).start()).rejects.toThrow('another agent manages');
    expect([(await host.start()).memory, host.loaded.length]).toEqual(['of A', 2]);
  });

  test('a parent directory that is deleted while a candidate runs is re-created, together with the fallback version', async () => {
    const host = await hostWithA();
    await host.install(C, candidate);
    removeTestDirectory(host.root);
    expect(await host.installer.verify()).toBe(`${host.dir} is missing`);
    await host.installer.activate(versionOf(C, candidate));
    await host.start();
    expect(host.loaded).toEqual([A, C, C, A]);
  });

  test('a local edit does not reappear after a rollback, and is not hard-linked into the next version', async () => {
    const host = await hostWithA();
    for (const path of ['main', 'common']) editQuietly(join(host.dir, path));
    for (const texts of [B, A]) await host.install(texts);
    expect(host.loaded).toEqual([A, B, A]);
  });

  test('reverting a candidate discards a local edit of a file that both versions share', async () => {
    const host = await hostWithA();
    await host.install(C, candidate);
    editQuietly(join(host.dir, 'common'));
    await host.installer.activate(versionOf(A));
    expect(host.loaded).toEqual([A, C, A]);
  });

  test('the fallback version is repaired without disturbing the running candidate', async () => {
    const host = await hostWithA();
    await host.install(C, candidate);
    editQuietly(inReturnVersion(host, 'main'));
    expect(await host.installer.verify()).toBeNull();
    expect(host.log.at(-1)).toMatch(/^restored the version to return to: .*main was edited$/);
    await host.start();
    expect(host.loaded).toEqual([A, C, A]);
  });

  test('files that other programs added survive a repair and a revert', async () => {
    const host = await hostWithA();
    mkdirSync(join(host.dir, 'sub/cache'));
    for (const path of ['pid', 'sub/cache/entry']) writeFileSync(join(host.dir, path), 'added');
    symlinkSync('pid', join(host.dir, 'alias'));
    const all = { ...A, pid: 'added', alias: 'added', 'sub/cache/entry': 'added' };
    expect(await host.installer.verify()).toBeNull();
    damages['an edit'](host);
    await host.installer.activate(versionOf(A));
    expect(host.content()).toEqual(all);
    await host.install(C, candidate);
    await host.installer.activate(versionOf(A));
    expect(host.content()).toEqual(all);
  });

  test.each([
    ['an edit', (host: AgentHost) => editQuietly(join(host.dir, 'common'))],
    ['a deletion', (host: AgentHost) => unlinkSync(inReturnVersion(host, 'main'))],
  ])('a restart on a candidate returns to the stored files and reloads, despite %s', async (_, damage) => {
    const host = await hostWithA();
    await host.install(B);
    await host.install(C, candidate);
    host.stop();
    damage(host);
    await host.start();
    expect([host.content(), host.loaded]).toEqual([B, [A, B, C, B]]);
    expect(host.log).toContainEqual(expect.stringMatching(/^restoring the version on disk: /));
  });

  test('an edit is reported and repaired while a reload is being retried', async () => {
    const host = await hostWithA();
    const run = (): Promise<void> => Promise.reject(new Error('reload failed'));
    await host.start({ reloader: { prepare: async () => {}, awaitEarlier: async () => false, run } });
    await expect(host.install(B)).rejects.toThrow('reload failed');
    damages['an edit'](host);
    await expect(host.installer.activate(versionOf(B))).rejects.toThrow('reload failed');
    expect([host.content(), host.log]).toEqual([B, expect.arrayContaining([`${host.dir}/main was edited`])]);
  });

  test('an agent that restarts on edited files without its spare copy of the stored values recovers only the key versions, and reloads the application when the stored values arrive', async () => {
    const host = await hostWithA();
    unlinkSync(join(host.statePath, 'spare-copy'));
    damages['an edit'](host);
    expect([await host.start(), host.loaded]).toEqual([{ memory: 'of A' }, [A]]);
    // The application may have read the edit, even if it is gone by now.
    writeFileSync(join(host.dir, 'main'), 'A');
    await host.install(A);
    expect(host.loaded).toEqual([A, A]);
  });

  test('an agent that restarts without its spare copy of the stored values reverts a candidate if the stored version was edited (with no reload), but not if that version lacks files', async () => {
    const [edited, partial] = [await hostWithA(), await hostWithA()];
    for (const host of [edited, partial]) {
      await host.install(C, candidate);
      unlinkSync(join(host.statePath, 'spare-copy'));
    }
    editQuietly(join(edited.dir, 'common'));
    unlinkSync(inReturnVersion(partial, 'main'));
    for (const host of [edited, partial])
      expect([(await host.start()).initial, host.loaded]).toEqual([undefined, [A, C]]);
    expect([edited.content(), partial.content()]).toEqual([{ ...A, common: '####' }, C]);
  });

  test('an agent changes nothing after its lock was deleted and another agent acquired it', async () => {
    const host = await hostWithA();
    writeFileSync(join(host.statePath, 'LOCK'), JSON.stringify({ pid: process.ppid, boot: '', started: '' }));
    expect(await host.installer.verify()).toContain('the lock');
    await expect(host.install(B)).rejects.toThrow('another agent manages');
    expect(host.content()).toEqual(A);
  });
});

test('after the state directory of a volume was deleted, the agent reloads the application, because a reload may have been pending', async () => {
  const host = hostOf('volume', { disk });
  await host.start({ reloader: null });
  for (const texts of [A, B]) await host.install(texts);
  damages['a deleted state directory'](host);
  await host.start({ layout: undefined });
  await host.install(B);
  expect(host.loaded).toEqual([B]);
});

test('in the volume layout, a file or directory that occupies the name of a top-level symlink is moved to the state directory', async () => {
  const host = hostOf('volume', { disk });
  mkdirSync(join(host.dir, 'sub'), { recursive: true });
  for (const path of ['main', 'sub/mine']) writeFileSync(join(host.dir, path), 'mine');
  await host.start();
  await host.install(A);
  const [main = '', sub = ''] = readdirSync(host.statePath).filter((name) => name.startsWith('displaced-'));
  expect([main, `${sub}/mine`].map((path) => readFileSync(join(host.statePath, path), 'utf8'))).toEqual([
    'mine',
    'mine',
  ]);
  expect([host.content(), existsSync(join(host.dir, 'sub/mine'))]).toEqual([A, false]);
});

test('among 700 files, the next verification finds an edit that caused a file system event, and a later one finds an edit that caused none', async () => {
  const host = hostOf('link', { disk });
  const many = Object.fromEntries(Array.from({ length: 700 }, (_, index) => [`sub/${index}`, 'stored']));
  await host.start({ reloader: null });
  await host.install(many);
  const outside = join(host.root, 'outside');
  linkSync(join(host.dir, 'sub/698'), outside);
  expect(await host.installer.verify()).toBeNull();
  editQuietly(outside);
  const found = [await host.installer.verify(), await host.installer.verify(), await host.installer.verify()];
  expect(found).toEqual([null, null, `${host.dir}/sub/698 was edited`]);

  await host.install(many);
  expect(await host.installer.verify()).toBeNull();
  // Both watchers receive the event in the same iteration of the event loop.
  const watcher = watch(join(host.dir, 'sub'));
  editQuietly(join(host.dir, 'sub/699'));
  await once(watcher, 'change');
  watcher.close();
  expect(await host.installer.verify()).toBe(`${host.dir}/sub/699 was edited`);
});
