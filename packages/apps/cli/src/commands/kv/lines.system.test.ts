import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../../test/support/directories.mjs';
import { startCli, type Run, type TestCli } from '../../testing/test-cli.ts';

let folder: string;
beforeAll(() => {
  folder = createTestDirectory('files');
});
afterAll(() => removeTestDirectory(folder));

function kv(cli: TestCli, args: readonly string[], input: string | Uint8Array = ''): Promise<Run> {
  return cli.run(['kv', ...args], { input });
}

async function startWith(key: string): Promise<TestCli> {
  const cli = await startCli();
  await cli.db.set(key, 'x');
  return cli;
}

/** Keys that cannot coexist as files in a directory, binary values, and values of other types. */
async function difficult(): Promise<TestCli> {
  const cli = await startCli();
  for (const key of ['a', 'a/b', 'x/', 'a//b', '../up', 'line\nbreak']) await cli.db.set(key, `of ${key}`);
  await cli.db.set('bytes', Buffer.of(0xff, 0, 0xfe));
  for (let i = 0; i < 3; i++) await cli.db.counter('counter').add(Number.MIN_SAFE_INTEGER);
  await cli.db.counter('zero').add(0n);
  await cli.db.flag('off').disable();
  for (const element of ['a', Buffer.of(0xff)]) await cli.db.setOf('set').add(element);
  return cli;
}

