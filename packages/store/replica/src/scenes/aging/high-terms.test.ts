import type { Operation } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import { expect, test } from 'vitest';
import { stateOf } from '../../testing/aging.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { setOn } from '../../testing/splits.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const element = utf8Encode('e');
const update = (key: string, change: Extract<Operation, { kind: 'update' }>['change']): Operation => ({
  kind: 'update',
  key,
  change,
  consistent: true,
});

// Each term skips 2^24 dots, so these terms take the dots past 32, 40 and 48 bits.
test.each([2 ** 8, 2 ** 16, 2 ** 24])(
  'two regions converge after the Raft term in one of them has risen by %i',
  (terms) => {
    const world = new RegionsWorld({ nodes: [3, 1] });
    world.awaitLeaders();
    world.run(1_000);
    const write = (region: string, operation: Operation): void =>
      expect(world.ask(region, operation)).toMatchObject({ outcome: 'applied' });
    write('r1', update('count', { type: 'counter', action: 'add', amount: 1 }));
    const first = world.world('r1');
    first.passes = (_, __, sent) => {
      if (sent.kind !== 'raft') return true;
      Object.assign(sent.message, { term: sent.message.term + terms });
      first.passes = () => true;
      return true;
    };
    write('r1', set('k', 'before'));
    world.run(2_000);

    write('r1', set('k', 'v'));
    write('r1', update('count', { type: 'counter', action: 'add', amount: 2 }));
    write('r1', update('set', { type: 'set', action: 'add', element }));
    write('r1', { kind: 'leaseGrant', lease: 'l', ttlMs: 300, key: 'leased' });
    write('r1', setOn('l', 'leased'));
    expect(stateOf(first, 0, first.awaitLeader()).header.lastDot).toBeGreaterThan(terms * 2 ** 24);
    world.run(1_000);
    write('r2', update('set', { type: 'set', action: 'remove', element }));
    world.until(() => world.isConverged());
    for (const region of ['r1', 'r2']) {
      expect([valueOf(world.ask(region, get('k'))), valueOf(world.ask(region, get('leased')))]).toEqual(['v', null]);
      const read = (key: string, type: 'counter' | 'set') =>
        world.ask(region, { kind: 'read', key, type, consistent: true });
      expect(read('count', 'counter')).toMatchObject({ view: { total: '3' } });
      expect(read('set', 'set')).not.toMatchObject({ view: { elements: [element] } });
    }
  },
);
