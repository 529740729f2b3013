import { describe, expect, it } from 'vitest';
import { errorAnswer, track } from '../testing/fake-cluster.ts';
import { ledRegion, sets } from '../testing/led-region.ts';

describe('the main node of a client', () => {
  it('stays the same when another node is the leader, which gets a separate connection', async () => {
    const region = ledRegion(['c', 'c', 'c', 'c']);
    const db = await region.connect({ endpoints: ['ws://a'] });
    await sets(region, db, 20);
    expect([db.connection?.node, region.last.node]).toEqual(['a', 'c']);
  });

  it('is replaced when its disk is full, but not constantly when all disks are full', async () => {
    const region = ledRegion(['a', 'a', 'a', 'a']);
    const db = await region.connect({ endpoints: ['ws://a'] });
    region.onRequest = () => errorAnswer('STORAGE_FULL');
    const refused = track(db.set('k', 'v', { blocking: false }));
    await region.host.advance(10);
    expect(db.connection?.node).toBe('b');
    for (let i = 0; i < 300; i++) {
      track(db.set('k', 'v', { blocking: false }));
      await region.host.advance(100);
    }
    expect(refused.done).toBe(true);
    expect(region.dials.length).toBeLessThan(10);
  });
});