describe('a JSON Lines export', () => {
  test('restores keys of every type when imported, also over existing values', async () => {
    const from = await difficult();
    const dump = await kv(from, ['export', '-']);
    expect([dump.code, dump.errors()]).toEqual([0, 'exported 11 keys, 48 bytes; skipped 0\n']);
    const to = await startCli();
    await to.db.counter('counter').add(5n);
    await to.db.setOf('set').add('old');
    expect(await kv(to, ['import', '-'], dump.printed())).toMatchObject({ code: 0 });
    expect((await kv(to, ['export', '-'])).printed()).toBe(dump.printed());
  });

  test('has mode 600, and replaces an existing file only with --overwrite and only when complete', async () => {
    const file = join(folder, 'all.jsonl');
    expect(await kv(await difficult(), ['export', file, '--format', 'jsonl'])).toMatchObject({ code: 0 });
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const before = readFileSync(file);
    expect((await kv(await difficult(), ['export', file, '--format', 'jsonl'])).errors()).toContain(
      'use --overwrite to replace it',
    );
    const failing = await difficult();
    failing.script = () => ({ list: () => Promise.reject(new Error('lost')) });
    expect((await kv(failing, ['export', file, '--format', 'jsonl', '--overwrite'])).code).toBe(1);
    expect(readFileSync(file)).toEqual(before);
    const to = await startCli();
    expect(await kv(to, ['import', file, '--prefix', 'copy/'])).toMatchObject({ code: 0 });
    expect(await to.text('copy/a//b')).toBe('of a//b');
  });

  test('names the given path and the cause if it cannot be written', async () => {
    const file = join(folder, 'a-file');
    writeFileSync(file, '');
    const errorsOf = async (...args: string[]): Promise<string> =>
      (await kv(await startWith('k'), ['export', ...args])).errors().trimEnd();
    expect(await errorsOf(file)).toBe(
      `skerry: ${file} is a file, but this export needs a directory; use --format jsonl to write a file`,
    );
    const nowhere = join(folder, 'nowhere', 'all.jsonl');
    expect(await errorsOf(nowhere, '--format', 'jsonl')).toBe(
      `skerry: cannot write ${nowhere}: its directory does not exist`,
    );
    const below = join(file, 'copy');
    expect(await errorsOf(below)).toBe(`skerry: cannot write ${below}: a component of its path is not a directory`);
  });

  test("needs --format jsonl, even if the target's name ends in .jsonl", async () => {
    const target = join(folder, 'named.jsonl');
    const run = await kv(await startWith('k'), ['export', target]);
    expect([run.code, run.errors()]).toEqual([
      0,
      `${target} is a directory with one file per key; use --format jsonl to write a single file\n`,
    ]);
    expect(readFileSync(join(target, 'k'), 'utf8')).toBe('x');
  });

  test('is imported with --local by concurrent but bounded writes for the elements of a large set', async () => {
    const cli = await startCli();
    const elements = Array.from({ length: 700 }, (_, i) => String(10_000 + i));
    const line = JSON.stringify({ key: 's', type: 'set', elements });
    expect(await kv(cli, ['import', '-', '--local'], line)).toMatchObject({ code: 0 });
    expect((await cli.db.setOf('s').values({ consistent: false })).value).toEqual(elements);
    expect(cli.calls.openMax('setOf.add')).toBeGreaterThan(100);
    expect(cli.calls.openMax('setOf.add')).toBeLessThanOrEqual(512);
  });

  test('is imported without its lock and election keys, which no client would release', async () => {
    const from = await startWith('skerry/lock/backup');
    for (const key of ['skerry/election/main', 'skerry/last-log/web']) await from.db.set(key, 'x');
    const target = join(folder, 'holds');
    for (const args of [[target], [`${target}.jsonl`, '--format', 'jsonl']]) {
      expect(await kv(from, ['export', ...args])).toMatchObject({ code: 0 });
      const to = await startCli();
      const run = await kv(to, ['import', args[0] ?? '']);
      expect([run.code, await to.keys()]).toEqual([0, ['skerry/last-log/web']]);
      expect(run.errors()).toContain('left out 2: a lock or election key');
    }
  });

  test('is imported with the last value if several lines have the same key', async () => {
    const lines = Array.from({ length: 200 }, (_, i) => `{"key":"k","value":"${i}"}`).join('\n');
    const cli = await startCli();
    expect(await kv(cli, ['import', '-'], lines)).toMatchObject({ code: 0 });
    expect(await cli.text('k')).toBe('199');
  });

  test('fails to import if it is truncated, malformed or empty, and the error says where', async () => {
    const whole = (await kv(await difficult(), ['export', '-'])).printed();
    const cut = whole.split('\n').slice(0, 4).join('\n');
    const run = await kv(await startCli(), ['import', '-'], cut);
    expect([run.code, run.errors()]).toEqual([
      1,
      expect.stringMatching(
        /^The import is incomplete\. It imported 3 keys: [^]*\nskerry: .+: line 4: the export is truncated here: its end marker is missing\. Imported 3 keys/,
      ),
    ]);
    const other = await kv(await startCli(), ['import', '-'], '{"key":"a","value":"1"}\nb = 2\n');
    expect((await kv(await startCli(), ['import', '-'], '')).errors()).toBe(
      'skerry: nothing to import: the input is empty. Check that the export succeeded\n',
    );
    expect(other.errors()).toMatch(/ 1 key: a\nskerry: .+: line 2: .*\. Imported 1 key before the error\n$/);
  });
});

describe.each(['xz', 'zstd', 'bzip2'])('an export compressed with %s', (program) => {
  const packed = spawnSync(program, { input: '[{"key":"port","flags":0,"value":"ODA4MA=="}]' });
  test.skipIf(packed.status !== 0)('is imported unless it is truncated (skipped without the program)', async () => {
    const cli = await startCli();
    const cut = await kv(cli, ['import', '-'], packed.stdout.subarray(0, -3));
    expect([cut.code, cut.errors()]).toEqual([1, expect.stringContaining(`the ${program} data is truncated`)]);
    expect([(await kv(cli, ['import', '-'], packed.stdout)).code, await cli.text('port')]).toEqual([0, '8080']);
  });
});

