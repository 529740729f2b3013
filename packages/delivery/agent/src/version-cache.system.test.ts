import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { deflateSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { A, B, C, candidate, hostOf, versionOf, type HostOptions, type Texts } from './testing/agent-host.ts';
import { diskError, observedDisk } from './testing/faulty-disk.ts';
import { removeTree, systemDisk, type Disk } from './disk.ts';
import type { Inheritance } from './installer.ts';
import { VersionCache } from './version-cache.ts';

const quickDisk = observedDisk(() => {});
const isRoot = process.geteuid?.() === 0;

/** A host with `--cache`, whose reboot empties `--dir`. */
class CachingHost {
  readonly host = hostOf('volume', { disk: quickDisk });
  readonly directory = join(this.host.root, 'cache');
  readonly file = join(this.directory, 'stored-version');
  #cache: VersionCache | null = null;

  constructor() {
    onTestFinished(() => this.#cache?.close());
  }

  open(directory = this.directory, disk = quickDisk): Promise<VersionCache> {
    return VersionCache.open(directory, { dir: this.host.dir, log: (_, text) => void this.host.log.push(text), disk });
  }

  async reboot(options: HostOptions = {}, cacheDisk?: Disk): Promise<Inheritance> {
    this.host.stop();
    this.#cache?.close();
    this.host.log.length = 0;
    await removeTree(systemDisk, this.host.dir);
    this.#cache = await this.open(this.directory, cacheDisk);
    return this.host.start({ ...options, cache: this.#cache });
  }

  /** Starts another agent without a reboot. */
  restart(): Promise<Inheritance> {
    return this.host.start({ cache: this.#cache ?? undefined });
  }

  /** The files after a reboot, or the log if the agent has no version. */
  async afterReboot(options: HostOptions = {}): Promise<Texts | string> {
    const { initial } = await this.reboot(options);
    return initial === undefined ? this.host.log.join('\n') : this.host.content();
  }
}

async function cachingA(options: HostOptions = {}, memory = ''): Promise<CachingHost> {
  const caching = new CachingHost();
  expect(await caching.reboot(options)).toEqual({});
  await caching.host.install(A, { memory });
  return caching;
}

function memoryOf(cluster: string): string {
  return deflateSync(JSON.stringify({ format: 1, cluster, tokens: [], digest: '', layers: [] })).toString('base64');
}

test('the cache holds the last version that was kept, and neither a candidate nor a version that is only active', async () => {
  const caching = await cachingA();
  const { host } = caching;
  await host.install(B);
  await host.installer.activate(versionOf(A));
  await host.install(C, candidate);
  expect(readFileSync(caching.file, 'latin1')).not.toMatch(/only-[AC]/);
  expect(await caching.afterReboot()).toEqual(B);
  expect([caching.directory, caching.file].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600]);
});

test('a version from the cache has the age of the cache, also after it was recorded in --dir', async () => {
  const caching = await cachingA({}, memoryOf('one'));
  const savedAt = new Date(Date.now() - 3.5 * 86_400_000);
  utimesSync(caching.file, savedAt, savedAt);
  expect((await caching.reboot()).initialName).toMatch(/^the version from the cache .* 3 days old/);
  expect((await caching.restart()).initialName).toMatch(/^the version on disk .* 3 days old/);
});

test('an agent with a budget records the version from the cache, so that its restart finds no damage', async () => {
  const caching = await cachingA();
  await caching.reboot({ hasBudget: true });
  expect((await caching.restart()).initialName).toMatch(/^the version on disk/);
  expect(caching.host.log.join('\n')).not.toContain('cannot start');
});

test('the files in --dir take precedence over an older cache', async () => {
  const caching = await cachingA();
  await caching.host.start();
  await caching.host.install(B);
  const cache = await caching.open(join(caching.host.root, 'other'));
  onTestFinished(() => cache.close());
  writeFileSync(cache.path, readFileSync(caching.file), { mode: 0o600 });
  await caching.host.start({ cache });
  expect(caching.host.content()).toEqual(B);
});

test('the cache holds only ciphertext, also after a plain file was encrypted, and serves only the same decryption', async () => {
  const decrypts = ['age'];
  const caching = await cachingA({ decrypts });
  await caching.host.install({ db: 'hunter1' });
  await caching.host.install({ 'db.age': 'sealed' }, { decrypted: versionOf({ db: 'hunter2' }).values });
  const { initial, initialPlaintext } = await caching.reboot({ decrypts: ['age', 'sops'] });
  expect([Buffer.from(initial?.get('db.age') ?? []).toString(), initialPlaintext]).toEqual(['sealed', undefined]);
  expect(readdirSync(caching.directory).filter((name) => !name.startsWith('LOCK'))).toEqual(['stored-version']);
  expect(readFileSync(caching.file, 'latin1')).not.toContain('hunter');
  expect(await caching.afterReboot()).toContain('written with other flags for decryption');
});

test('an agent takes its home region and its cluster from the cache, and refuses the cache of other keys', async () => {
  const [layers, memory] = [['default', '{region}'], memoryOf('one')];
  const caching = await cachingA({ layers, home: 'north' }, memory);
  const others: [HostOptions, string][] = [
    [{ layers, prefix: 'cart/' }, 'it holds the keys of shop/default/, shop/north/'],
    [{ layers: ['default'] }, 'it holds the keys of shop/default/, shop/north/'],
    [{ layers, home: 'south' }, 'it holds the keys of shop/default/, shop/north/'],
    [{ layers, cluster: 'two' }, 'it holds the keys of cluster one'],
  ];
  for (const [options, problem] of others) {
    expect(await caching.afterReboot(options)).toBe(`cannot start from the cache ${caching.file}: ${problem}`);
    const { home, cluster } = caching.host.installer;
    expect([home, cluster]).toEqual([options.home ?? null, options.cluster ?? null]);
  }
  expect((await caching.reboot({ layers })).memory).toBe(memory);
  const { installer } = caching.host;
  expect([caching.host.content(), installer.home, installer.cluster]).toEqual([A, 'north', 'one']);
});

test('a file that is truncated or changed anywhere is refused', async () => {
  const caching = new CachingHost();
  const cache = await caching.open();
  onTestFinished(() => cache.close());
  await cache.save({ ...versionOf({ a: '1' }), prefix: 'shop/', layers: [], home: null, decrypts: [] });
  const whole = readFileSync(cache.path);
  expect(cache.read()?.values.size).toBe(1);
  for (let at = 0; at < whole.length; at++) {
    for (const content of [whole.subarray(0, at), whole.map((byte, index) => (index === at ? byte ^ 1 : byte))]) {
      writeFileSync(cache.path, content);
      expect(() => cache.read()).toThrow('it is damaged');
    }
  }
  writeFileSync(cache.path, whole.toString('latin1').replace(' 1 ', ' 2 '), 'latin1');
  expect(() => cache.read()).toThrow('it was written by a later release');
});

test.each([
  ['create', A],
  ['sync', A],
  ['rename', A],
  ['second sync', B],
])('a crash before the %s of a write leaves a whole version', async (step, expected) => {
  const caching = await cachingA();
  const steps: string[] = [];
  const crashing = observedDisk((operation) => {
    steps.push(steps.includes(operation) ? `second ${operation}` : operation);
    if (steps.includes(step)) throw diskError('EIO');
  });
  await caching.reboot({}, crashing);
  await caching.host.install(B);
  expect(steps).toContain(step);
  expect(await caching.afterReboot()).toEqual(expected);
  await caching.host.install(C);
  expect(await caching.afterReboot()).toEqual(C);
});

test('a full disk fails no version, is logged once, and the cache catches up later', async () => {
  const caching = await cachingA();
  const { host } = caching;
  let [isFull, writes] = [true, 0];
  const disk = observedDisk((operation) => {
    if (operation === 'create' && isFull) throw diskError('ENOSPC');
    if (operation === 'create') writes++;
  });
  await caching.reboot({}, disk);
  await host.install(B);
  expect([host.content(), await host.installer.verify()]).toEqual([B, null]);
  isFull = false;
  await host.installer.verify();
  await host.installer.verify();
  expect(host.log.filter((line) => line.includes('the cache')).slice(1)).toEqual([
    expect.stringMatching(/^cannot write the cache .* \(ENOSPC\)/),
    expect.stringMatching(/is up to date again$/),
  ]);
  expect([writes, await caching.afterReboot()]).toEqual([1, B]);
});

test('a running agent restores a cache that was deleted, and locks it again', async () => {
  const caching = await cachingA();
  await removeTree(systemDisk, caching.directory);
  await caching.host.installer.verify();
  await expect(caching.open()).rejects.toThrow(/^each agent needs its own --cache: .* is in use/);
  expect(await caching.afterReboot()).toEqual(A);
});

test('a file that other users can write, or a link, is refused, but the modes of an fsGroup are accepted', async () => {
  const caching = await cachingA();
  for (const mode of [0o602, 0o660]) {
    chmodSync(caching.file, mode);
    expect(await caching.afterReboot()).toContain('other users can write it');
  }
  chmodSync(caching.directory, 0o2770);
  expect(await caching.afterReboot()).toEqual(A);
  renameSync(caching.file, `${caching.file}.moved`);
  symlinkSync(`${caching.file}.moved`, caching.file);
  expect(await caching.afterReboot()).toContain('it cannot be read (ELOOP)');
  await caching.host.install(B);
  expect(await caching.afterReboot()).toEqual(B);
});

// Only root can give a file away.
test.skipIf(!isRoot)("another user's file is refused (skipped without root)", async () => {
  const caching = await cachingA();
  chownSync(caching.file, 12_345, -1);
  expect(await caching.afterReboot()).toContain('it belongs to another user (12345)');
});

test('a path that overlaps --dir, or that cannot be a directory, is refused at the start', async () => {
  const caching = new CachingHost();
  const { dir, root } = caching.host;
  for (const path of [dir, join(dir, 'cache'), root])
    await expect(caching.open(path)).rejects.toThrow('--cache and --dir must not contain each other');
  writeFileSync(caching.directory, '');
  await expect(caching.open()).rejects.toThrow(/^cannot use --cache .*ENOTDIR/);
  mkdirSync(`${dir}-cache`);
  (await caching.open(`${dir}-cache`)).close();
});
