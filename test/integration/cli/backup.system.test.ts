import { createHash } from 'node:crypto';
import { createReadStream, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { connect, type Client } from '@skerry/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readBackup } from '../../../packages/apps/cli/src/commands/backup/read.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';
import { runOn } from './dev-commands.ts';

let dev: DevProcess;
let db: Client;
let file: string;

beforeAll(async () => {
  dev = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1']);
  await dev.ready();
  db = await connect({ endpoints: [dev.nodes()[0]?.client ?? ''] });
  await Promise.all([
    ...['a', 'a/b', 'a//b', 'line\nbreak', 'app/mode'].map((key) => db.set(key, `of ${key}`)),
    db.txn({ then: [{ set: 'bytes', value: Uint8Array.of(0xff, 0), flags: '18446744073709551615' }] }),
    db.counter('count').add(-9_007_199_254_740_991n),
    db.setOf('tags').add('red'),
    db.flag('off').disable(),
    db.boundedCounter('stock').add(5),
    db.multi('owner').set('anna'),
    db.document<{ lines: string[] }>('note').change((draft) => void (draft.lines = ['bread'])),
  ]);
  const lease = await db.lease(60_000, { key: 'hangs' });
  await db.set('hangs', 'on a lease', { lease: lease.id });
  file = join(dev.folder, 'backup.jsonl');
  expect(await runOn(dev, 'backup', 'save', file)).toEqual({
    code: 0,
    out: 'saved 13 keys of region-1\n',
    err: '',
  });
}, 60_000);

afterAll(async () => {
  await db?.close();
  await dev.stop();
});

async function readThrough(path: string): Promise<void> {
  for await (const _ of readBackup({ name: path, bytes: () => createReadStream(path) }));
}

const contents = async () => (await runOn(dev, 'kv', 'export', '-')).out;

describe('a backup', () => {
  test('can be saved when the last write was a no-op', async () => {
    await db.delete('not there');
    expect(await runOn(dev, 'backup', 'save', join(dev.folder, 'after.jsonl'))).toMatchObject({ code: 0, err: '' });
  });

  test('restores the Consul flags of a key', async () => {
    await db.delete('bytes');
    expect(await runOn(dev, 'backup', 'restore', file, '--mode', 'merge')).toMatchObject({ code: 0 });
    expect((await db.list('bytes')).entries).toMatchObject([{ flags: '18446744073709551615' }]);
  });

  test('has mode 600, and passes verification both plain and compressed with gzip', async () => {
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const packed = `${file}.gz`;
    writeFileSync(packed, gzipSync(readFileSync(file)));
    for (const each of [file, packed])
      expect(await runOn(dev, 'backup', 'verify', each)).toMatchObject({
        code: 0,
        out: expect.stringMatching(/^whole: 13 keys of region-1 in skerry-dev, \d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC\n$/),
      });
    const { version } = await db.get('a');
    expect((await runOn(dev, 'backup', 'ls', file, '--prefix', 'a')).out).toContain(`${version}  a\n`);
  });

  test('restores only missing keys with --mode merge, and all saved values with --mode rewind', async () => {
    const before = await contents();
    await db.delete('a');
    await db.delete('tags');
    await db.set('a/b', 'newer');
    await db.counter('count').add(1);
    const restored = await runOn(dev, 'backup', 'restore', file, '--mode', 'merge');
    expect(restored).toEqual({
      code: 0,
      err: '',
      out: 'restored 2 keys; 10 already existed; 1 skipped (attached to a lease)\n',
    });
    expect((await db.get('a')).value).toBe('of a');
    expect((await db.get('a/b')).value).toBe('newer');
    expect((await db.counter('count').get()).value).toBe(-9_007_199_254_740_990n);

    await db.set('later', 'than the backup');
    await db.delete('off');
    await db.set('off', 'another type');
    expect(await runOn(dev, 'backup', 'restore', file, '--mode', 'rewind')).toMatchObject({ code: 2 });
    expect(await runOn(dev, 'backup', 'restore', file, '--mode', 'rewind', '--yes')).toMatchObject({ code: 0 });
    expect(await contents()).toBe(before);
  });

  test('rewinds only the keys under --prefix', async () => {
    await db.set('app/mode', 'slow');
    await db.set('app/new', 'x');
    await db.set('a', 'changed');
    const rewind = ['backup', 'restore', file, '--mode', 'rewind', '--prefix', 'app/', '--yes'];
    expect(await runOn(dev, ...rewind)).toMatchObject({ out: 'restored 1 key; 1 deleted (not in the backup)\n' });
    expect((await db.get('app/mode')).value).toBe('of app/mode');
    expect((await db.get('app/new')).value).toBe(null);
    expect((await db.get('a')).value).toBe('changed');
  });

  test('that is corrupt or truncated is refused with the position of the damage, and changes nothing', async () => {
    const before = await contents();
    const bytes = readFileSync(file);
    const lines = bytes.toString('latin1').split('\n');
    const flipped = Buffer.from(bytes);
    // A letter in the value of the first key.
    const at = lines.slice(0, 2).join('\n').length + 30;
    flipped.writeUInt8(flipped.readUInt8(at) ^ 1, at);
    const bad = join(dev.folder, 'bad.jsonl');
    const cases: [Buffer, RegExp][] = [
      [flipped, /is corrupt between lines 1 and \d+/],
      [bytes.subarray(0, bytes.length - 20), /is corrupt between lines 1 and \d+/],
      [Buffer.from(`${lines.slice(0, 5).join('\n')}\n`), /is truncated after line 5/],
      [
        Buffer.from('{"skerry":"backup","format":3}\n'),
        /has format 3, but this version of skerry reads only formats 1 and 2/,
      ],
      [Buffer.from('PK'), /is not a Skerry backup/],
      [Buffer.from(''), /is empty/],
    ];
    for (const [content, why] of cases) {
      writeFileSync(bad, content);
      for (const words of [
        ['verify', bad],
        ['restore', bad, '--mode', 'rewind', '--yes'],
      ])
        expect(await runOn(dev, 'backup', ...words)).toMatchObject({ code: 1, err: expect.stringMatching(why) });
    }
    expect(await contents()).toBe(before);
  });

  test('is refused if it is truncated after any line, or comes from another cluster', async () => {
    const text = readFileSync(file, 'utf8');
    const bad = join(dev.folder, 'cut.jsonl');
    const ends = [...text.matchAll(/\n/g)].map(({ index }) => index + 1);
    for (const end of ends.slice(0, -1)) {
      writeFileSync(bad, text.slice(0, end));
      await expect(readThrough(bad), `after ${end} bytes`).rejects.toThrow('is truncated after line');
    }
    const foreign = text.replace('"cluster":"skerry-dev"', '"cluster":"another"');
    const sum = createHash('sha256')
      .update(foreign.slice(0, foreign.lastIndexOf('{')))
      .digest('hex');
    writeFileSync(bad, foreign.replace(/[0-9a-f]{64}"}\n$/, `${sum}"}\n`));
    const merge = ['backup', 'restore', bad, '--mode', 'merge'];
    expect(await runOn(dev, ...merge)).toMatchObject({
      code: 2,
      err: expect.stringContaining('a backup of cluster another'),
    });
    expect(await runOn(dev, ...merge, '--other-cluster')).toMatchObject({ code: 0 });
  });

  test('does not replace an existing file without --overwrite, and reports a full disk', async () => {
    expect(await runOn(dev, 'backup', 'save', file)).toMatchObject({
      code: 1,
      err: expect.stringContaining('--overwrite'),
    });
    // Every write to it fails as on a full disk.
    expect(await runOn(dev, 'backup', 'save', '/dev/full')).toMatchObject({
      code: 1,
      err: 'skerry: cannot write /dev/full: the disk is full\n',
    });
  });

  test('can be restored with --as new only into an empty region', async () => {
    expect(await runOn(dev, 'backup', 'restore', file, '--as', 'new')).toMatchObject({
      code: 1,
      err: expect.stringContaining('this region has keys'),
    });
    await runOn(dev, 'kv', 'del', '', '--prefix', '--all', '--yes');
    expect(await runOn(dev, 'backup', 'restore', file, '--as', 'new')).toMatchObject({ code: 0 });
    expect((await db.get('a')).value).toBe('of a');
  });
});
