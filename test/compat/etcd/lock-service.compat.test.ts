import { expect } from 'vitest';
import { outputOf } from '../../support/harness/program.ts';
import { programPath } from '../lib/programs.ts';
import { onBothServers } from '../lib/scenario.ts';

const row = { client: 'etcdctl', scenario: 'shares a lock with the Lock service', needs: ['etcdctl'] };

onBothServers('etcd', row, async (sandbox, { endpoint }) => {
  const post = async (path: string, body: object): Promise<Record<string, string>> => {
    const response = await fetch(`http://${endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    return (await response.json()) as Record<string, string>;
  };
  const queue = { key: btoa('nightly/'), range_end: btoa('nightly0'), count_only: true };
  const lock = async (lease: number): Promise<string> => {
    await post('lease/grant', { ID: lease, TTL: 600 });
    return atob((await post('lock/lock', { name: btoa('nightly'), lease }))['key'] ?? '');
  };

  expect(await lock(0x1a)).toBe('nightly/1a');
  const waiter = sandbox.start([programPath('etcdctl'), `--endpoints=${endpoint}`, 'lock', 'nightly', 'echo', 'held']);
  const untilQueued = (count: string): Promise<boolean> =>
    waiter.until(`${count} keys`, async () => (await post('kv/range', queue))['count'] === count);
  await untilQueued('2');
  const last = lock(-0x1b).then(async (key) => [key, (await post('kv/range', queue))['count']]);
  await untilQueued('3');
  expect(waiter.stdout).toBe('');
  await post('lock/unlock', { key: btoa('nightly/1a') });
  expect([await outputOf(waiter), await last]).toEqual(['held\n', ['nightly/-1b', '1']]);
});
