import { describe, expect, test } from 'vitest';
import { clusterOf, nodesOf, silence, statusOf } from './testing/statuses.ts';
import { emptyCluster, isForTrying, regionNames, told } from './cluster.ts';

const shape = { a: 3, b: 1 };

describe("the console's cluster model", () => {
  test('learns all nodes from one response, and does not mark unpolled nodes as unreachable', () => {
    const cluster = told(emptyCluster, { kind: 'answered', status: statusOf(shape, 'a-1'), isHost: true });
    expect(cluster.nodes.map(({ name }) => name)).toEqual(nodesOf(shape));
    expect(cluster.nodes.map(({ silentSinceMs }) => silentSinceMs)).toEqual([null, null, null, null]);
    expect([cluster.host, cluster.guide]).toEqual(['a/a-1', 'a/a-1']);
  });

  test('switches to another node when its default node stops responding, and does not switch back', () => {
    const moved = silence(clusterOf(shape), 'a-1');
    expect(moved.guide).toBe('a/a-2');
    const back = told(moved, { kind: 'answered', status: statusOf(shape, 'a-1'), isHost: true });
    expect([back.guide, back.lostSinceMs]).toEqual(['a/a-2', null]);
    expect(silence(clusterOf(shape), 'a-1', 'a-2', 'a-3').guide).toBe('b/b-1');
  });

  test('records since when no node has responded, until one responds again', () => {
    const lost = silence(clusterOf(shape), ...nodesOf(shape));
    expect(lost.lostSinceMs).toBe(1_000);
    expect(told(lost, { kind: 'answered', status: statusOf(shape, 'b-1'), isHost: false })).toMatchObject({
      lostSinceMs: null,
      guide: 'b/b-1',
    });
    expect(told(emptyCluster, { kind: 'silent', id: null, atMs: 7 }).lostSinceMs).toBe(7);
  });

  test('forgets a node that its own region no longer lists', () => {
    const fewer = { a: 2, b: 1 };
    const cluster = told(clusterOf(shape), { kind: 'answered', status: statusOf(fewer, 'a-1'), isHost: true });
    expect(cluster.nodes.map(({ name }) => name)).toEqual(nodesOf(fewer));
    const older = told(cluster, { kind: 'answered', status: statusOf(fewer, 'b-1'), isHost: false });
    expect(older.nodes.map(({ name }) => name)).toEqual(nodesOf(fewer));
  });

  test('offers the fault demonstrations only if every node has fault injection enabled', () => {
    expect(isForTrying(emptyCluster)).toBe(false);
    expect(isForTrying(clusterOf(shape))).toBe(true);
    expect(isForTrying(clusterOf(shape, { 'b-1': { faultInjection: false } }))).toBe(false);
  });

  test('keeps nodes of different regions apart if they have the same name', () => {
    const twins = ['a', 'b'].map((region) => ({ ...statusOf(shape, 'a-1'), region, node: 'n1', regions: [] }));
    const cluster = twins.reduce(
      (state, status) => told(state, { kind: 'answered', status, isHost: false }),
      emptyCluster,
    );
    expect(cluster.nodes.map(({ id }) => id)).toEqual(['a/n1', 'b/n1']);
  });

  test('sorts region names numerically, with r-2 before r-10', () => {
    expect(regionNames(clusterOf({ 'r-10': 1, 'r-2': 1 }))).toEqual(['r-2', 'r-10']);
  });
});
