import { chmodSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { forEachLimited, readProblem, pathProblem } from '@skerry/base';
import { proxyOf } from '@skerry/testing/internal';
import { describe, expect, test } from 'vitest';
import { runCli } from '../../program.ts';
import { temporaryFolder, until } from '../../testing/fake-node.ts';
import { startWithoutQuorum } from '../../testing/faults.ts';
import { startCli, type TestCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

async function importFolder(
  cli: TestCli,
  folder: string,
  ...flags: string[]
): Promise<{ code: number; imported: number; skipped: Record<string, string> }> {
  const terminal = testTerminal();
  const code = await runCli(
    ['kv', 'import', folder, '--prefix', 'etc/', '-o', 'json', ...flags],
    terminal,
    cli.connect,
  );
  const report = JSON.parse(terminal.printed()) as { imported: number; skipped: { name: string; reason: string }[] };
  const skipped = Object.fromEntries(report.skipped.map(({ name, reason }) => [name.slice(folder.length + 1), reason]));
  return { code, imported: report.imported, skipped };
}

describe('kv import', () => {
  test('sets a key for each text file, and lists each skipped file with the reason', async () => {
    using folder = temporaryFolder();
    mkdirSync(join(folder.path, 'sub'));
    writeFileSync(join(folder.path, 'hosts'), 'one');
    writeFileSync(join(folder.path, 'sub', 'empty'), '');
    writeFileSync(join(folder.path, 'image'), Buffer.of(0xff, 0xfe));
    writeFileSync(join(folder.path, 'large'), 'x'.repeat(100));
    symlinkSync('/etc/hostname', join(folder.path, 'link'));
    writeFileSync(Buffer.concat([Buffer.from(`${folder.path}/bad`), Buffer.of(0xff)]), 'x');
    const cli = await startCli();
    expect(await importFolder(cli, folder.path, '--max-bytes', '99')).toEqual({
      code: 4,
      imported: 2,
      skipped: {
        'bad\u00ff': 'its name is not UTF-8',
        image: 'not UTF-8 (use --bytes to include it)',
        large: 'too large (100 bytes, limit 99; raise it with --max-bytes)',
        link: 'a symbolic link that points outside the directory',
      },
    });
    expect(await cli.keys()).toEqual(['etc/hosts', 'etc/sub/empty']);
    expect((await importFolder(cli, folder.path, '--bytes')).imported).toBe(4);
    expect([...((await cli.entry('etc/image'))?.value ?? [])]).toEqual([0xff, 0xfe]);
  });

  test('exits with 0 if it skipped only broken links, links that leave the directory, or files larger than an explicit --max-bytes', async () => {
    using folder = temporaryFolder();
    writeFileSync(join(folder.path, 'large'), 'x'.repeat(100));
    symlinkSync('/etc/hostname', join(folder.path, 'out'));
    symlinkSync('nowhere', join(folder.path, 'dangling'));
    symlinkSync('itself', join(folder.path, 'itself'));
    expect(await importFolder(await startCli(), folder.path, '--max-bytes', '99')).toMatchObject({
      code: 0,
      imported: 0,
      skipped: { large: expect.any(String), out: expect.any(String), dangling: expect.any(String) },
    });
    writeFileSync(join(folder.path, 'larger'), 'x'.repeat(512 * 1_024 + 1));
    expect(await importFolder(await startCli(), folder.path)).toMatchObject({ code: 4, imported: 1 });
  });

  test('joins a prefix to the file names without a separator only with --exact-prefix, as does kv export', async () => {
    using folder = temporaryFolder();
    writeFileSync(join(folder.path, 'app.yaml'), 'x');
    const cli = await startCli();
    for (const words of [
      ['import', folder.path],
      ['export', join(folder.path, 'copy')],
    ]) {
      const line = ['kv', ...words, '--prefix', 'cfg/tmp'];
      const refused = await cli.run(line);
      expect(refused.code).toBe(1);
      expect(refused.errors()).toMatch(/ cfg\/tmpapp.yaml\. .* use --prefix cfg\/tmp\/.*--exact-prefix/);
      expect((await cli.run([...line, '--exact-prefix'])).code).toBe(0);
    }
    expect(await cli.keys()).toEqual(['cfg/tmpapp.yaml']);
  });

  test('warns that the mode of an executable file is not stored', async () => {
    using folder = temporaryFolder();
    writeFileSync(join(folder.path, 'app.yaml'), 'x');
    for (const name of ['start.sh', 'stop.sh']) writeFileSync(join(folder.path, name), 'x', { mode: 0o755 });
    const terminal = testTerminal();
    expect(await runCli(['kv', 'import', folder.path], terminal, (await startCli()).connect)).toBe(0);
    expect(terminal.errors()).toMatch(/^Warning: start.sh and 1 other file are executable, .* --executable/);
  });

  // Root may read everything.
  test.skipIf(process.getuid?.() === 0)('skips a file that it has no permission to read', async () => {
    using folder = temporaryFolder();
    writeFileSync(join(folder.path, 'secret'), 'x');
    chmodSync(join(folder.path, 'secret'), 0);
    expect((await importFolder(await startCli(), folder.path)).skipped).toEqual({
      secret: 'unreadable (permission denied)',
    });
  });

  test('describes EACCES as "permission denied", and other read errors by their code', () => {
    expect(readProblem(Object.assign(new Error('x'), { code: 'EACCES' }))).toBe('unreadable (permission denied)');
    expect(readProblem(Object.assign(new Error('x'), { code: 'EIO' }))).toBe('unreadable (EIO)');
  });

  test('writes files concurrently, up to --concurrency', async () => {
    using folder = temporaryFolder();
    for (let i = 0; i < 20; i++) writeFileSync(join(folder.path, `f${i}`), 'x');
    const { db } = await startCli();
    let [open, openMax] = [0, 0];
    // A write takes less time than reading the next file, so the first writes wait for each other.
    const slow = proxyOf(db, {
      set: async (...write) => {
        openMax = Math.max(openMax, ++open);
        await until(() => openMax >= 4);
        await new Promise((resolve) => setImmediate(resolve));
        return db.set(...write).finally(() => open--);
      },
    });
    const code = await runCli(['kv', 'import', folder.path, '--concurrency', '4'], testTerminal(), () =>
      Promise.resolve(slow),
    );
    expect([code, openMax]).toEqual([0, 4]);
  });

  test('exits with 3 after a timeout, and with 1 if the directory does not exist', async () => {
    using folder = temporaryFolder();
    writeFileSync(join(folder.path, 'a'), 'x');
    const cli = await startWithoutQuorum();
    const terminal = testTerminal();
    expect(await runCli(['kv', 'import', folder.path, '--no-wait'], terminal, cli.connect)).toBe(3);
    expect(terminal.errors()).toBe(
      '1 key may have been written: a\nskerry: timeout at a after 0 keys; it is safe to run the import again\n',
    );
    expect(await runCli(['kv', 'import', join(folder.path, 'gone')], terminal, cli.connect)).toBe(1);
  });
});

describe('kv export', () => {
  test('writes a file for each key under the prefix, but never outside the directory or over an existing file', async () => {
    using folder = temporaryFolder();
    writeFileSync(join(folder.path, 'kept'), 'old');
    const cli = await startCli();
    for (const key of ['p/kept', 'p/sub/a', 'p/../../out', 'p/sub', 'p/', 'other']) await cli.db.set(key, key);
    const terminal = testTerminal();
    expect(await runCli(['kv', 'export', folder.path, '--prefix', 'p/', '-v'], terminal, cli.connect)).toBe(4);
    expect(readFileSync(join(folder.path, 'kept'), 'utf8')).toBe('old');
    expect(readFileSync(join(folder.path, 'sub'), 'utf8')).toBe('p/sub');
    expect(terminal.errors().trimEnd().split('\n')).toEqual([
      'skipped p/: not a valid relative file path',
      'skipped p/../../out: not a valid relative file path',
      'skipped p/kept: the file already exists (use --overwrite)',
      'skipped p/sub/a: another key is a file in its path',
    ]);
    expect(terminal.printed()).toBe('exported 1 key, 5 bytes; skipped 4\n');
  });

  test.each(['', '/a', 'a//b', 'a/', './a', '..', 'a/../b', 'a\0'])('rejects %j as a relative file path', (path) => {
    expect(pathProblem(path)).not.toBeNull();
  });
});

test('forEachLimited stops starting work after a failure, and rejects with that failure', async () => {
  const started: number[] = [];
  const work = async (item: number): Promise<void> => {
    started.push(item);
    await new Promise((resolve) => setImmediate(resolve));
    if (item === 2) throw new Error('two');
  };
  const run = forEachLimited([1, 2, 3, 4, 5, 6, 7, 8], { limit: 2, signal: new AbortController().signal }, work);
  await expect(run).rejects.toThrow('two');
  expect(started.length).toBeLessThan(6);
});

test('a directory export skips a key with a deadline, unless --without-deadlines is given', async () => {
  using folder = temporaryFolder();
  const cli = await startCli();
  await cli.db.set('session', 'v', { expiresInMs: 3_600_000 });
  const refused = await cli.run(['kv', 'export', folder.path]);
  expect([refused.code, readdirSync(folder.path)]).toEqual([4, []]);
  expect(refused.errors()).toContain('--without-deadlines');
  const accepted = await cli.run(['kv', 'export', folder.path, '--without-deadlines']);
  expect([accepted.code, readdirSync(folder.path)]).toEqual([0, ['session']]);
});
