import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { outputOf, type Program } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest } from '../lib/scenario.ts';
import { bothCommands } from './both-commands.ts';

compatTest(
  { ...bothCommands, scenario: 'keep their locks and watches when the leader is killed' },
  'skerry',
  async (sandbox) => {
    const skerry = await sandbox.skerry();
    const region = skerry.region();
    const leader = await region.leader();
    const [follower = leader] = region.others(leader);
    // An etcd client knows all nodes. A Consul client has one address, so its node must survive.
    const env = {
      ETCDCTL_ENDPOINTS: skerry.endpoints('etcd').join(','),
      ETCDCTL_COMMAND_TIMEOUT: '30s',
      CONSUL_HTTP_ADDR: skerry.endpointOf('consul', follower),
    };
    const etcdctl = (...args: string[]): Program => sandbox.start([programPath('etcdctl'), ...args], { env });
    const consul = (...args: string[]): Program => sandbox.start([programPath('consul'), ...args], { env });

    await outputOf(etcdctl('put', 'app/mode', 'before'));
    const etcdWatch = etcdctl('watch', 'app/mode', '--rev=1');
    const consulWatch = consul('watch', '-type=key', '-key=app/mode', 'cat');
    const hold = 'echo held; until [ -e release ]; do sleep 0.05; done; echo done';
    // Without retries, `consul lock` gives up its lock at the first error of its blocking query.
    const holders = [
      etcdctl('lock', 'jobs/etcd', '--', 'sh', '-c', hold),
      consul('lock', '-monitor-retry=0', 'jobs/consul', hold),
    ];
    for (const holder of holders) await holder.prints('held');
    await etcdWatch.prints('before');
    await consulWatch.prints(btoa('before'));
    const locks = await outputOf(consul('kv', 'get', '-recurse', '-detailed', 'jobs/'));

    await leader.kill();
    await region.ready();
    await outputOf(consul('kv', 'put', 'app/mode', 'after'));
    await etcdWatch.prints('after');
    await consulWatch.prints(btoa('after'));
    expect(etcdWatch.stdout).toBe('PUT\napp/mode\nbefore\nPUT\napp/mode\nafter\n');
    expect(await outputOf(consul('kv', 'get', '-recurse', '-detailed', 'jobs/'))).toBe(locks);
    writeFileSync(join(sandbox.directory, 'release'), '');
    for (const holder of holders) expect(await outputOf(holder)).toBe('held\ndone\n');
  },
);

compatTest(
  { ...bothCommands, scenario: 'exchange a write through a watch that starts during an election' },
  'skerry',
  async (sandbox) => {
    const skerry = await sandbox.skerry();
    const region = skerry.region();
    const leader = await region.leader();
    const [follower = leader, other = leader] = region.others(leader);
    const env = {
      ETCDCTL_ENDPOINTS: skerry.endpointOf('etcd', follower),
      CONSUL_HTTP_ADDR: skerry.endpointOf('consul', follower),
    };
    const put = (value: string): Promise<string> =>
      outputOf(sandbox.start([programPath('consul'), 'kv', 'put', 'app/mode', value], { env }));
    await put('before');

    // The election lasts until the paused node resumes.
    other.pause();
    await leader.kill();
    await until('the election', async () => (await follower.status())?.partitions[0]?.leader === null);
    const watch = sandbox.start([programPath('etcdctl'), 'watch', 'app/mode', '--rev=1'], { env });
    await watch.prints('before').finally(() => other.resume());
    await put('after');
    await watch.prints('after');
    expect(watch.stdout).toBe('PUT\napp/mode\nbefore\nPUT\napp/mode\nafter\n');
  },
);
