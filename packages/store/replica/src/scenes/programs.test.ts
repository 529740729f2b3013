import { programLimits, sessionGrant, type Answer, type ProgramStep } from '@skerry/api';
import { regionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { evict } from '../testing/evictions.ts';
import { answerOf, changesOf, textOf, withHistory } from '../testing/history.ts';
import { isMissing, program, put } from '../testing/programs.ts';
import { RegionsWorld, type RegionsOptions } from '../testing/regions-world.ts';
import { split } from '../testing/splits.ts';
import { get, set, valueOf, World } from '../testing/world.ts';

const readAll: ProgramStep = { kind: 'read', read: { key: '', end: '' } };
const replace = program(put('k', 'new', { report: 'previous' }));

function entriesOf(answer: Answer): string[] {
  return answerOf(answer, 'program').results.flatMap((result) =>
    result.kind === 'entries' ? result.entries.map((entry) => `${entry.key}=${textOf(entry)}`) : [],
  );
}

function nested(depth: number): ProgramStep {
  return depth === 0 ? put('k', 'deep') : { kind: 'branch', conditions: [], then: [nested(depth - 1)], otherwise: [] };
}

describe('a transaction program that writes', () => {
  it('takes one revision, reports it with the term, and has its author in the history', () => {
    const { world, ask } = withHistory();
    const answer = ask(program(put('a', '1'), put('b', '2')), { author: 'ann' });
    const { term } = answerOf(ask({ kind: 'status' }), 'status').status.partitions[0]!;
    expect(answer).toMatchObject({ outcome: 'applied', revision: 2, term });
    expect(changesOf(ask, '', { prefix: true })).toMatchObject([
      { key: 'b', revision: 2, author: 'ann' },
      { key: 'a', revision: 2, author: 'ann' },
    ]);
    expect(valueOf(world.settle(world.call('n2', get('b'))))).toBe('2');
  });

  it('reports every step that fails, and writes nothing', () => {
    const { ask } = withHistory({ nodeCount: 1 });
    const answer = ask(program(put('a', '1'), put('a', '2', { onlyIf: isMissing('a') }), put('b', '', { lease: 'l' })));
    expect(answer).toMatchObject({
      outcome: 'refused',
      revision: 1,
      failures: [
        { step: 1, reason: 'condition', found: { key: 'a', modRevision: 2 } },
        { step: 2, reason: 'leaseNotFound' },
      ],
    });
    expect(entriesOf(ask(program(readAll)))).toEqual([]);
  });

  it('gives a retry the first result: at another node, after a snapshot, and after all nodes have restarted', () => {
    const { world, ask } = withHistory({ limits: { logKeepEntries: 2 } });
    world.crash('n3');
    ask(set('k', 'old'));
    const id = { client: 'retrier', sequence: 1 };
    const first = ask(replace, id);
    expect(entriesOf(first)).toEqual(['k=old']);
    for (let i = 0; i < 20; i++) ask(set('k', `${i}`));
    world.run(1_000);
    world.start('n3');
    const retryAt = (name: string): Answer => world.settle(world.call(name, replace, { ...id, retry: true }), 30_000);
    expect([retryAt('n2'), retryAt('n3')]).toEqual([first, first]);
    expect(world.names.some((name) => (world.core(name).status.metrics()['snapshot_sent_bytes_total'] ?? 0) > 0)).toBe(
      true,
    );
    for (const name of world.names) world.crash(name);
    for (const name of world.names) world.start(name);
    expect(retryAt('n1')).toEqual(first);
    expect(valueOf(ask(get('k')))).toBe('19');
  });

  it('has its result discarded once the client has acknowledged it', () => {
    const { ask } = withHistory({ nodeCount: 1 });
    ask(replace, { client: 'c', sequence: 1 });
    ask(replace, { client: 'c', sequence: 2, answeredBelow: 2 });
    expect(ask(replace, { client: 'c', sequence: 1, retry: true })).toMatchObject({ code: 'SEQUENCE_ANSWERED' });
  });

  it('is undecided while the followers are paused, and its ticket later gives its result', () => {
    const { world, ask } = withHistory();
    world.run(1_000);
    const leader = world.awaitLeader();
    const followers = world.names.filter((name) => name !== leader);
    for (const name of followers) world.pause(name);
    const { outcome, ticket = '' } = answerOf(world.settle(world.call(leader, replace, { timeoutMs: 200 })), 'program');
    expect(outcome).toBe('undecided');
    for (const name of followers) world.resume(name);
    expect(ask({ kind: 'resolve', ticket })).toMatchObject({ kind: 'program', outcome: 'applied', revision: 2 });
  });

  it("runs after the node's pending quorum-less writes in its range", () => {
    const { world, ask } = withHistory();
    world.run(1_000);
    world.isolate('n1');
    ask(set('p/1', 'pending', false));
    const call = world.call('n1', program({ kind: 'delete', interval: { key: 'p/', end: 'p0' }, report: 'previous' }));
    world.run(3_000);
    world.heal();
    expect(entriesOf(world.settle(call, 30_000))).toEqual(['p/1=pending']);
  });
});

describe('a transaction program that only reads', () => {
  it('takes no log entry', () => {
    const { world, ask } = withHistory();
    ask(set('k', 'v'));
    world.until(() => world.core('n1').status.upgradeStatus().state === 'finalized');
    const applied = (): number | undefined => world.core('n1').replicasForTests[0]?.state.applied;
    const before = applied();
    expect(entriesOf(ask(program(readAll, { kind: 'read', read: { key: 'k' } })))).toEqual(['k=v', 'k=v']);
    expect(applied()).toBe(before);
  });

  it('times out without a quorum, unless it asks for the local state', () => {
    const { world, ask } = withHistory();
    ask(set('k', 'old'));
    world.isolate('n1');
    world.settle(world.call('n2', set('k', 'new')), 30_000);
    expect(ask(program(readAll), { timeoutMs: 500 })).toMatchObject({
      timeout: true,
      outcome: 'notApplied',
      results: [],
    });
    expect(entriesOf(ask({ ...program(readAll), consistent: false }))).toEqual(['k=old']);
  });
});

describe('a transaction program is rejected', () => {
  const many = Array.from({ length: programLimits.stepsMax + 1 }, () => put('k', ''));
  const large = Array.from({ length: 9 }, () => put('k', 'x'.repeat(500_000)));
  const isNaN = { ...isMissing('k'), operand: { kind: 'modRevision', number: Number.NaN } } as const;
  const isNoLease = { ...isMissing('k'), operand: { kind: 'leaseNumber', decimal: 'x' } } as const;

  it.each<[string, readonly ProgramStep[], string]>([
    ['too many steps', many, 'TXN_TOO_LARGE'],
    ['too many bytes', large, 'TXN_TOO_LARGE'],
    ['too deep branches', [nested(programLimits.depthMax + 1)], 'TXN_TOO_LARGE'],
    ['an empty key', [put('', '')], 'KEY_EMPTY'],
    ['U+0000 in a key', [put('a\0b', '')], 'BAD_REQUEST'],
    ['a large value', [put('k', 'x'.repeat(600_000))], 'VALUE_TOO_LARGE'],
    ['flags above 64 bits', [put('k', '', { flags: '18446744073709551616' })], 'BAD_REQUEST'],
    ['a lone surrogate in a bound', [{ kind: 'delete', interval: { key: 'a', end: '\ud800' } }], 'KEY_NOT_UTF8'],
    ['a negative revision', [put('k', ''), { kind: 'read', read: { key: 'k', revision: -1 } }], 'BAD_REQUEST'],
    ['an operand that is not a number', [put('k', '', { onlyIf: isNaN })], 'BAD_REQUEST'],
    ['a lease ID that is not a number', [put('k', '', { onlyIf: isNoLease })], 'BAD_REQUEST'],
  ])('with %s', (_, steps, code) => {
    expect(withHistory({ nodeCount: 1 }).ask(program(...steps))).toMatchObject({ code });
  });

  it.each([
    ['without history', { history: false }, 'HISTORY_DISABLED'],
    ['with several partitions', { partitionCount: 2 }, 'BAD_REQUEST'],
  ])('in a region %s, without a log entry', (_, options, code) => {
    const world = new World({ history: true, ...options });
    world.awaitLeader();
    world.run(2_000);
    const { state } = world.core('n1').replicasForTests[0]!;
    const { applied } = state;
    for (const operation of [replace, program(readAll)])
      expect(world.settle(world.call('n1', operation))).toMatchObject({ code });
    expect(state.applied).toBe(applied);
  });

  it('once history is disabled', () => {
    const { ask } = withHistory({ nodeCount: 1 });
    ask({ kind: 'setHistory', enabled: false });
    expect(ask(replace)).toMatchObject({ code: 'HISTORY_DISABLED' });
  });

  it('after a split, but the retry of an earlier one still gets its result', () => {
    const { world, ask } = withHistory();
    const first = ask(replace, { client: 'c', sequence: 1 });
    split(world, 2);
    expect(ask(replace, { client: 'c', sequence: 1, retry: true })).toEqual(first);
    for (const retry of [false, true]) expect(ask(replace, { retry })).toMatchObject({ code: 'BAD_REQUEST' });
  });
});

describe('across regions', () => {
  function started(options: RegionsOptions = {}): RegionsWorld {
    const world = new RegionsWorld({ nodes: [1, 1], history: true, ...options });
    world.awaitLeaders();
    world.run(3_000);
    return world;
  }

  function lockInFirst(world: RegionsWorld): void {
    world.ask('r1', { kind: 'setLockRegion', prefix: '', region: regionId('r1') });
    const isInEffect = (): boolean =>
      answerOf(world.ask('r1', { kind: 'lockRegions' }), 'lockRegions').rules[0]?.pending === null;
    world.until(isInEffect);
  }

  it('the writes of a program arrive in one revision, with their flags and author', () => {
    const world = started();
    world.ask('r1', program(put('old/1', ''), put('old/2', '')));
    const remove = { kind: 'delete', interval: { key: 'old/', end: 'old0' } } as const;
    world.ask('r1', program(remove, put('a', '1', { flags: '7' }), put('b', '2')), { author: 'ann' });
    world.until(() => world.isConverged());
    expect(world.ask('r2', program(readAll))).toMatchObject({
      revision: 3,
      results: [
        {
          entries: [
            { key: 'a', modRevision: 3, flags: '7' },
            { key: 'b', modRevision: 3 },
          ],
        },
      ],
    });
    expect(changesOf((operation) => world.ask('r2', operation), 'old/1')[0]).toMatchObject({
      deleted: true,
      author: 'ann',
    });
  });

  it('only the lock region accepts a conditional write, even in a branch that would not run', () => {
    const world = started();
    lockInFirst(world);
    const guarded = program({ kind: 'branch', conditions: [isMissing('k')], then: [], otherwise: [put('k', '')] });
    expect(world.ask('r2', guarded)).toMatchObject({ code: 'WRONG_LOCK_REGION' });
    expect(world.ask('r1', guarded)).toMatchObject({ outcome: 'applied' });
    expect(world.ask('r2', replace)).toMatchObject({ outcome: 'applied' });
  });

  it('evicting a region deletes exactly the keys that the expiry of its leases would have deleted', () => {
    const world = started();
    lockInFirst(world);
    const ask = (...steps: ProgramStep[]): Answer => world.ask('r1', program(...steps));
    world.ask('r1', { kind: 'leaseGrant', lease: 'l', ttlMs: 600_000, key: '' });
    for (const behavior of ['release', 'delete'] as const) {
      world.ask('r1', sessionGrant(behavior, { behavior, lockDelayMs: 0, description: '' }, null));
      ask({ kind: 'lock', action: 'acquire', key: behavior, value: new Uint8Array(0), session: behavior });
    }
    ask(put('leased', '', { lease: 'l' }), put('kept', '', { lease: 'l' }), put('plain', ''));
    ask(put('kept', '', { keepLease: true }), put('plain', '', { keepLease: true }));
    world.until(() => world.isConverged());
    expect(entriesOf(world.ask('r2', program(readAll)))).toHaveLength(5);
    world.stopRegion('r1');
    evict(world, 'r2', 'r1');
    world.run(5_000);
    expect(entriesOf(world.ask('r2', program(readAll)))).toEqual(['plain=', 'release=']);
  });
});
