import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { json, text } from 'node:stream/consumers';
import { expect } from 'vitest';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { startApiServer } from '../lib/kube-apiserver.ts';
import { compatTest } from '../lib/scenario.ts';

const accounts = '/api/v1/namespaces/shop/serviceaccounts';
const row = {
  client: 'kube-apiserver',
  scenario: 'issues a service account token that reads its prefix and nothing else',
  needs: ['kube-apiserver'],
};

compatTest(row, 'skerry', async (sandbox) => {
  const storage = await sandbox.skerry({ sizes: [1], protocols: ['etcd'] });
  const { url, send, program } = await startApiServer(sandbox, storage.endpoints('etcd'));
  const secure = await SecureRegion.start(['a'], { partitions: 1 });
  sandbox.defer(() => secure.region.stop());
  const run = (line: string, env: Record<string, string>): Promise<CommandResult> =>
    skerry(secure.server.clientUrl, line.split(' '), { env });
  const admin = (line: string): Promise<CommandResult> => run(line, { SKERRY_ACCESS_TOKEN: bootstrapToken });
  const asPod = async (account: string, audience: string, line: string): Promise<CommandResult> => {
    const response = await send(`${accounts}/${account}/token`, { spec: { audiences: [audience] } });
    const file = join(sandbox.directory, 'token');
    writeFileSync(file, ((await json(response)) as { status: { token: string } }).status.token);
    return run(line, { SKERRY_ACCESS_TOKEN_FILE: file });
  };

  await text(await send('/api/v1/namespaces', { metadata: { name: 'shop' } }));
  for (const name of ['web', 'other']) await text(await send(accounts, { metadata: { name } }));
  const keys = join(sandbox.directory, 'jwks.json');
  writeFileSync(keys, await text(await send('/openid/v1/jwks')));
  for (const key of ['shop/mode', 'billing/rate']) await admin(`set ${key} value`);
  await admin('access role set shop --allow read:shop/');
  const issuer = `access issuer set k8s --url ${url} --audience skerry`;
  await program.until('the finalization', async () => (await admin(`${issuer} --jwks-file ${keys}`)).code === 0);
  await admin('access binding set shop --issuer k8s --claim sub=system:serviceaccount:shop:web --role shop');

  expect((await asPod('web', 'skerry', 'get shop/mode')).out.trim()).toBe('value');
  expect((await asPod('web', 'skerry', 'ls --keys-only')).out).toBe('shop/mode\n');
  for (const line of ['get billing/rate', 'set shop/mode x', 'access ls'])
    expect((await asPod('web', 'skerry', line)).err).toContain('FORBIDDEN');
  expect((await asPod('other', 'skerry', 'get shop/mode')).err).toContain('no binding matches');
  expect((await asPod('web', url, 'get shop/mode')).err).toContain('wrong audience');

  // The nodes can also fetch the keys, if they trust the cluster's CA and it lets them.
  await text(
    await send('/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
      metadata: { name: 'discovery' },
      roleRef: {
        apiGroup: 'rbac.authorization.k8s.io',
        kind: 'ClusterRole',
        name: 'system:service-account-issuer-discovery',
      },
      subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'Group', name: 'system:unauthenticated' }],
    }),
  );
  expect((await admin(issuer)).err).toContain('self-signed certificate');
  expect((await asPod('web', 'skerry', 'get shop/mode')).err).toContain('no current signing keys');
  const withCa = `${issuer} --ca-file ${join(sandbox.directory, 'apiserver.crt')}`;
  await program.until('the role binding', async () => (await admin(withCa)).err === '');
  await admin('access binding set shop --issuer k8s --claim kubernetes.io.namespace=shop --role shop');
  expect((await asPod('other', 'skerry', 'get shop/mode')).out.trim()).toBe('value');
});
