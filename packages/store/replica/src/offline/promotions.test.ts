import type { ClientRequest } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { get, set, valueOf, World } from '../testing/world.ts';

type Operation = ClientRequest['operation'];

/** One Raft round through a follower fits into this time. */
const roundMs = 12;

describe.each(['leader', 'follower'])('quorum-less writes on a %s', (role) => {
  function start() {
    const world = new World();
    const leader = world.awaitLeader();
    world.run(500);
    const [follower = leader, other = leader] = world.names.filter((name) => name !== leader);
    const node = role === 'leader' ? leader : follower;
    const status = () => world.core(node).status.node().partitions[0];
    const call = (operation: Operation, msMax?: number) => world.settle(world.call(node, operation), msMax);
    return { world, other, status, call };
  }

  it('share one log entry per 25 ms in a series, and the last one reaches the other nodes', () => {
    const { world, other, status, call } = start();
    const [endMs, before] = [world.nowMs + 500, status()?.commit ?? 0];
    while (world.nowMs < endMs) call(set('k', 'v', false));
    expect((status()?.commit ?? Infinity) - before).toBeLessThanOrEqual(500 / 25 + 1);
    call(set('k', 'last', false));
    world.run(35 + roundMs);
    expect(valueOf(world.settle(world.call(other, get('k', false))))).toBe('last');
  });

  it('are promoted immediately if they are rare', () => {
    const { world, status, call } = start();
    for (let count = 0; count < 5; count++) {
      call(set('k', 'v', false));
      world.run(roundMs);
      expect(status()?.pending).toBe(0);
      world.run(25);
    }
  });

  it.each<[string, (receipt: string) => Operation]>([
    ['a consistent read', () => get('k')],
    ['a consistent write', () => set('k', 'third')],
    ['a listing', () => ({ kind: 'list', prefix: '', after: '', limit: 9, keysOnly: true, consistent: true })],
    ['a wait for the receipt', (receipt) => ({ kind: 'receipt', receipt, wait: true })],
    ['a write to three replicas', () => ({ ...set('k', 'third', false), w: 3 })],
  ])('do not make %s wait for their batch', (_, operationOf) => {
    const { world, status, call } = start();
    const latencyAfter = (pauseMs: number): number => {
      world.run(100 - (world.nowMs % 10));
      call(set('k', 'first', false));
      world.until(() => status()?.pending === 0);
      world.run(pauseMs);
      const answer = call(set('k', 'second', false));
      const startMs = world.nowMs;
      call(operationOf(answer.kind === 'key' ? (answer.receipt ?? '') : ''));
      return world.nowMs - startMs;
    };
    // The promotion of a lone write starts one turn before the call, and may catch an earlier sync.
    expect(latencyAfter(0)).toBeLessThanOrEqual(latencyAfter(100) + world.syncEveryMs);
  });
});
