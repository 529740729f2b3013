import { expect, it } from 'vitest';
import type { Answer, Operation } from '@skerry/api';
import { k0, k1, k2, region } from '../testing/spanning.ts';
import { set, World } from '../testing/world.ts';

/*
 * A client accumulates the pages of a state until the last one. It must not keep a key that was deleted between two
 * pages.
 */

const all: Operation = { kind: 'watch', key: '', prefix: true, cursor: '' } as unknown as Operation;

/** The keys that a client has after these responses, or null if it must restart the watch. */
function known(answers: readonly Answer[]): string[] | null {
  const keys = new Set<string>();
  for (const answer of answers) {
    if (answer.kind !== 'watch') return null;
    for (const { key, value } of answer.events) {
      if (value === null) keys.delete(key);
      else keys.add(key);
    }
  }
  return [...keys].toSorted();
}

const isLast = (answer: Answer): boolean => answer.kind === 'watch' && answer.reset === 'last';

it('a watch ends with an error if a snapshot is installed between two pages of its initial state', () => {
  const world = new World({ limits: { logKeepEntries: 10 } });
  world.awaitLeader();
  for (let i = 0; i < 10; i++) world.settle(world.call('n1', set(`k${i}`, 'x'.repeat(100_000))));
  world.run(100);
  world.watchersRead = false;
  const watch = world.call('n3', all);
  world.until(() => watch.answers.length > 0);
  expect(known(watch.answers)).toContain('k0');
  world.isolate('n3');
  world.until(() => world.leader() !== null && world.leader() !== 'n3');
  world.settle(world.call('n1', { kind: 'delete', key: 'k0', consistent: true }));
  for (let i = 0; i < 100; i++) world.settle(world.call('n1', set('k1', String(i))));
  world.heal();
  world.until(() => watch.answers.length > 1);
  expect(watch.answers.at(-1)).toMatchObject({ kind: 'error', code: 'NO_LEADER' });

  world.watchersRead = true;
  const again = world.call('n3', all);
  world.until(() => again.answers.some(isLast));
  expect(known(again.answers)).not.toContain('k0');
});

it('a watch whose initial state needs a node that is down pauses, and completes when that node is back', () => {
  const world = region({ nodeCount: 4, replication: 1 });
  for (const key of [k0, k1, k2]) world.settle(world.call('n1', set(key, 'v')));
  const holderOf = (partition: number): string | undefined => {
    const names = world.names.filter((name) => world.core(name).replicasForTests[partition]!.hasState);
    return names.length === 1 ? names[0] : undefined;
  };
  world.until(() => holderOf(1) !== undefined && holderOf(2) !== undefined, 60_000);
  world.run(1_500);
  const [away, there] = [holderOf(1)!, holderOf(2)!];
  const asked = world.names.find((name) => name !== away && name !== there)!;
  world.crash(away);
  const watch = world.call(asked, all);
  world.run(1_000);
  const told = watch.answers.length;
  world.settle(world.call(asked, { kind: 'delete', key: k0, consistent: true }));
  world.run(1_000);
  expect(watch.answers).toHaveLength(told);
  world.start(away);
  world.until(() => watch.answers.some(isLast));
  world.until(() => known(watch.answers)?.includes(k0) !== true);
  expect(known(watch.answers)).toEqual([k1, k2].toSorted());
});
