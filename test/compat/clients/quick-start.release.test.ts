import { expect } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest } from '../lib/scenario.ts';
import { bothCommands } from './both-commands.ts';

compatTest(
  { ...bothCommands, scenario: 'share keys, but not locks, across the regions of skerry dev' },
  'skerry',
  async (sandbox) => {
    const basePort = await freeBasePort();
    const dev = new DevProcess(basePort, ['--regions', '2', '--etcd', '--consul']);
    sandbox.defer(() => dev.stop());
    await dev.ready();
    const address = (defaultPort: number): string => `127.0.0.1:${defaultPort - 7_000 + basePort}`;
    const etcdctl = (port: number, ...args: string[]): string[] => [
      programPath('etcdctl'),
      '--endpoints',
      address(port),
      ...args,
    ];
    const consul = programPath('consul');

    // These are the README's three commands. Replication is asynchronous, so the second one may come too early.
    expect(await sandbox.run(etcdctl(7113, 'put', 'app/mode', 'fast'))).toBe('OK\n');
    await expect
      .poll(() => sandbox.run([consul, 'kv', 'get', '-http-addr', address(7214), 'app/mode']), { timeout: 60_000 })
      .toBe('fast\n');
    expect(await dev.skerry('kv', 'history', 'app/mode')).toMatchObject({
      code: 0,
      out: expect.stringContaining('fast'),
    });

    // Region 1 is the lock region of every key. Both clients show the reason why region 2 refuses.
    const locks = (etcdPort: number, consulPort: number): string[][] => [
      etcdctl(etcdPort, 'lock', 'jobs/etcd', 'echo', 'held'),
      [consul, 'lock', '-http-addr', address(consulPort), 'jobs/consul', 'echo held'],
    ];
    for (const lock of locks(7113, 7114)) expect(await sandbox.run(lock)).toBe('held\n');
    for (const lock of locks(7213, 7214))
      expect(await sandbox.start(lock).ended).toMatchObject({
        code: 1,
        stdout: '',
        stderr: expect.stringMatching(/region-1.*lock-region/),
      });
  },
);
