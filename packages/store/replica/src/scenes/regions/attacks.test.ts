import { expect, it } from 'vitest';
import type { PeerMessage } from '../../messages/peer-message.ts';
import { encodeLinkFrame, type LinkMessage } from '../../regions/frames/link-message.ts';
import { defaultLimits } from '../../node/core-api.ts';
import type { Operation } from '@skerry/api';
import { del, hasRecord, connectOnly, update } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf, World } from '../../testing/world.ts';

// These scenarios come from a black-box review of the design.

const timing = { tombstoneKeepMs: 100 };

function start(): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1, 1], timing });
  world.awaitLeaders();
  world.run(1_000);
  world.ask('r1', set('j', '1'));
  world.until(() => world.isConverged());
  world.run(1_000);
  return world;
}

it('I11: a returning region does not restore a key that another evicted region deleted', () => {
  const world = start();
  world.cut('r1', 'r2');
  world.cut('r1', 'r3');
  world.ask('r3', set('k', '5'));
  world.until(() => valueOf(world.ask('r2', get('k'))) === '5', 10_000, 'r2 has it');
  world.ask('r2', del('k'));
  world.until(() => valueOf(world.ask('r3', get('k'))) === null, 10_000, 'r3 has the delete');
  world.run(2_000);
  world.ask('r1', { kind: 'evictRegion', region: world.regions[1]! });
  world.ask('r1', { kind: 'evictRegion', region: world.regions[2]! });
  world.ask('r1', del('j'));
  world.until(() => !hasRecord(world, 'r1', 'j'), 30_000, 'collection at r1');
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(5_000);
  for (const region of world.regions) expect([region, valueOf(world.ask(region, get('k')))]).toEqual([region, null]);
});

/**
 * r1 receives r2's delete of `k` without r3's `writes`, and collects the tombstone. The writes then reach r1, and the
 * key must stay deleted.
 */
function bringsWhatWasDeleted(writes: readonly Operation[], value: string, read: Operation): void {
  const world = start();
  const shown = (region: string): string | null => {
    const answer = world.ask(region, read);
    return answer.kind === 'key' && answer.view?.type === 'counter' ? answer.view.total : valueOf(answer);
  };
  world.cut('r1', 'r3');
  let l3 = 0;
  // For a while, r2 does not relay r3's log to r1.
  for (const { region, origin } of [...world.world('r3').core('n1').replicasForTests][0]!.state.regions.list())
    if (region === 'r3') l3 = origin;
  world.passes = (from, to, m) => !(from === 'r2' && to === 'r1' && m.kind === 'entries' && m.origin === l3);
  for (const write of writes) world.ask('r3', write);
  world.until(() => shown('r2') === value, 10_000, 'r2 has it');
  world.ask('r2', del('k'));
  world.until(() => hasRecord(world, 'r1', 'k') && shown('r3') === null, 10_000, 'tombstone at r1');
  world.run(1_000);
  world.cut('r2', 'r3');
  world.cut('r1', 'r2');
  world.ask('r1', { kind: 'evictRegion', region: world.regions[2]! });
  world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'collected');
  world.heal();
  world.cut('r2', 'r3');
  world.cut('r1', 'r2');
  world.run(5_000);
  world.passes = () => true;
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(5_000);
  for (const region of world.regions) expect([region, shown(region)]).toEqual([region, null]);
}

it('I11: a returning region does not restore a key whose delete arrived without the write that it deleted', () => {
  bringsWhatWasDeleted([set('k', '5')], '5', get('k'));
});

// The delete refers to the increments as one sum, whose individual dots are unknown (state/values/unseen-removals.ts).
it.each([1, 2])(
  'I11: a returning region does not restore a counter whose delete arrived without its %i increments',
  (count) => {
    const add = update('k', { type: 'counter', action: 'add', amount: 1 });
    bringsWhatWasDeleted(
      Array.from({ length: count }, () => add),
      String(count),
      { kind: 'read', key: 'k', type: 'counter', consistent: true },
    );
  },
);

