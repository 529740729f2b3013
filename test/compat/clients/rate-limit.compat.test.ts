import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { outputOf } from '../../support/harness/program.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest } from '../lib/scenario.ts';
import { bothCommands } from './both-commands.ts';

const bootstrapToken = 'the-token-to-begin-with';

compatTest({ ...bothCommands, scenario: 'keep their locks above the rate limit' }, 'skerry', async (sandbox) => {
  const skerry = await sandbox.skerry({ sizes: [1], settings: { bootstrapToken } });
  const access = (...args: string[]): Promise<string> =>
    skerry.command(['access', ...args, '--access-token', bootstrapToken]);
  const role = ['role', 'set', 'jobs', '--allow', 'read,write,watch:jobs/'];
  await access(...role);
  const token = (await access('token', 'create', 'jobs', '--role', 'jobs')).trim();
  const [[etcd = ''], [consul = '']] = [skerry.endpoints('etcd'), skerry.endpoints('consul')];
  const env = {
    ETCDCTL_ENDPOINTS: etcd,
    ETCDCTL_USER: `jobs:${token}`,
    CONSUL_HTTP_ADDR: consul,
    CONSUL_HTTP_TOKEN: token,
  };
  const etcdctl = (...args: string[]): Promise<string> => sandbox.run([programPath('etcdctl'), ...args], { env });
  const kv = (key: string, method: string, secret: string): Promise<Response> =>
    fetch(`http://${consul}/v1/kv/${key}`, { method, headers: { 'x-consul-token': secret } });

  const hold = 'echo held; until [ -e release ]; do sleep 0.05; done; echo done';
  const holder = sandbox.start([programPath('consul'), 'lock', '-monitor-retry=0', '-n=2', 'jobs/consul', hold], {
    env,
  });
  await holder.prints('held');
  const [, lease = ''] = (await etcdctl('lease', 'grant', '600')).split(' ');
  await access(...role, '--requests-per-second', '1');
  for (let round = 0; round < 3; round++) {
    await holder.until('a read is refused', async () => (await kv('jobs/other', 'GET', token)).status === 429);
    // This write wakes the holder's blocking query.
    await kv('jobs/consul/other', 'PUT', bootstrapToken);
    expect(await etcdctl('lease', 'keep-alive', '--once', lease)).toContain('TTL(600)');
  }
  await access(...role);
  writeFileSync(join(sandbox.directory, 'release'), '');
  expect(await outputOf(holder)).toBe('held\ndone\n');
});
