import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { A, B, C, candidate, hostOf, layouts, release, textsIn, versionOf } from './testing/agent-host.ts';
import { Reloader } from './reloader.ts';

describe.each(layouts)('with the layout %s', (layout) => {
  test('a version that fails its check is never switched to, and the reason has the last lines of the output', async () => {
    const host = hostOf(layout);
    await host.start({ check: 'seq 1 9; grep -q A "$SKERRY_DIR/main"' });
    await host.install(A);
    await expect(host.install(B)).rejects.toThrow('check exited with 1: 5 | 6 | 7 | 8 | 9');
    await host.start();
    expect([host.content(), host.loaded]).toEqual([A, [A]]);
  });

  test('with a budget, stored values become the version on disk only when they are kept', async () => {
    const host = hostOf(layout, { hasBudget: true });
    await host.start();
    await host.installer.activate(versionOf(A));
    // Without a version to return to, the application keeps its files.
    expect([(await host.start()).initial, host.content()]).toEqual([undefined, A]);
    await host.install(A);
    await host.installer.activate(versionOf(B));
    expect(host.content()).toEqual(B);
    await host.start();
    expect(host.content()).toEqual(A);
    await host.install(B);
    await host.start();
    expect(host.content()).toEqual(B);
  });

  test('a candidate that fails its check is removed from the disk', async () => {
    const host = hostOf(layout);
    await host.start({ check: 'grep -q A "$SKERRY_DIR/main"' });
    await host.install(A);
    await expect(host.install(C, candidate)).rejects.toThrow('check exited with 1');
    expect(Object.values(textsIn(host.statePath))).not.toContain('C');
  });

  test.each(['a withdrawal', 'a crash'])(
    'without a stored version, the files of a candidate are removed after %s',
    async (end) => {
      const host = hostOf(layout);
      await host.start();
      await host.install(B, candidate);
      await host.install(C, candidate);
      expect(host.content()).toEqual(C);
      await (end === 'a crash' ? host.start({ reloader: null }) : host.installer.withdraw());
      const left = Object.values({ ...textsIn(host.root), ...textsIn(host.statePath) });
      expect([host.read('main'), left.filter((text) => text === 'B' || text === 'C')]).toEqual([null, []]);
      expect(readdirSync(layout === 'link' ? host.root : host.dir)).toEqual([basename(host.statePath)]);
      await host.install(A);
      expect(host.content()).toEqual(A);
    },
  );

  test('if the first version is a candidate and is then promoted, its files survive a crash of the agent', async () => {
    const host = hostOf(layout);
    await host.start();
    await host.install(B, candidate);
    await host.installer.keep(versionOf(B));
    await host.start();
    expect([host.content(), host.loaded]).toEqual([B, [B]]);
  });

  test('equal content causes no reload: at a promotion, after a restart, or with other modes', async () => {
    const host = hostOf(layout);
    await host.start();
    await host.install(A);
    await host.install(B, candidate);
    await host.installer.keep(versionOf(B));
    await host.start();
    const { mtimeMs } = host.stat('main');
    await host.start({ fileMode: 0o664, executable: ['only-*', '*extra'] });
    expect(host.loaded).toEqual([A, B]);
    expect(['main', 'sub', 'sub/extra', 'only-B'].map((path) => host.stat(path).mode)).toEqual([
      0o664, 0o755, 0o664, 0o775,
    ]);
    expect([statSync(host.statePath).mode & 0o777, host.stat('main').mtimeMs]).toEqual([0o755, mtimeMs]);
    expect(host.stat('').mode).toBe(0o755);
    await host.start({ executable: ['**extra'] });
    expect(['sub/extra', 'only-B'].map((path) => host.stat(path).mode)).toEqual([0o700, 0o600]);
  });

  test('a reload command that failed runs again after the agent restarts', async () => {
    const host = hostOf(layout);
    const options = { env: {}, timeoutMs: 30_000, stateDirectory: host.statePath, log: () => {} };
    await host.start({ reloader: new Reloader({ ...options, command: 'echo not running; false' }) });
    await expect(host.install(A)).rejects.toThrow('reload exited with 1: not running');
    await host.start();
    expect(host.loaded).toEqual([A]);
  });

  test('a change that is written without --reload is reloaded by the next agent, but a first version is not', async () => {
    const host = hostOf(layout);
    for (const texts of [A, B]) {
      await host.start({ reloader: null });
      await host.install(texts);
      await host.start();
    }
    expect(host.loaded).toEqual([B]);
  });

  test('old versions are removed, except the stored version and, in the link layout, the previous version', async () => {
    const host = hostOf(layout);
    await host.start();
    await host.install(A);
    for (const name of 'BCDE') await host.install(release(name), candidate);
    const versions = join(host.statePath, 'versions');
    const kept = readdirSync(versions).map((name) => textsIn(join(versions, name))['main']);
    expect(kept.toSorted()).toEqual(layout === 'link' ? ['A', 'D', 'E'] : ['A']);
  });

  test('the key versions are saved with the stored values, also while a candidate runs, and an empty update does not erase them', async () => {
    const host = hostOf(layout);
    await host.start();
    await host.installer.activate(versionOf(A, { memory: 'first' }));
    expect((await host.start()).memory).toBe('first');
    await host.installer.keep(versionOf(A, { memory: 'second' }));
    await host.install(C, candidate);
    expect((await host.start()).memory).toBe('second');
    await host.install(C, candidate);
    await host.installer.keep(versionOf(B, { memory: 'hotfix' }));
    expect(host.content()).toEqual(C);
    expect([(await host.start()).memory, host.content()]).toEqual(['hotfix', B]);
  });

  test('an agent does not start from state that was saved for another prefix, other layers or another home region', async () => {
    const host = hostOf(layout, { layers: ['default', '{region}'] });
    await host.start({ home: 'north' });
    await host.install(A, { memory: 'north' });
    for (const other of [{ prefix: 'other/' }, { layers: ['default'] }, { home: 'south' }])
      expect(await host.start(other)).toEqual({});
    expect(host.log.at(-1)).toContain('it holds the keys of shop/default/, shop/north/');
    expect([(await host.start()).memory, host.installer.home]).toEqual(['north', 'north']);
    await expect(host.install({ 'a//b': '' })).rejects.toThrow('the key "shop/default/a//b" or "shop/north/a//b"');
  });

  test('key names with shell syntax become ordinary files, and a key with an empty value and a trailing slash becomes a directory', async () => {
    const host = hostOf(layout);
    const files = { main: '$(touch ran)', '$(touch ran); `id` \n*': 'x', '-rf': 'y', ['n'.repeat(255)]: 'z' };
    await host.start({ check: 'true' });
    await host.install({ ...files, 'empty/': '', '': '' });
    expect(host.content()).toEqual(files);
    expect(readdirSync(join(host.dir, 'empty'))).toEqual([]);
    expect(readdirSync(host.root).toSorted()).toEqual(layout === 'link' ? ['.shop.skerry', 'shop'] : ['shop']);
    await host.start();
    expect([await host.installer.verify(), host.loaded.length]).toEqual([null, 1]);
  });

  test('files inherit the group of a setgid directory, also if earlier versions did not', async ({ skip }) => {
    skip(process.getuid?.() !== 0, 'only root can give a directory to another group');
    const host = hostOf(layout, { fileMode: 0o640 });
    await host.start();
    await host.install(A);
    const volume = layout === 'link' ? host.root : host.dir;
    chownSync(volume, 0, 2_000);
    chmodSync(volume, 0o2770);
    await host.start();
    expect([host.stat('main').gid, host.loaded]).toEqual([2_000, [A]]);
    await host.install(B);
    expect(statSync(host.statePath).gid).toBe(2_000);
    expect([host.stat('sub'), host.stat('sub/extra')]).toMatchObject([
      { gid: 2_000, mode: 0o2750 },
      { gid: 2_000, mode: 0o640 },
    ]);
  });

  test('a second agent on one directory is refused', async () => {
    const host = hostOf(layout);
    await host.start();
    await expect(hostOf(layout, {}, host.root).start()).rejects.toThrow('another agent manages');
  });

  test('a directory keeps its layout by default, and a request for the other layout is refused', async () => {
    const host = hostOf(layout);
    await host.start();
    await host.install(A);
    const other = layout === 'link' ? 'volume' : 'link';
    await expect(host.start({ layout: other })).rejects.toThrow(`has the layout ${layout}, not ${other}`);
    const target = readlinkSync(host.linkPath);
    await host.start({ layout: undefined });
    expect([readlinkSync(host.linkPath), host.loaded]).toEqual([target, [A]]);
  });
});