it('I11: values that arrive by anti-entropy after a newer heartbeat from the same region are requested again', () => {
  const world = new RegionsWorld({ nodes: [1, 1, 1], timing, limits: { ...defaultLimits, regionLogBytesMax: 400 } });
  world.awaitLeaders();
  world.run(1_000);
  world.ask('r2', set('k', '1'));
  world.until(() => world.isConverged());
  world.run(2_000);
  connectOnly(world);
  connectOnly(world, 'r2r3');
  for (let i = 0; i < 20; i++) world.ask('r3', set(`other${i}`, 'x'.repeat(100)));
  world.run(3_000);
  connectOnly(world);
  world.ask('r1', { kind: 'evictRegion', region: world.regions[2]! });
  world.ask('r1', del('k'));
  world.run(3_000);
  const held: LinkMessage[] = [];
  world.passes = (from, to, m) => {
    if (from === 'r2' && to === 'r1' && m.kind === 'values') {
      held.push(m);
      return false;
    }
    if (from === 'r1' && to === 'r2' && m.kind === 'valuesAsk' && held.length > 0) return false;
    if (from === 'r1' && to === 'r2' && m.kind === 'entries' && held.length === 0) return false;
    return true;
  };
  connectOnly(world, 'r1r2');
  world.until(() => held.length > 0, 20_000, 'values');
  expect(
    held.flatMap((m) => (m.kind === 'values' ? m.values.map(({ key, value }) => `${key}:${value !== null}`) : [])),
  ).toContain('k:true');
  const frames = held.map((m) => encodeLinkFrame(0 as never, m));
  const t0 = world.nowMs;
  world.until(() => !hasRecord(world, 'r1', 'k') && !hasRecord(world, 'r2', 'k'), 15_000, 'collected');
  const took = world.nowMs - t0;
  expect(took).toBeLessThan(18_000);
  for (const frame of frames)
    world.world('r1').linkEvent('n1' as never, (core, now) => core.receiveFrame('r2' as never, frame, now));
  world.run(500);
  world.passes = () => true;
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(5_000);
  for (const region of world.regions)
    expect([took, region, valueOf(world.ask(region, get('k')))]).toEqual([took, region, null]);
});

for (const edges of ['r1r2 r2r3 r3r1', 'r1r2 r1r3 r2r1 r2r3'])
  it(`I9, I11: no write or delete is lost when all regions are partitioned and evict one another: ${edges}`, () => {
    const world = start();
    for (const z of world.regions) world.ask(z, set(`g${z}`, '1'));
    world.until(() => world.isConverged());
    connectOnly(world);
    for (const z of world.regions) {
      world.ask(z, set(`k${z}`, '1'));
      world.ask(z, del(`g${z}`));
    }
    for (const edge of edges.split(' '))
      world.ask(edge.slice(0, 2), { kind: 'evictRegion', region: edge.slice(2) as never });
    world.run(1_000);
    world.heal();
    world.until(() => world.isConverged(), 60_000, 'convergence');
    world.run(2_000);
    for (const z of world.regions) {
      expect([`k${z}`, valueOf(world.ask('r1', get(`k${z}`)))]).toEqual([`k${z}`, '1']);
      expect([`g${z}`, valueOf(world.ask('r1', get(`g${z}`)))]).toEqual([`g${z}`, null]);
    }
  });

it('a read with r: 2 ignores responses about another key that were requested before its node restarted (etcd #20418)', () => {
  const world = new World();
  world.awaitLeader();
  world.settle(world.call('n1', set('a', 'of a')));
  world.run(500);
  // n1 requests the other replicas' views of `a`, and their responses are delayed.
  const late: { from: string; message: PeerMessage }[] = [];
  world.passes = (from, to, message) => {
    if (to !== 'n1' || message.kind !== 'replicaView') return true;
    late.push({ from, message });
    return false;
  };
  world.call('n1', { kind: 'get', key: 'a', consistent: false, r: 2 }, { client: 'c' });
  world.run(50);
  expect(late.length).toBeGreaterThan(0);
  world.crash('n1');
  world.run(100);
  world.start('n1');
  world.passes = () => true;
  const call = world.call('n1', { kind: 'get', key: 'b', consistent: false, r: 2 }, { client: 'd' });
  for (const { from, message } of late) world.linkEvent('n1', (core, now) => core.receive(from as never, message, now));

  expect(valueOf(world.settle(call))).toBe(null);
});
