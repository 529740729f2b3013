import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { skerryBin } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';
import { runOn } from './dev-commands.ts';

let dev: DevProcess;

beforeAll(async () => {
  dev = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1']);
  await dev.ready();
});

afterAll(() => dev.stop());

test('importing a JSON Lines export restores deleted keys of several types, and merges into an existing document', async () => {
  const db = await connect({ endpoints: [dev.nodes()[0]?.client ?? ''] });
  const note = db.document<{ lines: string[]; n?: number }>('note');
  await Promise.all([
    ...['a', 'a/b', 'x/', 'a//b', 'line\nbreak'].map((key) => db.set(key, `of ${key}`)),
    db.txn({ then: [{ set: 'bytes', value: Uint8Array.of(0xff, 0), flags: '18446744073709551615' }] }),
    db.counter('count').add(-9_007_199_254_740_991n),
    db.counter('zero').add(0),
    db.setOf('tags').add('red'),
    db.setOf('empty').add('gone'),
    db.flag('off').disable(),
    db.multi('owner').set('anna'),
  ]);
  await db.multi('owner').set('ben');
  await db.setOf('empty').remove('gone');
  await note.change((draft) => void (draft.lines = ['bread']));
  await note.change((draft) => void draft.lines.push('milk'));

  const [first, second] = [join(dev.folder, 'first.jsonl'), join(dev.folder, 'second.jsonl')];
  const exported = {
    code: 0,
    out: expect.stringMatching(/^exported 13 keys, \d+ bytes; skipped 0\n$/) as string,
    err: '',
  };
  expect(await runOn(dev, 'kv', 'export', first, '--format', 'jsonl')).toEqual(exported);
  expect(await runOn(dev, 'kv', 'del', '', '--prefix', '--all', '--yes')).toMatchObject({ out: 'deleted 13 keys\n' });
  expect(await runOn(dev, 'kv', 'import', first)).toMatchObject({ code: 0 });
  expect(await runOn(dev, 'kv', 'export', second, '--format', 'jsonl')).toEqual(exported);
  expect(readFileSync(second, 'utf8')).toBe(readFileSync(first, 'utf8'));
  expect(readFileSync(second, 'utf8')).toContain('"consulFlags":"18446744073709551615"');

  // The export includes the document's history, so an import merges with later edits.
  await note.change((draft) => void draft.lines.push('eggs'));
  expect(await runOn(dev, 'kv', 'import', first)).toMatchObject({ code: 0 });
  expect((await note.get()).value).toEqual({ lines: ['bread', 'milk', 'eggs'] });
  await db.close();
});

test.each([
  ['set', 'k', '-'],
  ['import', '-'],
])('Ctrl-C stops kv %s while it waits for standard input', async (...words) => {
  const child = spawn(process.execPath, [skerryBin, 'kv', ...words], {
    env: { ...process.env, SKERRY_DATA: dev.folder },
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const ended = once(child, 'exit');
  // This exceeds the buffer of a pipe, so the write completes only once the command is reading.
  await new Promise((resolve) => child.stdin.write(Buffer.alloc(1_024 * 1_024, '\n'), resolve));
  child.kill('SIGINT');
  expect(await ended).toEqual([1, null]);
});
