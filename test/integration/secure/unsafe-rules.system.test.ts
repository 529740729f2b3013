import { generateKeyPairSync } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { KeyServer } from '../../../packages/apps/server/src/testing/key-server.ts';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { skerry } from '../../support/harness/in-process.ts';

async function start() {
  const secure = await SecureRegion.start(['a'], { partitions: 1 });
  onTestFinished(() => secure.region.stop());
  const run = (line: string, { input = '', token = bootstrapToken } = {}) =>
    skerry(secure.server.clientUrl, line.split(' '), { input, env: { SKERRY_ACCESS_TOKEN: token } });
  return { secure, run };
}

const refused = (cause: string) => ({ code: 1, err: expect.stringMatching(`${cause}.*--allow-unsafe`) });

test('an identity rule that admits strangers needs --allow-unsafe when it changes, and a restore keeps it', async () => {
  const [provider, { secure, run }, fresh] = await Promise.all([KeyServer.start(), start(), start()]);
  onTestFinished(provider.stop);
  const issuer = `access issuer set ci --url ${provider.url} --audience skerry`;
  const binding = 'access binding set deploy --issuer ci --claim repository_id=1 --role shop';
  for (const line of ['access role set shop --allow read,bypass,schema:shop/', issuer, 'kv set shop/a 1'])
    await run(line);

  expect(await run(binding)).toMatchObject(refused('pull_request_target'));
  const body = { issuer: 'ci', claims: [{ name: 'aud', value: 'skerry' }], roles: ['shop'] };
  expect(await secure.http('PUT /v1/access/bindings/all', { body })).toMatchObject({ status: 400 });
  expect((await secure.http('GET /v1/access')).body['bindings']).toEqual([]);
  expect(await run(`${binding} --allow-unsafe`)).toMatchObject({ code: 0 });
  expect(await run(binding)).toMatchObject({ code: 0, err: expect.stringContaining('pull_request_target') });
  expect(await run(`${binding} --claim ref=refs/heads/main`)).toMatchObject(refused('pull_request_target'));

  const { out: input } = await run('backup save - --with-access');
  const token = await fresh.secure.token('writer', [{ prefix: '', allow: ['read', 'write'] }]);
  const merge = 'backup restore - --mode merge';
  const lacksOperate = { code: 2, err: expect.stringMatching(/may reuse revisions.*--reuse-revisions/) };
  expect(await fresh.run(merge, { input, token })).toMatchObject(lacksOperate);
  expect(await fresh.run(`${merge} --reuse-revisions`, { input, token })).toMatchObject({ code: 0 });
  expect(await fresh.run(`${merge} --with-access`, { input })).toMatchObject({ code: 0 });
  const { roles, bindings } = (await secure.http('GET /v1/access')).body;
  const restored = (await fresh.secure.http('GET /v1/access')).body;
  expect(restored).toMatchObject({ bindings, roles: expect.arrayContaining(roles as object[]) });

  await run('access binding set main --issuer ci --claim ref=refs/heads/main --role shop');
  const keys = { keys: [generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' })] };
  const gitHub = { url: 'https://token.actions.githubusercontent.com', audience: 'skerry', jwks: keys };
  expect(await secure.http('PUT /v1/access/issuers/ci', { body: gitHub })).toMatchObject({
    status: 400,
    body: { detail: expect.stringMatching(/^main: .*every repository.*allowUnsafe=true/) },
  });
  expect(await run(`${issuer} --client-id a --client-secret \${SECRET}`)).toMatchObject(refused('unexpanded'));
});
