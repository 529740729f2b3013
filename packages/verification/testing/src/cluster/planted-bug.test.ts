import { expect, it } from 'vitest';
import { plantBug } from '../machines/planted-bug.ts';
import { startVirtualCluster } from './virtual-cluster.ts';

it('plants a bug only on the chosen node, where it lasts until a corrected build starts', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
  const struck: string[] = [];
  const bug = plantBug(cluster, {
    kind: 'wrongBytes',
    on: ['us-1'],
    key: 'limit',
    value: '5000',
    stored: '4000',
    onStrike: ({ machine }) => struck.push(machine.name),
  });
  const [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
  const writeAndRead = async (): Promise<unknown> => {
    await cluster.finish(eu.set('limit', '5000', { regions: 'all' }));
    return (await cluster.finish(us.get('limit'))).value;
  };

  bug.correct();
  expect(await writeAndRead()).toBe('4000');
  expect(struck).toEqual(['us-1']);

  await cluster.restart('us');
  expect(await writeAndRead()).toBe('5000');
});
