import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { connect } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryFolder } from '../../../packages/apps/cli/src/testing/fake-node.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';
import { expectBalancedBackups } from './backup-transfers.ts';

test('every backup taken during concurrent transfers preserves the total balance if one node has all partitions', async () => {
  const endpoint = endpointOf(await startRegion(['a', 'b', 'c'], { partitions: 4 }), 'a');
  const db = await connect({ endpoints: [endpoint] });
  onTestFinished(() => db.close());
  expect(await expectBalancedBackups(endpoint, db)).toEqual([1, 1, 1]);
});

test('a backup can be saved and restored through pipes, and includes roles and tokens only with --with-access', async () => {
  const bootstrapToken = 'a-token-for-this-test-only-0123456789';
  const env = { SKERRY_ACCESS_TOKEN: bootstrapToken };
  const region = await startRegion(['a'], { bootstrapToken });
  const source = endpointOf(region, 'a');
  const target = endpointOf(await startRegion(['a'], { bootstrapToken }), 'a');
  const run = (endpoint: string, line: string, input: string | Uint8Array = ''): ReturnType<typeof skerry> =>
    skerry(endpoint, line.split(' '), { env, input });
  await run(source, 'access role set app --allow read:app/');
  await run(source, 'set app/mode fast');
  const token = (await run(source, 'access token create shop --role app')).out.trim();

  const plain = (await run(source, 'backup save -')).out;
  expect(plain).not.toContain('hash');
  expect(region.logLines.filter((line) => line.includes('backup'))).toHaveLength(1);
  expect((await run(target, 'backup verify -', gzipSync(plain))).out).toMatch(/^whole: 1 key of/);
  expect((await run(target, 'backup restore - --as new --with-access', plain)).err).toContain('saved without');
  expect((await run(target, 'backup restore - --as new', plain.slice(0, -100))).code).toBe(1);

  using folder = temporaryFolder();
  const pipe = join(folder.path, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const [saved, full] = await Promise.all([run(source, `backup save ${pipe} --with-access`), readFile(pipe, 'utf8')]);
  expect(saved.out).toBe('saved 1 key, 1 role, 1 token of region-1\n');
  expect(full).toMatch(/^{"skerry":"backup","format":1,/);
  expect(full).not.toContain(token.slice(-43));

  const read = (): ReturnType<typeof skerry> =>
    skerry(target, ['get', 'app/mode'], { env: { SKERRY_ACCESS_TOKEN: token } });
  expect((await run(target, 'backup restore - --as new', full)).err).toContain('To restore them, use --with-access');
  expect((await run(target, 'access ls')).out).not.toContain('shop');
  const [restored] = await Promise.all([
    run(target, `backup restore ${pipe} --mode merge --with-access`),
    writeFile(pipe, gzipSync(full)),
  ]);
  expect(restored.out).toBe('restored 0 keys; 1 already existed\nrestored 1 role, 1 token\n');
  expect(await read()).toMatchObject({ code: 0, out: 'fast\n' });
  const write = await skerry(target, ['set', 'app/mode', 'slow'], { env: { SKERRY_ACCESS_TOKEN: token } });
  expect(write.err).toContain('FORBIDDEN');
});
