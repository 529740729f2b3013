import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { fixturePath, readJson } from './folders.ts';

/** The role `shop`, the issuer `corp` with its binding, and the binding of a deleted issuer. The JWT is valid nowhere else. */
const fixture = 'format-9-issuers';
const backup = join(fixturePath(fixture), 'backup.jsonl');

async function start() {
  const secure = await SecureRegion.start(['a'], { partitions: 1 });
  onTestFinished(() => secure.region.stop());
  const run = (line: string, token = bootstrapToken) =>
    skerry(secure.server.clientUrl, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: token } });
  await run('upgrade finalize');
  return { run };
}

test('a backup restores issuers and role bindings, and a JWT maps to the same identity as before the backup', async () => {
  const { run } = await start();
  const { token, self } = readJson<{ token: string; self: object }>(fixture, 'recorded.json');
  expect(await run(`backup restore ${backup} --as new --with-access`)).toEqual({
    code: 0,
    out: 'restored 0 keys\nrestored 1 role, 0 tokens, 1 issuer, 1 binding\n',
    err: 'Warning: skipping binding of-deleted, whose issuer or role was deleted\n',
  });
  expect(JSON.parse((await run('access self -o json', token)).out)).toMatchObject(self);
});
