import { join } from 'node:path';
import { expect } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { outputOf, type Program } from '../../support/harness/program.ts';
import { freeBasePort } from '../../support/ports.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest } from '../lib/scenario.ts';
import { bothCommands } from './both-commands.ts';

const bootstrapToken = 'the-token-to-begin-with';

compatTest(
  { ...bothCommands, scenario: 'connect with TLS, and stay within the rules of their token' },
  'skerry',
  async (sandbox) => {
    const basePort = await freeBasePort();
    const flags = ['--regions', '1', '--nodes', '1', '--tls', '--etcd', '--consul'];
    const dev = new DevProcess(basePort, flags, { SKERRY_BOOTSTRAP_TOKEN: bootstrapToken });
    sandbox.defer(() => dev.stop());
    await dev.ready();
    dev.commandEnv = { SKERRY_ACCESS_TOKEN: bootstrapToken };
    expect(await dev.skerry('access', 'role', 'set', 'shop', '--allow', 'read,write,watch:shop/')).toMatchObject({
      code: 0,
    });
    const token = (await dev.skerry('access', 'token', 'create', 'shop', '--role', 'shop')).out.trim();

    const ca = join(dev.folder, 'certs', 'ca.pem');
    const env = {
      ETCDCTL_ENDPOINTS: `https://127.0.0.1:${basePort + 113}`,
      ETCDCTL_CACERT: ca,
      ETCDCTL_DIAL_TIMEOUT: '30s',
      ETCDCTL_COMMAND_TIMEOUT: '30s',
      CONSUL_HTTP_ADDR: `https://127.0.0.1:${basePort + 114}`,
      CONSUL_CACERT: ca,
    };
    const etcdctl = (secret: string, ...args: string[]): Program =>
      sandbox.start([programPath('etcdctl'), `--user=shop:${secret}`, ...args], { env });
    const consul = (secret: string, ...args: string[]): Program =>
      sandbox.start([programPath('consul'), ...args], { env: { ...env, CONSUL_HTTP_TOKEN: secret } });

    const watch = etcdctl(token, 'watch', '--prefix', 'shop/', '--rev=1');
    await outputOf(consul(token, 'kv', 'put', 'shop/mode', 'open'));
    await watch.prints('open');
    await outputOf(etcdctl(token, 'put', 'shop/mode', 'closed'));
    expect(await outputOf(consul(token, 'kv', 'get', 'shop/mode'))).toBe('closed\n');
    expect(await outputOf(etcdctl(token, 'lock', 'shop/etcd', 'echo', 'held'))).toBe('held\n');
    expect(await outputOf(consul(token, 'lock', 'shop/consul', 'echo held'))).toBe('held\n');

    const refusals = [
      [etcdctl(token, 'put', 'bank/mode', 'open'), 'etcdserver: permission denied'],
      [etcdctl('mistyped', 'get', 'shop/mode'), 'etcdserver: authentication failed'],
      [consul(token, 'kv', 'put', 'bank/mode', 'open'), 'response code: 403'],
      [consul('mistyped', 'kv', 'get', 'shop/mode'), 'response code: 403'],
    ] as const;
    for (const [program, reason] of refusals) await expect(outputOf(program)).rejects.toThrow(reason);
  },
);
