import { describe, expect, it } from 'vitest';
import type { After, Answer, Operation } from '@skerry/api';
import { k1, region } from '../testing/spanning.ts';
import { get, set, swap, valueOf, versionIn, World } from '../testing/world.ts';

const list: Operation = { kind: 'list', prefix: '', after: '', limit: 10, consistent: false, keysOnly: false };

function afterOf(world: World, node: string, waitMs: number | null): After {
  const { partitions } = world.core(node).status.seen();
  return { waitMs, partitions: partitions.map(({ partition, positions }) => ({ partition, positions, dots: [] })) };
}

/** Sets up a partitioned follower that lacks the value "new". */
function lagging(): { world: World; leader: string; node: string; written: Answer } {
  const world = new World();
  const leader = world.awaitLeader();
  world.settle(world.call(leader, set('k', 'old')));
  world.run(500);
  const node = world.names.find((name) => name !== leader)!;
  world.isolate(node);
  world.setClock(leader, 400);
  return { world, leader, node, written: world.settle(world.call(leader, set('k', 'new'))) };
}

describe("a write that waits until its node has caught up with the client's session", () => {
  it('gets a later timestamp than a write that the session has seen', () => {
    const { world, leader, node, written } = lagging();
    const write = world.call(node, set('k', 'later', false), { after: afterOf(world, leader, 1_000) });
    world.heal();
    expect(versionIn(world.settle(write)) > versionIn(written)).toBe(true);
  });

  it('is not overtaken by later writes of its client, and does not delay other clients', () => {
    const { world, leader, node } = lagging();
    const first = world.call(node, set('k', 'first', false), { after: afterOf(world, leader, 1_000) });
    const second = world.call(node, set('k', 'second', false));
    world.settle(world.call(node, set('other', 'v', false), { client: 'b' }), 20);
    expect([first.answer, second.answer]).toEqual([undefined, undefined]);
    world.settle(second, 300);
    expect(first.answer).toMatchObject({ valid: true, behind: true });
    expect(valueOf(world.settle(world.call(node, get('k', false))))).toBe('second');
  });

  it('stops waiting in time for a later write of its client to meet its deadline', () => {
    const { world, leader, node } = lagging();
    world.call(node, swap('other', 'v', null), { after: afterOf(world, leader, null) });
    const later = world.call(node, set('k', 'v', false), { timeoutMs: 200 });
    expect(world.settle(later, 200)).toMatchObject({ valid: true });
  });

  it('releases later writes when it is cancelled, and never takes effect', () => {
    const { world, leader, node } = lagging();
    const first = world.call(node, set('cancelled', 'v', false), { after: afterOf(world, leader, null) });
    const second = world.call(node, set('k', 'v', false));
    world.cancel(node, first);
    world.settle(second, 30);
    world.run(500);
    expect(valueOf(world.settle(world.call(node, get('cancelled', false))))).toBeNull();
  });
});

it('with `once`, a node waits for a write that a session has seen only in the first request, and then reports `behind` immediately', () => {
  const { world, leader, node } = lagging();
  const after = { ...afterOf(world, leader, 500), once: true } as const;
  const waitedMs = (given: After): number => {
    const startMs = world.nowMs;
    expect(world.settle(world.call(node, list, { after: given }))).toMatchObject({ behind: true });
    return world.nowMs - startMs;
  };
  expect(waitedMs(after)).toBeGreaterThanOrEqual(500);
  expect(waitedMs(after)).toBeLessThan(10);
  expect(waitedMs(afterOf(world, leader, 500))).toBeGreaterThanOrEqual(500);
});

it('a session token does not cover a pending write that the session read from another client, as docs/guarantees.md warns', () => {
  const { world, leader, node } = lagging();
  world.settle(world.call(node, set('pending', 'v', false), { client: 'b' }));
  expect(valueOf(world.settle(world.call(node, get('pending', false))))).toBe('v');
  const moved = world.settle(world.call(leader, get('pending', false), { after: afterOf(world, node, 100) }));
  expect(moved).toMatchObject({ valid: true, value: null });
  expect(moved).not.toHaveProperty('behind');
});

describe("a watch at a node that lags behind the client's session", () => {
  const pagesOf = (cursor: string | null): Answer[] => {
    const { world, leader, node } = lagging();
    const watch = world.call(
      node,
      { kind: 'watch', key: 'k', prefix: false, cursor },
      { after: afterOf(world, leader, 100) },
    );
    expect(world.settle(watch)).toMatchObject({ behind: true });
    world.heal();
    world.run(2_000);
    expect(watch.answer).not.toHaveProperty('behind');
    return watch.answers;
  };

  it('sends the initial state again when the node has caught up', () => {
    const states = pagesOf('').filter((page) => page.kind === 'watch' && page.reset === 'last');
    expect(states.map((page) => 'behind' in page)).toEqual([true, false]);
  });

  it('sends each change once, and no initial state, if it asked only for new changes', () => {
    const pages = pagesOf(null).filter((page) => page.kind === 'watch');
    expect(pages.flatMap(({ events }) => events)).toHaveLength(1);
    expect(pages.filter(({ reset }) => reset !== undefined)).toEqual([]);
  });
});

describe('a node that forwards requests for a partition that it does not host', () => {
  /** Returns a node that has no replica of `k1`, and has written "old" to it. */
  function forwarding(): { world: World; node: string } {
    const world = region({ nodeCount: 4, replication: 3 });
    const outsider = (): string | undefined =>
      world.names.find((name) => !world.core(name).replicasForTests[1]!.hasState);
    world.until(() => outsider() !== undefined && world.leader(1) !== null, 60_000);
    world.run(1_500);
    const node = outsider()!;
    world.settle(world.call(node, set(k1, 'old')));
    return { world, node };
  }

  it('starts a watch without `behind` if the replicas are current, even with no time to catch up', () => {
    const { world, node } = forwarding();
    world.run(500);
    const watch = world.call(
      node,
      { kind: 'watch', key: k1, prefix: false, cursor: '' },
      { after: afterOf(world, node, 0) },
    );
    expect(world.settle(watch, 100)).toMatchObject({ kind: 'watch' });
    expect(watch.answers.filter((page) => 'behind' in page)).toEqual([]);
  });

  it('makes every kind of operation wait at the replicas for the writes that its session has seen', () => {
    const { world, node } = forwarding();
    const [seen] = afterOf(world, node, null).partitions.filter(({ partition }) => partition === 1);
    const positions = seen!.positions.map(({ origin, sequence }) => ({ origin, sequence: sequence + 1 }));
    const next = (waitMs: number): After => ({ waitMs, partitions: [{ partition: 1, positions, dots: [] }] });
    const operations = [get(k1), get(k1, false), list, swap(k1, 'v', 'neither')];
    const callAll = (waitMs: number) =>
      operations.map((operation) => world.call(node, operation, { after: next(waitMs) }));
    for (const call of callAll(100)) expect(world.settle(call)).toMatchObject({ behind: true });
    const waiting = callAll(900);
    world.run(100);
    world.call(node, set(k1, 'new'), { client: 'b' });
    for (const call of waiting) {
      const answer = world.settle(call);
      expect(answer).not.toHaveProperty('behind');
      expect(answer.kind === 'list' ? answer.entries[0] : answer).toMatchObject({
        value: new TextEncoder().encode('new'),
      });
    }
  });
});
