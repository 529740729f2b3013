import { partitionId, replicaId, utf8Encode, type ClientId, type NodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { Answer, Operation, ValueChange } from '@skerry/api';
import { commandBytes } from '../state/command.ts';
import { get, set, swap, valueOf, World, type Call } from '../testing/world.ts';
import { useRulesOf } from '../testing/older-data.ts';

const receiptOf = (answer: Answer | undefined): string => (answer?.kind === 'key' ? (answer.receipt ?? '') : '');
const update = (key: string, change: ValueChange): Operation => ({ kind: 'update', key, change, consistent: false });

/** Regression tests for scenarios that were designed to break the guarantees. */
describe('regressions found by adversarial testing', () => {
  it('I12: a quorum-less write that was fenced at another node is recorded as rejected in the conflict ledger', () => {
    const world = new World();
    const other = world.names.find((name) => name !== world.awaitLeader()) as string;
    world.isolate(other);
    const write = world.settle(world.call(other, set('k', 'v', false), { sequence: 1 }));
    const leader = world.awaitLeader();
    expect(
      world.settle(world.call(leader, { kind: 'resolve', ticket: `r:0:${world.clientIdOf('a')}:1` })),
    ).toMatchObject({ outcome: 'notApplied' });
    world.heal();
    world.until(() => world.core(other).status.node().partitions[0]?.pending === 0);
    expect(world.settle(world.call(leader, { kind: 'receipt', receipt: receiptOf(write), wait: true }))).toMatchObject({
      state: 'rejected',
      reason: 'FENCED',
    });
    expect(world.settle(world.call(leader, { kind: 'conflicts', prefix: '', limit: 10 }))).toMatchObject({
      entries: [{ key: 'k', reason: 'rejected' }],
    });
  });

  it('I7: promoting a quorum-less write does not revive an expired session for its consistent writes', () => {
    const world = new World({ timing: { sessionIdleMs: 2_000 } });
    const other = world.names.find((name) => name !== world.awaitLeader()) as string;
    const leader = world.awaitLeader();
    world.settle(world.call(leader, swap('k', 'a', null), { sequence: 1 }));
    world.isolate(other);
    world.settle(world.call(other, set('weak', 'v', false), { sequence: 2 }));
    world.run(6_000);
    world.heal();
    world.until(() => world.core(other).status.node().partitions[0]?.pending === 0);
    world.settle(world.call(leader, { kind: 'delete', key: 'k', consistent: true }, { client: 'b' }));
    expect(world.settle(world.call(leader, swap('k', 'a', null), { sequence: 1, retry: true }))).toMatchObject({
      code: 'SESSION_EXPIRED',
    });
    expect(valueOf(world.settle(world.call(leader, get('weak'))))).toBe('v');
  });

  it('I7: cluster time does not advance while all nodes are down, even if their wall clocks jump', () => {
    const world = new World({ timing: { sessionIdleMs: 60_000 } });
    world.awaitLeader();
    world.settle(world.call('n1', swap('k', 'a', null), { sequence: 1 }));
    world.run(200);
    const before = world.core('n1').clusterNowMs({ wallMs: 0, monoMs: world.nowMs });
    for (const name of world.names) world.crash(name);
    for (const name of world.names) world.setClock(name, 3 * 24 * 3_600_000);
    for (const name of world.names) world.start(name);
    world.awaitLeader();
    world.run(2_000);
    expect(world.core('n1').clusterNowMs({ wallMs: 0, monoMs: world.nowMs }) - before).toBeLessThan(10_000);
    expect(world.settle(world.call('n2', swap('k', 'a', null), { sequence: 1, retry: true }))).toMatchObject({
      outcome: 'applied',
    });
  });

  it('a retried write with w: 2 still waits for two replicas', () => {
    const world = new World();
    world.awaitLeader();
    world.isolate('n1');
    const wanted = { ...set('k', 'v', false), w: 2 } as never;
    expect(world.settle(world.call('n1', wanted, { sequence: 1, timeoutMs: 100 }))).toMatchObject({ timeout: true });
    const retry = world.call('n1', wanted, { sequence: 1, retry: true });
    world.run(500);
    expect(retry.answer).toBeUndefined();
    world.heal();
    expect(world.settle(retry)).toMatchObject({ valid: true });
  });

  it('a watch at a node that installed a snapshot and then crashed is reset, instead of skipping changes', () => {
    const world = new World({ limits: { logKeepEntries: 20 } });
    world.awaitLeader();
    world.crash('n3');
    const first = world.call('n1', { kind: 'watch', key: '', prefix: true, cursor: null });
    const at = world.settle(first);
    const cursor = at.kind === 'watch' ? at.cursor : '';
    for (let i = 0; i < 100; i++) world.settle(world.call('n1', set('k', String(i)), { client: 'b' }));
    world.run(500);
    world.start('n3');
    world.until(
      () =>
        world.core('n3').status.node().partitions[0]?.applied === world.core('n1').status.node().partitions[0]?.applied,
    );
    world.run(1_000);
    world.crash('n3');
    world.start('n3');
    const late = world.call('n3', { kind: 'watch', key: '', prefix: true, cursor });
    world.until(() => late.answers.some((answer) => answer.kind === 'watch' && answer.reset === 'last'));
  });

  it('a watch and a listing deliver a large state in several pages', () => {
    const world = new World();
    world.awaitLeader();
    const value = 'x'.repeat(100_000);
    for (let i = 0; i < 20; i++) world.settle(world.call('n1', set(`k${i}`, value)));
    const watch = world.call('n1', { kind: 'watch', key: 'k', prefix: true, cursor: '' });
    world.until(() => watch.answers.some((answer) => answer.kind === 'watch' && answer.reset === 'last'));
    const pages = watch.answers.filter((answer) => answer.kind === 'watch' && answer.reset !== undefined);
    expect(pages.length).toBeGreaterThan(5);
    expect(pages.flatMap((answer) => (answer.kind === 'watch' ? answer.events : []))).toHaveLength(20);
    const keys: string[] = [];
    for (let after: string | null = ''; after !== null;) {
      const page = world.settle(
        world.call('n2', { kind: 'list', prefix: 'k', after, limit: 1_000, consistent: true, keysOnly: false }),
      );
      if (page.kind !== 'list') throw new Error('not a listing');
      keys.push(...page.entries.map(({ key }) => key));
      after = page.next;
    }
    expect(keys).toHaveLength(20);
    expect(new Set(keys).size).toBe(20);
  });

  it('a node without a quorum releases calls that have timed out', () => {
    const world = new World();
    world.awaitLeader();
    world.crash('n2');
    world.crash('n3');
    world.run(1_000);
    for (let i = 0; i < 200; i++) {
      world.call('n1', get('k'), { timeoutMs: 50 });
      world.call('n1', set(`k${i}`, 'v'), { timeoutMs: 50 });
      world.call('n1', { kind: 'receipt', receipt: 'r:0:000000000009-1', wait: true }, { timeoutMs: 50 });
    }
    world.run(2_000);
    expect(world.core('n1').status.metrics()).toMatchObject({
      reads_waiting: 0,
      writes_waiting: 0,
      requests_open: 0,
    });
  });

  it('a watch refuses a cursor of another region', () => {
    const world = new World();
    world.awaitLeader();
    expect(
      world.settle(world.call('n1', { kind: 'watch', key: 'k', prefix: false, cursor: 'elsewhere:5' })),
    ).toMatchObject({ code: 'CURSOR_INVALID' });
    expect(world.settle(world.call('n1', { kind: 'watch', key: 'k', prefix: false, cursor: 'zzzzzz' }))).toMatchObject({
      code: 'CURSOR_INVALID',
    });
  });

  it('a blocking call completes if it is cancelled and retried at the same node while it waits for a pending write', () => {
    const world = new World();
    const other = world.names.find((name) => name !== world.awaitLeader()) as string;
    world.isolate(other);
    world.settle(world.call(other, set('k', 'weak', false), { client: 'b' }));
    const calls: Call[] = [];
    for (let sequence = 1; sequence <= 30; sequence++) {
      const first = world.call(other, set('k', 'v'), { sequence });
      world.run(13);
      world.cancel(other, first);
      world.run(40);
      calls.push(world.call(other, set('k', 'v'), { sequence, retry: true }));
      world.run(170);
    }
    world.heal();
    world.run(10_000);
    expect(calls.filter((call) => call.answer === undefined).length).toBe(0);
  });

  it('a retry with w: 2 completes if its write is promoted in the meantime', () => {
    for (let delay = 0; delay < 12; delay++) {
      const world = new World();
      const leader = world.awaitLeader();
      const other = world.names.find((name) => name !== leader) as string;
      world.call(other, set('k', 'v', false), { sequence: 1 });
      world.run(delay);
      world.call(other, set('j', 'v', false), { client: 'b' });
      const again = world.call(other, { ...set('k', 'v', false), w: 2 } as Operation, { sequence: 1, retry: true });
      for (let ms = 0; ms < 20_000 && again.answer === undefined; ms += 100) world.run(100);
      expect(again.answer, `delay ${delay}`).toBeDefined();
    }
  });

  it('I13: a local read returns no write that a crash of its node could undo', () => {
    const world = new World();
    world.awaitLeader();
    world.isolate('n1');
    world.hangDisk('n1', true);
    world.call('n1', set('k', 'v', false));
    world.run(10);
    const seen = world.call('n1', get('k', false));
    world.run(10);
    const before = seen.answer === undefined ? undefined : valueOf(seen.answer);
    world.crash('n1');
    world.hangDisk('n1', false);
    world.start('n1');
    const after = valueOf(world.settle(world.call('n1', get('k', false))));
    expect([before, after]).not.toEqual(['v', null]);
  });

  it('I12: a causal context contains no write that its reader did not see, so no sibling is silently replaced', () => {
    const world = new World();
    world.awaitLeader();
    world.isolate('n1');
    world.hangDisk('n1', true);
    world.call('n1', update('m', { type: 'multiRegister', value: utf8Encode('lost'), context: null }));
    world.run(10);
    const seen = world.call('n1', { kind: 'read', key: 'm', type: 'multiRegister', consistent: false });
    world.run(10);
    const context =
      seen.answer?.kind === 'key' && seen.answer.view?.type === 'multiRegister' ? seen.answer.view.context : null;
    world.crash('n1');
    world.hangDisk('n1', false);
    world.start('n1');
    world.settle(
      world.call('n1', update('m', { type: 'multiRegister', value: utf8Encode('acknowledged'), context: null }), {
        client: 'b',
      }),
    );
    world.settle(
      world.call('n1', update('m', { type: 'multiRegister', value: utf8Encode('mine'), context }), { client: 'c' }),
    );
    world.heal();
    world.until(() => world.core('n1').status.node().partitions[0]?.pending === 0);
    const both = world.settle(world.call('n2', { kind: 'read', key: 'm', type: 'multiRegister', consistent: true }));
    expect(both).toMatchObject({ view: { values: [utf8Encode('acknowledged'), utf8Encode('mine')] } });
  });

  it("a transaction that exceeds only the leader's limits is refused, and no node crashes", () => {
    const world = new World({ limits: { valueBytesMax: 100 } });
    const leader = world.awaitLeader();
    const other = world.names.find((name) => name !== leader) as NodeId;
    const id = { client: world.clientIdOf('x'), sequence: 1, answeredBelow: 0 };
    // This simulates a command from a node with a larger limit.
    const command = commandBytes({
      kind: 'txn',
      id,
      compares: [],
      then: [{ kind: 'set', key: 'k', value: new Uint8Array(200) }],
      otherwise: [],
    });
    world.linkEvent(leader, (core, now) =>
      core.receive(other, { kind: 'forward', partition: partitionId(0), number: 1, commands: [command] }, now),
    );
    world.run(500);
    expect(world.settle(world.call(other, { kind: 'resolve', ticket: `r:0:${id.client}:1` }))).toMatchObject({
      code: 'LIMIT_EXCEEDED',
    });
    expect(valueOf(world.settle(world.call(leader, get('k'))))).toBeNull();
  });

  it('a write wins over a write that its node had seen, even if that write came from a fast clock', () => {
    const world = new World({ nodeCount: 5 });
    world.awaitLeader();
    for (const name of world.names) world.crash(name);
    world.setClock('n1', 3_600_000);
    world.start('n1');
    world.start('n2');
    world.settle(world.call('n1', set('k', 'first', false), { client: 'a' }));
    world.until(() => valueOf(world.settle(world.call('n2', get('k', false)))) === 'first');
    world.settle(world.call('n2', set('k', 'second', false), { client: 'b' }));
    world.run(1);
    world.crash('n1');
    for (const name of ['n3', 'n4', 'n5']) world.start(name);
    world.awaitLeader();
    world.until(() => world.core('n2').status.node().partitions[0]?.pending === 0, 60_000);
    expect(valueOf(world.settle(world.call('n3', get('k'))))).toBe('second');
  });

  it('I7: a session whose client ID has a future timestamp is kept (in a log of cluster version 0.4)', () => {
    useRulesOf(4);
    const world = new World({ timing: { sessionIdleMs: 20_000 } });
    world.awaitLeader();
    world.settle(world.call('n1', set('x', 'y'), { client: 'z' }));
    const birth = 60_000;
    const original = world.clientIdOf.bind(world);
    world.clientIdOf = (name) =>
      (name === 'c' || name === 'd'
        ? birth.toString(16).padStart(12, '0') + original(name).slice(12)
        : original(name)) as ClientId;
    expect(world.settle(world.call('n1', swap('k', 'a', null), { client: 'c', sequence: 1 }))).toMatchObject({
      outcome: 'applied',
    });
    world.run(25_000);
    world.settle(world.call('n1', { kind: 'delete', key: 'k', consistent: true }, { client: 'd' }));
    world.run(2_000);
    const again = world.settle(world.call('n1', swap('k', 'a', null), { client: 'c', sequence: 1, retry: true }));
    expect([again, valueOf(world.settle(world.call('n1', get('k'))))]).toMatchObject([{ outcome: 'applied' }, null]);
  });

  it('I13: a read that waits for a pending write completes without a quorum once that write is pushed to its node', () => {
    const world = new World({ nodeCount: 5 });
    world.awaitLeader();
    for (const name of ['n3', 'n4', 'n5']) world.crash(name);
    world.cut('n1', 'n2');
    world.run(3_000);
    world.settle(world.call('n1', set('k', 'v', false)));
    const late = world.callAfter('n2', get('k', false), {
      after: { positions: [], dots: [{ replica: replicaId(1), sequence: 1 }] },
      timeoutMs: null,
    });
    world.run(500);
    expect(late.answer).toBeUndefined();
    world.heal();
    expect(valueOf(world.settle(late))).toBe('v');
  });
});
