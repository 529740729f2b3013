import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { expect, test } from 'vitest';
import { freeBasePort } from '../../lib/ports.ts';
import { DevProcess } from './dev-process.ts';

test('a backup of partitions that are spread over nodes restores every key, and fails verification if a part is missing or repeated', async () => {
  const flags = ['--regions', '1', '--nodes', '4', '--replication', '3', '--partitions', '8'];
  const dev = new DevProcess(await freeBasePort(), flags);
  try {
    await dev.ready();
    const db = await connect({ endpoints: dev.nodes().map(({ client }) => client) });
    const keys = Array.from({ length: 60 }, (_, i) => `k${i}`);
    await Promise.all(keys.map((key) => db.set(key, `of ${key}`)));
    const isSpread = async () => (await db.status()).partitions.some(({ role }) => role === 'elsewhere');
    while (!(await isSpread()));
    const file = join(dev.folder, 'backup.jsonl');
    expect(await dev.skerry('backup', 'save', file)).toEqual({ code: 0, out: 'saved 60 keys of region-1\n', err: '' });

    const text = readFileSync(file, 'utf8');
    const heads = [...text.matchAll(/^{"skerry":"backup".*$/gm)];
    expect(heads.length).toBeGreaterThan(1);
    const bad = join(dev.folder, 'bad.jsonl');
    for (const { index } of heads.slice(1)) {
      writeFileSync(bad, text.slice(0, index));
      expect(await dev.skerry('backup', 'verify', bad)).toMatchObject({
        code: 1,
        err: expect.stringMatching(/is truncated after line \d+: partitions [\d, ]+ are missing/),
      });
    }
    writeFileSync(bad, text + text.slice(heads.at(-1)?.index));
    expect(await dev.skerry('backup', 'verify', bad)).toMatchObject({
      code: 1,
      err: expect.stringContaining('unexpected data after the end marker'),
    });

    await Promise.all(keys.map((key) => db.delete(key)));
    expect(await dev.skerry('backup', 'restore', file, '--mode', 'merge')).toMatchObject({
      out: 'restored 60 keys\n',
    });
    for (const key of keys) expect((await db.get(key)).value).toBe(`of ${key}`);
    await db.close();
  } finally {
    await dev.stop();
  }
});
