import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import type * as Files from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../test/lib/directories.mjs';
import { Installer, type InstallerOptions } from './installer.ts';
import { VersionedDirectory } from './versioned-directory.ts';

/** When `callsLeft` reaches 0, the next file operation never starts, as if the process had been killed before it. */
const crash = vi.hoisted(() => ({ callsLeft: Infinity, onCrash: (): void => {} }));

vi.mock('node:fs/promises', async (importOriginal) => {
  const real = await importOriginal<typeof Files>();
  const mortal = (['chmod', 'mkdir', 'open', 'rename', 'rm', 'symlink'] as const).map((name) => [
    name,
    (...args: unknown[]): unknown =>
      crash.callsLeft-- > 0 ? Reflect.apply(real[name], real, args) : new Promise(() => crash.onCrash()),
  ]);
  return { ...real, ...Object.fromEntries(mortal) };
});

const version = (name: string): Record<string, string> => ({ main: name, 'sub/extra': name, [`only-${name}`]: name });

/** A host whose application appends the file `main` to `loaded` at each reload. */
class Host {
  readonly root = createTestDirectory('agent');
  readonly dir = join(this.root, 'shop');
  #installer: Installer | null = null;
  #stop = (): void => {};

  constructor() {
    onTestFinished(() => {
      this.#stop();
      removeTestDirectory(this.root);
    });
  }

  /** Stops the previous agent without any cleanup, and starts another. */
  async start(options: Partial<InstallerOptions> = {}, fileMode = 0o600): Promise<void> {
    this.#stop();
    const directory = await VersionedDirectory.open(this.dir, { prefix: options.prefix ?? 'shop/', fileMode });
    const installer = new Installer(directory, {
      prefix: 'shop/',
      check: undefined,
      reload: 'cat "$SKERRY_DIR/main" >> "$ROOT/loaded"',
      env: { PATH: process.env['PATH'], ROOT: this.root },
      timeoutMs: 30_000,
      log: () => {},
      ...options,
    });
    this.#stop = () => directory.close();
    this.#installer = installer;
    const values = await installer.initial();
    if (values !== undefined) await installer.activate({ values, digest: '', rollout: null });
  }

  async install(
    texts: Readonly<Record<string, string>>,
    origin: 'stored' | 'candidate' | 'promoted' = 'stored',
  ): Promise<void> {
    const values = new Map(Object.entries(texts).map(([path, text]) => [path, Buffer.from(text)]));
    const next = { values, digest: '', rollout: origin === 'stored' ? null : 'r1' };
    await this.#installer?.check(next, new AbortController().signal);
    await this.#installer?.activate(next);
    if (origin !== 'candidate') await this.#installer?.keep({ ...next, rollout: null });
  }

  read(name: string): string {
    return existsSync(join(this.root, name)) ? readFileSync(join(this.root, name), 'utf8') : '';
  }

  content(): Record<string, string> {
    const paths = readdirSync(`${this.dir}/`, { recursive: true, encoding: 'utf8' });
    const files = paths.filter((path) => statSync(join(this.dir, path)).isFile());
    return Object.fromEntries(files.map((path) => [path, this.read(`shop/${path}`)]));
  }
}

test.each(['stored', 'candidate'] as const)(
  'a crash at any step of a switch to a %s version leaves a complete version, which a restart has loaded',
  async (origin) => {
    const seen = new Set<string>();
    for (let calls = 0, hasCrashed = true; hasCrashed; calls++) {
      const host = new Host();
      await host.start();
      // The switch to C then also removes a version.
      for (const name of ['A', 'B']) await host.install(version(name));
      const crashed = new Promise<true>((resolve) => (crash.onCrash = () => resolve(true)));
      crash.callsLeft = calls;
      hasCrashed = (await Promise.race([host.install(version('C'), origin), crashed])) === true;
      crash.callsLeft = Infinity;
      const left = host.read('shop/main');
      expect(host.content()).toEqual(version(left));
      seen.add(`${left} on disk, ${host.read('loaded').at(-1)} loaded`);

      await host.start();
      const restored = host.read('shop/main');
      expect(origin === 'candidate' ? ['B'] : [left, 'C']).toContain(restored);
      expect([host.content(), host.read('loaded').at(-1)]).toEqual([version(restored), restored]);
      await host.install(version('C'));
      expect(host.content()).toEqual(version('C'));
    }
    expect([...seen]).toEqual(['B on disk, B loaded', 'C on disk, B loaded', 'C on disk, C loaded']);
  },
);

