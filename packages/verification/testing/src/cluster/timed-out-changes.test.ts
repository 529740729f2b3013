import type { Client, SkerryError } from '@skerry/client';
import { expect, it } from 'vitest';
import { startVirtualCluster } from './virtual-cluster.ts';

const inTime = { blocking: false, timeoutMs: 200 } as const;
const learner = { node: 'eu-9', peerUrl: 'ws://eu-9:1', clientUrl: '', adminUrl: '', learner: true, replica: null };

const changes: Readonly<Record<string, (db: Client) => Promise<unknown>>> = {
  changeMembers: (db) => db.changeMembers({ add: [learner as never], ...inTime }),
  transferLeadership: (db) => db.transferLeadership({ partition: 0, ...inTime }),
  addRegion: (db) => db.addRegion('asia', ['ws://asia-1:1'], inTime),
  evictRegion: (db) => db.evictRegion('us', inTime),
  setVoting: (db) => db.setVoting('us', false, inTime),
  forceVoters: (db) => db.forceVoters('us', { voting: false, ...inTime }),
  setHistory: (db) => db.setHistory(false, inTime),
};

it('an administrative change that times out is indefinite, because it can still take effect (I8)', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 3, us: 1 } });
  const db = await cluster.connect('eu');
  const leader = (await cluster.finish(db.status())).partitions[0]?.leader;
  const followers = cluster.nodes('eu').filter((node) => node !== leader);
  for (const node of followers) cluster.stop(node);
  await cluster.finish(db.status());

  const results = Object.entries(changes).map(([name, change]) =>
    change(db).catch(({ code, definite }: SkerryError) => ({ name, code, definite })),
  );
  expect(await cluster.finish(Promise.all(results))).toEqual(
    Object.keys(changes).map((name) => ({ name, code: 'TIMEOUT', definite: false })),
  );
});
