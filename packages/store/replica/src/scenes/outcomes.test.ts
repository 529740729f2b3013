import { describe, expect, it } from 'vitest';
import type { Answer } from '@skerry/api';
import { get, set, swap, valueOf, World } from '../testing/world.ts';

const ticketOf = (answer: Answer | undefined): string => (answer?.kind === 'key' ? (answer.ticket ?? '') : '');

describe('outcomes', () => {
  it('a node without a quorum responds with notApplied and appends nothing to its log', () => {
    const world = new World();
    world.awaitLeader();
    world.isolate('n1');
    world.run(1_000);
    const before = world.core('n1').status.node().partitions[0]?.lastIndex;
    const answer = world.settle(world.call('n1', set('k', 'v'), { timeoutMs: 200 }));
    expect(answer).toMatchObject({ valid: false, timeout: true, outcome: 'notApplied' });
    expect(world.core('n1').status.node().partitions[0]?.lastIndex).toBe(before);
    world.heal();
    world.run(2_000);
    expect(valueOf(world.settle(world.call('n2', get('k'))))).toBeNull();
  });

  it('a write that reuses the ID of a pending write of another key does not get its response', () => {
    const world = new World();
    world.awaitLeader();
    world.isolate('n1');
    world.settle(world.call('n1', set('secret', 'v', false), { sequence: 1 }));
    const reused = world.call('n1', set('other', 'v', false), { sequence: 1 });
    expect(world.settle(reused)).toMatchObject({ code: 'SEQUENCE_ANSWERED' });
  });

  it('an isolated node reports a retried write as undecided, not notApplied, because another node may have logged it', () => {
    const world = new World();
    world.awaitLeader();
    world.isolate('n1');
    world.run(1_000);
    const answer = world.settle(world.call('n1', set('k', 'v'), { timeoutMs: 200, retry: true }));
    expect(answer).toMatchObject({ timeout: true, outcome: 'undecided' });
    expect(ticketOf(answer)).not.toBe('');
  });

  it('a write is undecided if quorum is lost while it is in flight, and a later query with its ticket returns the real outcome', () => {
    const world = new World();
    const leader = world.awaitLeader();
    const others = world.names.filter((name) => name !== leader);
    const call = world.call(leader, set('k', 'v'), { timeoutMs: 100 });
    world.step();
    for (const other of others) world.crash(other);
    const answer = world.settle(call);
    expect(answer).toMatchObject({ timeout: true, outcome: 'undecided' });
    for (const other of others) world.start(other);
    const resolved = world.settle(world.call(leader, { kind: 'resolve', ticket: ticketOf(answer) }));
    const value = valueOf(world.settle(world.call(leader, get('k'))));
    expect(resolved).toMatchObject(value === 'v' ? { outcome: 'applied' } : { outcome: 'notApplied' });
    // A retry returns the same outcome that `resolve` reported.
    expect(world.settle(world.call(others[0] as string, set('k', 'v'), { sequence: 1, retry: true }))).toMatchObject(
      value === 'v' ? { outcome: 'applied' } : { outcome: 'notApplied' },
    );
  });

  it('a timed-out request is applied if it commits before its fence (the command that cancels it)', () => {
    const world = new World({ timing: { fenceGraceMs: 5_000 } });
    const leader = world.awaitLeader();
    for (const name of world.names) if (name !== leader) world.hangDisk(name, true);
    const call = world.call(leader, set('k', 'v'), { timeoutMs: 50 });
    world.run(100);
    expect(call.answer).toBeUndefined();
    for (const name of world.names) world.hangDisk(name, false);
    expect(world.settle(call)).toMatchObject({ valid: true, outcome: 'applied' });
  });

  it('a request has no effect if it arrives after its fence (the command that cancels it)', () => {
    const world = new World();
    world.awaitLeader();
    const ticket = `r:0:${world.clientIdOf('a')}:7`;
    expect(world.settle(world.call('n1', { kind: 'resolve', ticket }))).toMatchObject({ outcome: 'notApplied' });
    // Otherwise n2 would apply the fence while the request waits, and respond with the fence's result.
    world.run(200);
    expect(world.settle(world.call('n2', set('k', 'v'), { sequence: 7, retry: true }))).toMatchObject({
      outcome: 'notApplied',
    });
    expect(valueOf(world.settle(world.call('n3', get('k'))))).toBeNull();
  });

  it('I7: a retry at another node gets the first result of a swap, also after restart of all', () => {
    const world = new World();
    world.awaitLeader();
    expect(world.settle(world.call('n1', swap('k', 'a', null), { sequence: 1 }))).toMatchObject({ outcome: 'applied' });
    expect(world.settle(world.call('n2', swap('k', 'a', null), { sequence: 1, retry: true }))).toMatchObject({
      outcome: 'applied',
    });
    world.settle(world.call('n3', set('k', 'b'), { sequence: 2 }));
    world.run(200);
    for (const name of world.names) world.crash(name);
    for (const name of world.names) world.start(name);
    expect(world.settle(world.call('n3', swap('k', 'a', null), { sequence: 1, retry: true }))).toMatchObject({
      outcome: 'applied',
    });
    expect(valueOf(world.settle(world.call('n1', get('k'))))).toBe('b');
  });

  it('a refused swap returns the current value and changes nothing, and its retry is refused too', () => {
    const world = new World();
    world.awaitLeader();
    world.settle(world.call('n1', set('k', 'there'), { sequence: 1 }));
    const refused = world.settle(world.call('n1', swap('k', 'new', 'other'), { sequence: 2 }));
    expect(refused).toMatchObject({ outcome: 'refused' });
    expect(valueOf(refused)).toBe('there');
    world.settle(world.call('n1', set('k', 'other'), { sequence: 3 }));
    expect(world.settle(world.call('n2', swap('k', 'new', 'other'), { sequence: 2, retry: true }))).toMatchObject({
      outcome: 'refused',
    });
    expect(valueOf(world.settle(world.call('n2', get('k'))))).toBe('other');
  });

  it('blocking calls wait without quorum and finish when it returns', () => {
    const world = new World();
    world.awaitLeader();
    world.crash('n2');
    world.crash('n3');
    world.run(1_000);
    const write = world.call('n1', set('k', 'v'));
    const read = world.call('n1', get('k'));
    world.run(5_000);
    expect(write.answer).toBeUndefined();
    expect(read.answer).toBeUndefined();
    world.start('n2');
    expect(world.settle(write)).toMatchObject({ outcome: 'applied' });
    expect(world.settle(read)).toMatchObject({ valid: true });
  });

  it('an expired session is refused rather than applied again', () => {
    const world = new World({ timing: { sessionIdleMs: 2_000 } });
    world.awaitLeader();
    world.settle(world.call('n1', swap('k', 'a', null), { sequence: 1 }));
    world.run(5_000);
    expect(world.settle(world.call('n1', swap('k', 'a', null), { sequence: 1, retry: true }))).toMatchObject({
      kind: 'error',
      code: 'SESSION_EXPIRED',
    });
  });

  it('a quorum-less write whose session is too old to be promoted is refused, not acknowledged', () => {
    const world = new World({ timing: { sessionIdleMs: 1_000, sessionIdleQuorumlessMs: 3_000 } });
    world.awaitLeader();
    world.settle(world.call('n1', set('k', 'a')));
    world.run(6_000);
    expect(world.settle(world.call('n1', set('k', 'c', false)))).toMatchObject({ code: 'SESSION_EXPIRED' });
    expect(valueOf(world.settle(world.call('n1', get('k', false))))).toBe('a');
  });

  it('an OVERLOADED node refuses at once and recovers', () => {
    const world = new World({ limits: { requestsOpenMax: 5 } });
    world.awaitLeader();
    const calls = Array.from({ length: 8 }, (_, i) => world.call('n1', set(`k${i}`, 'v')));
    world.until(() => calls.every((call) => call.answer !== undefined));
    expect(calls.filter((call) => call.answer?.kind === 'error')).toHaveLength(3);
    expect(world.settle(world.call('n1', set('k', 'v')))).toMatchObject({ valid: true });
  });
});
