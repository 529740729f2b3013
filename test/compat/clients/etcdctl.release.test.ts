import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { outputOf, type Program } from '../../support/harness/program.ts';
import { programPath } from '../lib/programs.ts';
import { onBothServers, type Sandbox } from '../lib/scenario.ts';

const client = { client: 'etcdctl', needs: ['etcdctl'] };

class Etcdctl {
  readonly #sandbox: Sandbox;
  readonly #command: readonly string[];

  constructor(sandbox: Sandbox, endpoints: readonly string[]) {
    this.#sandbox = sandbox;
    this.#command = [
      programPath('etcdctl'),
      `--endpoints=${endpoints.join(',')}`,
      '--dial-timeout=30s',
      '--command-timeout=30s',
    ];
  }

  start(...args: string[]): Program {
    return this.#sandbox.start([...this.#command, ...args]);
  }

  run(...args: string[]): Promise<string> {
    return outputOf(this.start(...args));
  }

  txn(input: string): Promise<string> {
    return this.#sandbox.run([...this.#command, 'txn'], { input });
  }

  async count(prefix: string): Promise<number> {
    const { count = 0 } = JSON.parse(await this.run('get', '--prefix', prefix, '-w', 'json')) as { count?: number };
    return count;
  }
}

onBothServers(
  'etcd',
  { ...client, scenario: 'writes, reads, compares, deletes and compacts keys' },
  async (sandbox, { endpoints }) => {
    const etcdctl = new Etcdctl(sandbox, endpoints);
    expect(await etcdctl.run('put', 'app/mode', 'fast')).toBe('OK\n');
    expect(await etcdctl.run('put', 'app/mode', 'slow', '--prev-kv')).toBe('OK\napp/mode\nfast\n');
    await etcdctl.run('put', 'app/host', 'north');
    expect(await etcdctl.run('get', '--prefix', 'app/')).toBe('app/host\nnorth\napp/mode\nslow\n');
    expect(await etcdctl.run('get', 'app/mode', '--rev=2')).toBe('app/mode\nfast\n');

    const swap = 'value("app/mode") = "slow"\n\nput app/mode safe\n\nget app/mode\n\n';
    expect(await etcdctl.txn(swap)).toBe('SUCCESS\n\nOK\n');
    expect(await etcdctl.txn(swap)).toBe('FAILURE\n\napp/mode\nsafe\n');

    expect(await etcdctl.run('del', '--prefix', 'app/')).toBe('2\n');
    await etcdctl.run('compact', '3');
    expect(await etcdctl.start('get', 'app/mode', '--rev=2').ended).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('required revision has been compacted'),
    });
  },
);

onBothServers(
  'etcd',
  { ...client, scenario: 'lists members and checks their health' },
  async (sandbox, { endpoint, endpoints }) => {
    const etcdctl = new Etcdctl(sandbox, [endpoint]);
    const members = await etcdctl.run('member', 'list');
    for (const member of endpoints) expect(members).toContain(`http://${member}`);
    const health = JSON.parse(await etcdctl.run('endpoint', 'health', '--cluster', '-w', 'json')) as unknown;
    expect(health).toMatchObject(endpoints.map(() => ({ health: true })));
    expect(await etcdctl.run('endpoint', 'status')).toContain(endpoint);
  },
);

onBothServers(
  'etcd',
  { ...client, scenario: 'watches a prefix from a past revision' },
  async (sandbox, { endpoints }) => {
    const etcdctl = new Etcdctl(sandbox, endpoints);
    await etcdctl.run('put', 'app/mode', 'fast');
    const watch = etcdctl.start('watch', '--prefix', 'app/', '--rev=1', '--prev-kv');
    await watch.prints('fast');
    await etcdctl.run('put', 'other', 'ignored');
    await etcdctl.run('put', 'app/mode', 'slow');
    await etcdctl.run('del', 'app/mode');
    await watch.prints('DELETE\napp/mode\nslow\napp/mode\n\n');
    expect(watch.stdout).toBe(
      'PUT\napp/mode\nfast\nPUT\napp/mode\nfast\napp/mode\nslow\nDELETE\napp/mode\nslow\napp/mode\n\n',
    );
  },
);

onBothServers(
  'etcd',
  { ...client, scenario: 'renews, revokes and outlives leases' },
  async (sandbox, { endpoints }) => {
    const etcdctl = new Etcdctl(sandbox, endpoints);
    const grant = async (seconds: number): Promise<string> =>
      (await etcdctl.run('lease', 'grant', `${seconds}`)).split(' ')[1] ?? '';
    const lease = await grant(600);
    await etcdctl.run('put', 'workers/a', 'up', `--lease=${lease}`);
    expect(await etcdctl.run('lease', 'list')).toBe(`found 1 leases\n${lease}\n`);
    expect(await etcdctl.run('lease', 'timetolive', lease, '--keys')).toMatch(/TTL\(600s\), .*keys\(\[workers\/a\]\)/);
    expect(await etcdctl.run('lease', 'keep-alive', '--once', lease)).toContain('keepalived with TTL(600)');
    await etcdctl.run('lease', 'revoke', lease);
    expect(await etcdctl.count('workers/')).toBe(0);

    const short = await grant(2);
    await expect
      .poll(() => etcdctl.run('lease', 'timetolive', short), { timeout: 60_000, interval: 500 })
      .toContain('already expired');
  },
);

onBothServers('etcd', { ...client, scenario: 'passes a lock to a waiting process' }, async (sandbox, { endpoints }) => {
  const etcdctl = new Etcdctl(sandbox, endpoints);
  const lock = (script: string): Program => etcdctl.start('lock', '--ttl=60', 'nightly', '--', 'sh', '-c', script);
  const holder = lock('echo first; until [ -e release ]; do sleep 0.05; done; touch released');
  await holder.prints('first');
  const waiter = lock('ls released');
  await waiter.until('the second process to queue', async () => (await etcdctl.count('nightly/')) === 2);
  writeFileSync(join(sandbox.directory, 'release'), '');
  await outputOf(holder);
  expect(await outputOf(waiter)).toBe('released\n');
  expect(await etcdctl.count('nightly/')).toBe(0);
});

onBothServers(
  'etcd',
  { ...client, scenario: 'elects the next candidate when the leader resigns' },
  async (sandbox, { endpoints }) => {
    const etcdctl = new Etcdctl(sandbox, endpoints);
    const first = etcdctl.start('elect', 'scheduler', 'north');
    await first.prints('north');
    const observer = etcdctl.start('elect', '--listen', 'scheduler');
    await observer.prints('north');
    const second = etcdctl.start('elect', 'scheduler', 'south');
    await second.until('the second candidate to queue', async () => (await etcdctl.count('scheduler/')) === 2);
    expect(second.stdout).toBe('');
    first.signal('SIGINT');
    await second.prints('south');
    await observer.prints('south');
  },
);
