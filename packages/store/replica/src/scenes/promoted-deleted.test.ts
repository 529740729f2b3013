import { utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import type { Operation, ValueChange } from '@skerry/api';
import { del, hasRecord, update } from '../testing/evictions.ts';
import { RegionsWorld } from '../testing/regions-world.ts';
import { set } from '../testing/world.ts';

/*
 * A disconnected node of r2 makes a quorum-less write to a key while r1 deletes that key. r1 collects the tombstone. r2
 * keeps it, because r1's positions reach it late. The write is then promoted in r2, which has the tombstone, and
 * replicated to r1, which does not. No region is evicted.
 */
function promotedOn(first: ValueChange, late: ValueChange): { then: unknown[]; after: unknown[] } {
  const world = new RegionsWorld({ nodes: [1, 3], timing: { tombstoneKeepMs: 100 } });
  const shown = (): unknown[] =>
    world.regions.map((region) => {
      const answer = world.ask(region, { kind: 'read', key: 'k', type: first.type, consistent: true });
      return answer.kind === 'key' ? (answer.view ?? null) : answer;
    });
  world.awaitLeaders();
  world.run(1_000);
  for (const region of world.regions) world.ask(region, set(`by-${region}`, '1'));
  world.ask('r1', update('k', first));
  world.until(() => world.isConverged());
  world.run(2_000);
  const r2 = world.world('r2');
  const away = r2.names.find((name) => name !== r2.leader())!;
  r2.isolate(away);
  const operation: Operation = { kind: 'update', key: 'k', change: late, consistent: false };
  const answer = world.ask('r2', operation, { node: away });
  if (answer.kind !== 'key' || answer.receipt === undefined) throw new Error(JSON.stringify(answer));
  world.run(200);
  // r2 does not learn r1's positions.
  world.passes = (_from, to, m) => !(to === 'r2' && m.kind === 'beat');
  world.ask('r1', del('k'));
  world.until(() => !hasRecord(world, 'r1', 'k'), 20_000, 'r1 forgets it');
  // r1 cannot run anti-entropy with r2 for the next three seconds either.
  world.passes = (_from, to, m) => !(to === 'r2' && m.kind === 'beat') && !(to === 'r1' && m.kind === 'digests');
  r2.heal();
  world.run(1_500);
  const then = shown();
  world.passes = (_from, to, m) => !(to === 'r1' && m.kind === 'digests');
  world.run(1_500);
  world.passes = () => true;
  world.until(() => world.isConverged());
  world.run(10_000);
  return { then, after: shown() };
}

it('I9, I11: promoting a change to a deleted document does not recreate it in a region that has collected the tombstone', () => {
  const change = (text: string): ValueChange => ({
    type: 'document',
    action: 'change',
    bytes: utf8Encode(text),
    operations: 1,
  });
  const { then, after } = promotedOn(change('first'), change('late'));
  expect({ then, after }).toEqual({ then: [null, null], after: [null, null] });
});

it("I9, I11: promoting a disable that predates the flag's delete does not recreate it in a region that has collected the tombstone", () => {
  const { then, after } = promotedOn({ type: 'flag', action: 'enable' }, { type: 'flag', action: 'disable' });
  expect({ then, after }).toEqual({ then: [null, null], after: [null, null] });
});

it('I11: promoting a change to a deleted document does not recreate it after every node has collected the tombstone', () => {
  const world = new RegionsWorld({ nodes: [3], timing: { tombstoneKeepMs: 100 } });
  world.awaitLeaders();
  const change = (text: string): ValueChange => ({
    type: 'document',
    action: 'change',
    bytes: utf8Encode(text),
    operations: 1,
  });
  world.ask('r1', update('k', change('first')));
  world.run(1_000);
  const r1 = world.world('r1');
  const away = r1.names.find((name) => name !== r1.leader())!;
  const leader = r1.leader()!;
  r1.isolate(away);
  world.ask('r1', { kind: 'update', key: 'k', change: change('late'), consistent: false }, { node: away });
  world.ask('r1', del('k'), { node: leader });
  world.run(5_000);
  r1.heal();
  world.run(3_000);
  const read = world.ask('r1', { kind: 'read', key: 'k', type: 'document', consistent: true });
  expect(read.kind === 'key' && (read.view ?? null)).toBeNull();
});