test('a version that fails its check is never switched to, and the reason has the last lines of the output', async () => {
  const host = new Host();
  await host.start({ check: 'seq 1 9; grep -q A "$SKERRY_DIR/main"' });
  await host.install(version('A'));
  await expect(host.install(version('B'))).rejects.toThrow('check exited with 1: 5 | 6 | 7 | 8 | 9');
  await host.start();
  expect([host.content(), host.read('loaded')]).toEqual([version('A'), 'A']);
});

test('equal content causes no reload: at a promotion, after a restart, or with another mode', async () => {
  const host = new Host();
  await host.start();
  await host.install(version('A'), 'promoted');
  await host.start();
  await host.start({}, 0o664);
  expect(host.read('loaded')).toBe('A');
  const modes = ['shop/main', 'shop/sub', '.shop.skerry'].map((path) => statSync(join(host.root, path)).mode & 0o777);
  expect(modes).toEqual([0o664, 0o755, 0o755]);
});

test('a failed reload runs again after a restart', async () => {
  const host = new Host();
  await host.start({ reload: 'echo not running; false' });
  await expect(host.install(version('A'))).rejects.toThrow('reload exited with 1: not running');
  await host.start();
  expect(host.read('loaded')).toBe('A');
});

test('a change that is written without --reload is reloaded by the next agent, but a first version is not', async () => {
  const host = new Host();
  for (const name of ['A', 'B']) {
    await host.start({ reload: undefined });
    await host.install(version(name));
    await host.start();
  }
  expect(host.read('loaded')).toBe('B');
});

test('a restart leaves a candidate even if the stored version was edited', async () => {
  const host = new Host();
  await host.start();
  await host.install(version('A'));
  writeFileSync(join(host.dir, 'main'), 'edited');
  await host.install(version('C'), 'candidate');
  await host.start();
  expect(host.read('shop/main')).toBe('edited');
});

test('a file that was edited stays until the stored values arrive, and is then replaced', async () => {
  const host = new Host();
  await host.start();
  await host.install(version('A'));
  writeFileSync(join(host.dir, 'main'), 'edited');
  await host.start();
  expect(host.read('shop/main')).toBe('edited');
  await host.install(version('A'));
  expect([host.content(), host.read('loaded')]).toEqual([version('A'), 'AA']);
});

test('old versions are removed, except the stored one and the one before the current', async () => {
  const host = new Host();
  await host.start();
  await host.install(version('A'));
  for (const name of ['B', 'C', 'D', 'E']) await host.install(version(name), 'candidate');
  const kept = readdirSync(join(host.root, '.shop.skerry/versions'));
  expect(kept.map((name) => host.read(`.shop.skerry/versions/${name}/main`)).toSorted()).toEqual(['A', 'D', 'E']);
});

test.each(['../outside', '/absolute', 'a//b', '.', 'a\0b', 'main/below', 'x'.repeat(256), 'full/', ''])(
  'the key %j is reported, and the previous version stays',
  async (path) => {
    const host = new Host();
    await host.start();
    await host.install(version('A'));
    await expect(host.install({ ...version('B'), [path]: 'B' })).rejects.toThrow(
      `the key ${JSON.stringify(`shop/${path}`)} cannot be a file`,
    );
    expect(host.content()).toEqual(version('A'));
  },
);

test('names with shell syntax are ordinary files, and an empty key that ends with a slash is a directory', async () => {
  const host = new Host();
  const files = { main: '$(touch "$ROOT/ran")', '$(touch ran); `id` \n*': 'x', '-rf': 'y' };
  await host.start({ check: 'true' });
  await host.install({ ...files, 'empty/': '', '': '' });
  expect(host.content()).toEqual(files);
  expect(readdirSync(join(host.dir, 'empty'))).toEqual([]);
  expect(readdirSync(host.root).toSorted()).toEqual(['.shop.skerry', 'loaded', 'shop']);
});

test('a directory or a foreign link at the path is refused and left unchanged', async () => {
  const host = new Host();
  mkdirSync(host.dir);
  writeFileSync(join(host.dir, 'mine'), 'kept');
  symlinkSync('shop', join(host.root, 'link'));
  await expect(host.start()).rejects.toThrow(/shop is a directory, .* such as .*shop\/current/);
  await expect(VersionedDirectory.open(join(host.root, 'link'), { prefix: 'shop/', fileMode: 0o600 })).rejects.toThrow(
    'link is a link to shop',
  );
  expect([host.content(), readdirSync(host.root).toSorted()]).toEqual([{ mine: 'kept' }, ['link', 'shop']]);
});

test('a second agent on one directory is refused', async () => {
  const host = new Host();
  await host.start();
  await expect(VersionedDirectory.open(`${host.dir}/`, { prefix: 'shop/', fileMode: 0o600 })).rejects.toThrow(
    'another agent manages',
  );
});