describe('import and export of a directory', () => {
  test('an import of a mounted ConfigMap uses its key names, and follows only links inside the directory', async () => {
    const mount = join(folder, 'mount');
    mkdirSync(join(mount, '..2026_12_22'), { recursive: true });
    writeFileSync(join(mount, '..2026_12_22', 'mode'), 'fast');
    symlinkSync('..2026_12_22', join(mount, '..data'));
    symlinkSync('..data/mode', join(mount, 'mode'));
    mkdirSync(join(mount, 'more'));
    symlinkSync('..', join(mount, 'more', 'loop'));
    symlinkSync('/etc', join(mount, 'more', 'out'));
    const cli = await startCli();
    const run = await kv(cli, ['import', mount, '-v']);
    expect(await cli.keys()).toEqual(['mode']);
    expect(run.code).toBe(0);
    expect(run.errors()).toBe(
      `skipped ${mount}/more/loop: a symbolic link to one of its parent directories\n` +
        `skipped ${mount}/more/out: a symbolic link that points outside the directory\n`,
    );
  });

  test('an import of directories that link to each other follows each link once', async () => {
    const source = join(folder, 'packages');
    const names = ['a', 'b', 'c', 'd'];
    for (const name of names) mkdirSync(join(source, name), { recursive: true });
    for (const name of names) {
      writeFileSync(join(source, name, 'file'), name);
      for (const other of names) if (other !== name) symlinkSync(`../${other}`, join(source, name, other));
    }
    const cli = await startCli();
    expect(await kv(cli, ['import', source])).toMatchObject({ code: 0 });
    // Four direct files, plus three that each of the four directories links to.
    expect(await cli.keys()).toHaveLength(16);
    expect(await cli.text('a/b/file')).toBe('b');
  });

  test('an import omits version control data and excluded files, and counts skipped files by reason', async () => {
    const source = join(folder, 'source');
    mkdirSync(join(source, '.git'), { recursive: true });
    mkdirSync(join(source, 'cache'));
    for (const name of ['.git/config', 'cache/x', 'a.conf', 'b.bak']) writeFileSync(join(source, name), 'x');
    // A link with a harmless name still leads to the excluded file.
    symlinkSync('.git/config', join(source, 'settings'));
    for (const name of ['one.png', 'two.png']) writeFileSync(join(source, name), Buffer.of(0xff));
    const cli = await startCli();
    const run = await kv(cli, ['import', source, '--exclude', '*.bak', '--exclude', '/cache/']);
    expect(await cli.keys()).toEqual(['a.conf']);
    expect([run.code, run.printed(), run.errors()]).toEqual([
      4,
      'imported 1 key, 1 byte; skipped 2; left out 4\n',
      'skipped 2: not UTF-8 (use --bytes to include it)\n' +
        'left out 2: version control data (use --with-history to include it)\nleft out 2: --exclude\nuse -v to list them\n',
    ]);
    expect((await kv(cli, ['import', source, '--with-history', '--exclude', '*.png'])).code).toBe(0);
    expect(await cli.keys()).toContain('.git/config');
  });

  test('an export creates files that only their owner can read, and never writes through a symbolic link', async () => {
    const target = join(folder, 'target');
    const elsewhere = join(folder, 'elsewhere');
    mkdirSync(target);
    mkdirSync(elsewhere);
    writeFileSync(join(elsewhere, 'kept'), 'old');
    symlinkSync(join(elsewhere, 'kept'), join(target, 'k'));
    symlinkSync(elsewhere, join(target, 'sub'));
    const cli = await startCli();
    for (const key of ['k', 'sub/new', 'made/x']) await cli.db.set(key, 'new');
    const run = await kv(cli, ['export', target, '--overwrite', '-v']);
    expect(run.errors()).toBe('skipped sub/new: a symbolic link in its path points outside the directory\n');
    expect(readFileSync(join(elsewhere, 'kept'), 'utf8')).toBe('old');
    expect(readFileSync(join(target, 'k'), 'utf8')).toBe('new');
    expect([statSync(join(target, 'k')), statSync(join(target, 'made'))].map(({ mode }) => mode & 0o777)).toEqual([
      0o600, 0o700,
    ]);
  });

  test('an export over identical files exits with 0, and over a different file with 4', async () => {
    const target = join(folder, 'again');
    const cli = await startCli();
    await cli.db.set('k', 'same');
    expect((await kv(cli, ['export', target])).code).toBe(0);
    expect(await kv(cli, ['export', target])).toMatchObject({ code: 0 });
    await cli.db.set('k', 'other');
    expect(await kv(cli, ['export', target])).toMatchObject({ code: 4 });
  });
});
