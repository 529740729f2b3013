import { fstatSync, openSync, closeSync, readdirSync, readlinkSync, utimesSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { A, B, C, candidate, hostOf, layouts, versionOf, type Texts } from './testing/agent-host.ts';
import { diskError, observedDisk } from './testing/faulty-disk.ts';

const noHardLinks = observedDisk((operation) => {
  if (operation === 'link') throw diskError('EPERM');
});

test('a file watcher on a volume sees the same events as for a Kubernetes ConfigMap at each switch or revert, and no events before it', async () => {
  const host = hostOf('volume');
  await host.start();
  await host.install(A);
  const names: string[] = [];
  const watcher = watch(host.dir, (_, name) => names.push(name ?? ''));
  onTestFinished(() => watcher.close());
  let marks = 0;
  const eventsOf = async (step: () => Promise<unknown>): Promise<string[]> => {
    const before = readlinkSync(host.linkPath);
    await step();
    // Events arrive in order, so this one is the last.
    const mark = `mark-${marks++}`;
    writeFileSync(join(host.dir, mark), '');
    await expect.poll(() => names, { interval: 5 }).toContain(mark);
    const labels = { [readlinkSync(host.linkPath)]: 'new', [before]: 'old' };
    return names.splice(0).flatMap((name) => (name.startsWith('mark-') ? [] : [labels[name] ?? name]));
  };
  const update = (added: string, removed: string): string[] => [
    'new',
    '..data_tmp',
    '..data_tmp',
    '..data',
    added,
    removed,
    'old',
  ];

  const next = versionOf(C, candidate);
  expect(await eventsOf(() => host.installer.check(next, new AbortController().signal))).toEqual([]);
  expect(await eventsOf(() => host.installer.activate(next))).toEqual(update('only-C', 'only-A'));
  expect(await eventsOf(() => host.installer.keep(versionOf(B)))).toEqual([]);
  expect(await eventsOf(() => host.installer.verify())).toEqual([]);
  const hidden = readdirSync(host.dir).filter((name) => name.startsWith('..'));
  expect(hidden).toEqual([expect.stringMatching(/^\.\.\d{4}(_\d\d){5}\./), '..data', '..skerry']);
  expect(await eventsOf(() => host.installer.activate(versionOf(B)))).toEqual(update('only-B', 'only-C'));
  expect(await eventsOf(() => host.install(A))).toEqual(update('only-A', 'only-B'));
  expect(readlinkSync(join(host.dir, 'sub'))).toBe('..data/sub');
});

test('the old copy of a changed file in a volume is deleted, so that a watcher of that single file gets an event', async () => {
  const host = hostOf('volume');
  await host.start();
  await host.install(A);
  for (const version of [versionOf(C, candidate), versionOf(A), versionOf(B)]) {
    const file = openSync(join(host.dir, 'main'), 'r');
    onTestFinished(() => closeSync(file));
    await host.installer.activate(version);
    expect(fstatSync(file).nlink).toBe(0);
  }
});

describe.each(layouts)('with the layout %s', (layout) => {
  test.each([true, false])(
    'a changed file gets an mtime in a later second, and an unchanged file keeps its mtime (hard links: %s)',
    async (hasHardLinks) => {
      const host = hostOf(layout, { disk: hasHardLinks ? observedDisk(() => {}) : noHardLinks });
      await host.start();
      await host.install(A);
      const common = host.stat('common');
      const seconds = new Map<string, number>();
      const expectLater = (): void => {
        for (const path of Object.keys(host.content()).filter((one) => one !== 'common')) {
          const second = Math.floor(host.stat(path).mtimeMs / 1_000);
          expect(second, path).toBeGreaterThan(seconds.get(path) ?? 0);
          seconds.set(path, second);
        }
        expect(host.stat('common')).toMatchObject(hasHardLinks ? common : { mtimeMs: common.mtimeMs });
      };
      const setClockBack = (): unknown => vi.setSystemTime(Date.now() - 3_600_000);
      onTestFinished(() => void vi.useRealTimers());
      expectLater();
      for (const step of [
        () => host.install(C, candidate),
        () => host.installer.activate(versionOf(A)),
        () => host.install(B).then(setClockBack),
        () => host.install(C, candidate),
        () => host.start(),
        () => host.install(A),
      ]) {
        await step();
        expectLater();
      }
    },
  );

  test('a repaired file gets a later mtime than both the original and the edited file', async () => {
    const host = hostOf(layout);
    await host.start();
    await host.install(A);
    for (const offsetMs of [-3_600_000, 3_600_000]) {
      const before = host.stat('main').mtimeMs;
      writeFileSync(join(host.dir, 'main'), 'edited');
      utimesSync(join(host.dir, 'main'), new Date(), new Date(before + offsetMs));
      await host.installer.activate(versionOf(A));
      expect(host.stat('main').mtimeMs).toBeGreaterThan(before + Math.max(0, offsetMs));
    }
  });

  test('changing one of 3,000 small files writes less than a quarter of their total size, and needs fewer than 20 fsync calls', async () => {
    let [bytes, syncs] = [0, 0];
    const disk = observedDisk((operation, [, content]) => {
      if (['create', 'append'].includes(operation)) bytes += Buffer.byteLength(content as string);
      if (operation === 'sync') syncs++;
    });
    const host = hostOf(layout, { disk });
    const paths = Array.from(
      { length: 3_000 },
      (_, index) => `tenants/zone-${index % 3}/customer-${index}-settings.yaml`,
    );
    const texts: Texts = Object.fromEntries(paths.map((path) => [path, path.padEnd(200)]));
    const memory = JSON.stringify(paths.map((path, index) => [path, `${1_800_000_000_000 + index * 7_919}.0.north`]));
    await host.start({ reloader: null });
    await host.installer.activate(versionOf(texts, { memory }));
    [bytes, syncs] = [0, 0];
    await host.install({ ...texts, [paths[0] ?? '']: 'changed' }, { memory: `${memory} ` });
    expect(host.read(paths[0] ?? '')).toBe('changed');
    expect(bytes).toBeLessThan((3_000 * 200) / 4);
    expect(syncs).toBeLessThan(20);
  });
});