test.each([
  '../outside',
  '/absolute',
  'a//b',
  '.',
  'a\0b',
  'main/below',
  'x'.repeat(256),
  'full/',
  '',
  '..data',
  '..a/b',
])('the key %j is reported as an invalid file name, and the previous version stays', async (path) => {
  const host = hostOf('volume');
  await host.start();
  await host.install(A);
  await expect(host.install({ ...B, [path]: 'B' })).rejects.toThrow(
    `the key ${JSON.stringify(`shop/${path}`)} cannot be a file`,
  );
  expect(host.content()).toEqual(A);
});

test('the default layout is a link for a new path, and a volume for an empty directory or mount point', async () => {
  const [fresh, mounted] = [hostOf('link'), hostOf('volume')];
  mkdirSync(join(mounted.dir, 'lost+found'), { recursive: true });
  for (const host of [fresh, mounted]) {
    await host.start({ layout: undefined });
    await host.install(A);
    expect(textsIn(host.linkPath)).toEqual(A);
  }
  expect(readlinkSync(fresh.dir)).toMatch(/^\.shop\.skerry\//);
  expect(readdirSync(mounted.dir)).toContain('lost+found');
});

test('a directory with files, a foreign link and the volume of another program are refused and left unchanged', async () => {
  const [host, linked] = [hostOf('volume'), hostOf('link')];
  mkdirSync(host.dir);
  writeFileSync(join(host.dir, 'mine'), 'kept');
  symlinkSync(host.dir, linked.dir);
  await expect(host.start({ layout: undefined })).rejects.toThrow(/shop is a directory, .* such as .*shop\/current/);
  await expect(host.start({ layout: 'link' })).rejects.toThrow('Use --layout volume');
  await expect(linked.start({ layout: undefined })).rejects.toThrow(`shop is a link to ${host.dir}`);
  symlinkSync('..2026_01_02_03_04_05.678', host.linkPath);
  await expect(host.start()).rejects.toThrow('is a volume that another program manages');
  expect([readdirSync(host.dir).toSorted(), readdirSync(host.root)]).toEqual([['..data', 'mine'], ['shop']]);
});

test('with --check, the agent warns once about a delivered file whose text contains the path of --dir', async () => {
  const host = hostOf('volume');
  const warnings = (): string[] => host.log.filter((line) => line.startsWith('warning'));
  const including = { 'nginx.conf': `include ${host.dir}/sites/*;` };
  await host.start();
  await host.install(including);
  await host.start({ check: 'true' });
  await host.install({ main: `${host.dir}-other/x /mnt${host.dir}/x` });
  expect(warnings()).toEqual([]);
  for (const texts of [A, B]) await host.install({ ...texts, ...including });
  expect(warnings()).toEqual([expect.stringContaining(`"nginx.conf" names ${host.dir}`)]);
});
