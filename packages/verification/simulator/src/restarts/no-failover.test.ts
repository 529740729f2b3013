import { followPrefix } from '@skerry/config';
import { expect, it } from 'vitest';
import { textOf } from '../fleet/values.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

it('an instance without failover takes a slot once its region is back, although its client is still connected to another one', async () => {
  const cluster = new ScriptedCluster(2, { timing: { tickMs: 50 }, isNew: true });
  const timing = { regionGoneMs: 150, returnAfterMs: 600_000, idleMs: 500 };
  const [client] = await cluster.clients([1], { failover: false, timing });
  await cluster.finish(client.set('app/a', '1'));
  const runs: string[] = [];
  const follower = followPrefix(client, {
    prefix: 'app/',
    instance: 'web-1',
    maxUnavailable: 1,
    minHealthyMs: 0,
    health: () => true,
    activate: ({ values }) => void runs.push(textOf(values.get('a') ?? '')),
  });
  await cluster.run(2_000);
  cluster.destroy(1);
  await cluster.run(4_000);
  cluster.set(1, 'heal');
  cluster.disconnect(client)();
  await cluster.finish(client.set('app/a', '2'));
  await cluster.run(5_000);
  expect(client.connection?.region).toBe('r2');
  expect({ runs, withoutSlot: follower.status.withoutSlot }).toEqual({ runs: ['1', '2'], withoutSlot: undefined });
});
