import type { Answer, Idempotency, Operation } from '@skerry/api';
import { crc32, randomChance, randomInt, randomPick, SeededRandom, utf8Encode } from '@skerry/base';
import { describe, expect, test } from 'vitest';
import { k0, k1, put, region, txn } from '../testing/spanning.ts';
import { filled, goes, isSplit, split, stays } from '../testing/splits.ts';
import { get, set, swap, valueOf, World, type WorldOptions } from '../testing/world.ts';
import { useRulesOf } from '../testing/older-data.ts';

const reused = { kind: 'error', code: 'IDEMPOTENCY_KEY_REUSED' };
let attempts = 0;

/** Each attempt has a session of its own, as over HTTP. */
function attempt(world: World, at: string, operation: Operation, given: Partial<Idempotency> = {}): Answer {
  const idempotency = { name: 'a', fingerprint: 'f', keepMs: 3_600_000, mode: 'write', ...given } as const;
  return world.settle(world.call(at, operation, { client: `attempt-${++attempts}`, idempotency }));
}

function add(key: string, consistent = true, amount = 1): Operation {
  return { kind: 'update', key, change: { type: 'counter', action: 'add', amount }, consistent };
}

function total(world: World, at: string, key: string, consistent = true): string | null {
  const answer = world.settle(world.call(at, { kind: 'read', key, type: 'counter', consistent }));
  return answer.kind === 'key' && answer.view?.type === 'counter' ? answer.view.total : null;
}

function started(): World {
  const world = new World();
  world.awaitLeader();
  return world;
}

function receiptOf(world: World, answer: Answer): Answer {
  const receipt = (answer.kind === 'key' && answer.receipt) || '';
  return world.settle(world.call('n3', { kind: 'receipt', receipt, wait: true }));
}

describe('a consistent write with an idempotency key', () => {
  test('takes effect once at any node, across a leader change and a restart of all nodes', () => {
    const world = started();
    const first = attempt(world, 'n1', add('c'));
    expect(attempt(world, 'n2', add('c'))).toEqual(first);
    const leader = world.awaitLeader();
    world.crash(leader);
    expect(attempt(world, leader === 'n3' ? 'n1' : 'n3', add('c'))).toEqual(first);
    world.start(leader);
    world.run(1_000);
    for (const name of world.names) world.crash(name);
    for (const name of world.names) world.start(name);
    expect(attempt(world, leader, add('c'))).toEqual(first);
    expect(attempt(world, 'n1', add('c'), { name: 'b' })).toMatchObject({ view: { total: '2' } });
  });

  test('is rejected if the key was used for a different write', () => {
    const world = started();
    attempt(world, 'n1', add('c'));
    expect(attempt(world, 'n2', add('c', true, 5), { fingerprint: 'g' })).toMatchObject(reused);
    expect(total(world, 'n1', 'c')).toBe('1');
  });

  const failure = { code: 'PATCH_CONFLICT', detail: 'the test failed' } as const;

  test('gives a retry the same recorded failure of a server-side condition, even without a quorum and after a restart', () => {
    const world = started();
    world.run(2_000);
    const failed = { kind: 'error', ...failure };
    expect(attempt(world, 'n1', add('c'), { mode: 'fail', failure })).toEqual(failed);
    world.run(1_000);
    world.crash('n2');
    world.start('n2');
    for (const consistent of [true, false]) expect(attempt(world, 'n2', add('c', consistent))).toEqual(failed);
    expect(total(world, 'n1', 'c')).toBeNull();
  });

  test('returns the same refusal to a retry, but runs again after an error', () => {
    const world = started();
    const refused = attempt(world, 'n1', swap('k', 'new', 'old'));
    world.settle(world.call('n1', set('k', 'old')));
    expect(attempt(world, 'n2', swap('k', 'new', 'old'))).toEqual(refused);
    expect(attempt(world, 'n1', add('k'), { name: 'b' })).toMatchObject({ code: 'WRONG_TYPE' });
    world.settle(world.call('n1', { kind: 'delete', key: 'k', consistent: true }));
    expect(attempt(world, 'n1', add('k'), { name: 'b' })).toMatchObject({ outcome: 'applied' });
  });

  test('is remembered for its retention time and no longer', () => {
    const world = started();
    attempt(world, 'n1', add('c'), { keepMs: 3_000 });
    world.run(2_500);
    expect(attempt(world, 'n2', add('c'))).toMatchObject({ view: { total: '1' } });
    world.run(2_000);
    for (const name of world.names) {
      const { keys, store } = world.core(name).replicasForTests[0]?.state ?? expect.unreachable();
      expect([...store.scan(keys.range('I')), ...store.scan(keys.range('J'))]).toEqual([]);
    }
    expect(attempt(world, 'n2', add('c'))).toMatchObject({ view: { total: '2' } });
  });

  test('is remembered by both halves of a split', () => {
    const world = filled();
    for (const key of [stays, goes]) attempt(world, 'n1', set(key, 'first'), { name: key });
    const both = txn([put(goes, 'both'), put(stays, 'both')]);
    const first = attempt(world, 'n1', both);
    split(world, 2);
    world.until(() => isSplit(world, 2));
    for (const key of [stays, goes]) world.settle(world.call('n1', set(key, 'later')));
    expect(attempt(world, 'n2', both)).toEqual(first);
    for (const key of [stays, goes]) {
      expect(attempt(world, 'n2', set(key, 'first'), { name: key })).toMatchObject({ outcome: 'applied' });
      expect(valueOf(world.settle(world.call('n3', get(key))))).toBe('later');
    }
  });

  test('takes effect once as a cross-partition transaction', () => {
    const world = region();
    const both = txn([put(k1, 'x'), put(k0, 'x')]);
    const first = attempt(world, 'n1', both);
    world.settle(world.call('n1', txn([put(k0, 'later'), put(k1, 'later')])));
    expect(attempt(world, 'n2', both)).toEqual(first);
    expect(attempt(world, 'n3', both, { fingerprint: 'g' })).toMatchObject(reused);
    expect([k0, k1].map((key) => valueOf(world.settle(world.call('n3', get(key)))))).toEqual(['later', 'later']);
  });

  test('writes no value in the modes `lookup` and `mark`', () => {
    const world = started();
    expect(attempt(world, 'n1', add('c'), { mode: 'lookup' })).toMatchObject({ outcome: 'refused' });
    expect(attempt(world, 'n1', add('c', false), { mode: 'lookup' })).toMatchObject({ outcome: 'refused' });
    attempt(world, 'n1', add('c'), { mode: 'mark' });
    expect(attempt(world, 'n2', add('c'), { mode: 'lookup' })).toMatchObject({ outcome: 'applied' });
    expect(total(world, 'n1', 'c')).toBeNull();
  });
});

describe('the stored results of writes with idempotency keys', () => {
  const large = 'x'.repeat(400_000);
  const full = { kind: 'error', code: 'OUTCOMES_FULL', detail: expect.stringContaining('limits.idempotencyBytesMax') };
  const failing: Operation = {
    kind: 'txn',
    compares: [{ kind: 'value', key: goes, equals: null }],
    then: [put(goes, 'new')],
    otherwise: [{ kind: 'get', key: goes }],
  };

  function withValue(value: string, options: WorldOptions = {}): World {
    const world = new World({ nodeCount: 1, ...options });
    world.awaitLeader();
    world.run(1_500);
    world.settle(world.call('n1', set(goes, value)));
    return world;
  }

  /** Compares long texts without printing them. */
  function shown(answer: Answer): object {
    const [first = expect.unreachable()] =
      answer.kind === 'txn' ? answer.results : answer.kind === 'key' ? [answer] : [];
    return { ...answer, results: undefined, version: first.version, value: first.value && crc32(first.value) };
  }

  function storedBytes(world: World): number {
    return world.core('n1').replicasForTests.reduce((sum, { state: { store, keys } }) => {
      const records = [...store.scan({ from: `${keys.from}I`, to: `${keys.from}K` })];
      return records.reduce((bytes, { key, value }) => bytes + key.length + value.length, sum);
    }, 0);
  }

  test.each([
    ['swaps', swap(goes, 'new', 'other')],
    ['transactions', failing],
  ])('of refused %s share an unchanged value, until the last one expires', (_, operation) => {
    const world = withValue(large);
    const first = shown(attempt(world, 'n1', operation, { keepMs: 2_000 }));
    for (let i = 0; i < 10; i++) attempt(world, 'n1', operation, { name: `w${i}`, keepMs: 8_000 });
    expect(storedBytes(world)).toBeLessThan(large.length + 5_000);
    world.settle(world.call('n1', set(goes, 'y'.repeat(large.length))));
    const second = shown(attempt(world, 'n1', operation, { name: 'second', keepMs: 8_000 }));
    expect(second).not.toEqual(first);
    split(world, 2);
    world.until(() => isSplit(world, 2));
    world.run(3_000);
    world.crash('n1');
    world.start('n1');
    expect(shown(attempt(world, 'n1', operation, { name: 'w9' }))).toEqual(first);
    expect(shown(attempt(world, 'n1', operation, { name: 'second' }))).toEqual(second);
    world.run(8_000);
    expect(storedBytes(world)).toBe(0);
  });

  test('keep two values apart that have the same length and checksum', () => {
    const values = ['plumless', 'buckeroo'].map((word) => word + 'x'.repeat(2_000));
    const world = withValue('');
    const refusals = values.map((value, i) => {
      world.settle(world.call('n1', set(goes, value)));
      return attempt(world, 'n1', swap(goes, 'new', 'other'), { name: `w${i}` });
    });
    expect(shown(refusals[0] as Answer)).toMatchObject({ value: crc32(utf8Encode(values[1] as string)) });
    expect(values.map((_, i) => valueOf(attempt(world, 'n1', swap(goes, 'new', 'other'), { name: `w${i}` })))).toEqual(
      values,
    );
  });

  test('have the storage format of 0.3 in a log of that cluster version, and stay readable after the migration', () => {
    const end = useRulesOf(3);
    const world = withValue(large);
    const refuse = (name: string): object => shown(attempt(world, 'n1', swap(goes, 'new', 'other'), { name }));
    const [first] = ['a', 'b'].map(refuse);
    const { store, keys } = world.core('n1').replicasForTests[0]?.state ?? expect.unreachable();
    const sizes = Array.from(store.scan({ from: `${keys.from}I`, to: `${keys.from}K` }), ({ value }) => value.length);
    expect(sizes.map((size) => Math.ceil(size / 1_000))).toEqual([401, 401, 0, 0]);
    end();
    for (const name of world.names) world.crash(name);
    for (const name of world.names) world.start(name);
    world.settle(world.call('n1', set(goes, 'other')));
    expect(refuse('a')).toEqual(first);
  });

  test('refuse new idempotency keys at their size limit, and none is dropped before it expires', () => {
    const world = withValue(large, { limits: { idempotencyBytesMax: 300_000 } });
    const refuse = (): object => shown(attempt(world, 'n1', swap(goes, 'new', 'other'), { keepMs: 3_000 }));
    const first = refuse();
    for (const consistent of [true, false])
      expect(attempt(world, 'n1', add('c', consistent), { name: 'b' })).toMatchObject(full);
    // A request of several steps is refused before its first step, and never after its last.
    expect(attempt(world, 'n1', add('c'), { name: 'b', mode: 'lookup' })).toMatchObject(full);
    expect(attempt(world, 'n1', add('c'), { name: 'c', mode: 'mark' })).toMatchObject({ outcome: 'applied' });
    expect(world.settle(world.call('n1', set(goes, 'other')))).toMatchObject({ outcome: 'applied' });
    expect(refuse()).toEqual(first);
    world.run(5_000);
    expect(attempt(world, 'n1', add('c'), { name: 'b' })).toMatchObject({ view: { total: '1' } });
  });
});

describe('a quorum-less write with an idempotency key', () => {
  function partitioned(): World {
    const world = started();
    for (const name of world.names) world.isolate(name);
    return world;
  }

  test('is promoted once although two nodes accepted it, and one of them twice', () => {
    const world = partitioned();
    const answers = ['n1', 'n2'].map((at) => attempt(world, at, add('c', false)));
    world.crash('n1');
    world.start('n1');
    expect(attempt(world, 'n1', add('c', false))).toEqual(answers[0]);
    world.heal();
    for (let step = 0; step < 30; step++) {
      world.run(20);
      expect(['n1', 'n2'].map((at) => total(world, at, 'c', false))).toEqual(['1', '1']);
    }
    expect(answers.map((answer) => receiptOf(world, answer))).toMatchObject([{ state: 'merged' }, { state: 'merged' }]);
    expect(attempt(world, 'n3', add('c', false))).toMatchObject({ valid: true });
    expect(attempt(world, 'n3', add('c'))).toMatchObject({ outcome: 'applied' });
    expect(total(world, 'n3', 'c')).toBe('1');
  });

  test('is dropped as a duplicate if a consistent attempt committed first, and a counter reset that saw the dropped copy removes the committed increment', () => {
    const world = started();
    world.isolate('n1');
    attempt(world, 'n2', add('c'));
    attempt(world, 'n1', add('c', false));
    const reset = {
      kind: 'update',
      key: 'c',
      change: { type: 'counter', action: 'reset' },
      consistent: false,
    } as const;
    const last = world.settle(world.call('n1', reset));
    world.heal();
    receiptOf(world, last);
    expect(total(world, 'n3', 'c')).toBe('0');
  });

  test('goes to the conflict ledger if a different write with the same idempotency key is committed first', () => {
    const world = started();
    world.isolate('n1');
    attempt(world, 'n2', add('c'));
    const other = attempt(world, 'n1', add('c', false, 5), { fingerprint: 'g' });
    expect(attempt(world, 'n1', add('c', false, 7), { fingerprint: 'h' })).toMatchObject(reused);
    world.heal();
    expect(receiptOf(world, other)).toMatchObject({ state: 'rejected', reason: 'IDEMPOTENCY_KEY_REUSED' });
    const conflicts = world.settle(world.call('n3', { kind: 'conflicts', prefix: '', limit: 9 }));
    expect(conflicts).toMatchObject({ entries: [{ key: 'c', reason: 'rejected' }] });
    expect(total(world, 'n3', 'c')).toBe('1');
  });
});

test.each([1, 2, 3])(
  'increments that are retried with an idempotency key count once under crashes, network partitions, snapshots and a split (seed %i)',
  (seed) => {
    const random = new SeededRandom(seed);
    const world = filled({ seed, limits: { logKeepEntries: 10 } });
    const writes = Array.from({ length: 30 }, (_, i) => ({ name: `w${i}`, key: i % 2 === 0 ? stays : goes }));
    for (const key of [stays, goes]) world.settle(world.call('n1', { kind: 'delete', key, consistent: true }));
    const recover = (): void => {
      world.heal();
      for (const name of world.names) if (!world.isUp(name)) world.start(name);
    };
    for (let step = 0; step < 120; step++) {
      const at = randomPick(
        random,
        world.names.filter((name) => world.isUp(name)),
      );
      const { name, key } = randomPick(random, writes.slice(Math.max(0, (step >> 2) - 3), (step >> 2) + 1));
      const idempotency = { name, fingerprint: 'f', keepMs: 3_600_000, mode: 'write' } as const;
      const timeoutMs = randomChance(random, 0.5) ? null : randomInt(random, 0, 50);
      world.call(at, add(key, randomChance(random, 0.5)), { client: `attempt-${step}`, idempotency, timeoutMs });
      if (step === 50) world.call(at, { kind: 'splitPartitions', count: 2 }, { client: 'operator' });
      world.run(randomInt(random, 0, 60));
      if (!randomChance(random, 0.12)) continue;
      recover();
      if (randomChance(random, 0.5)) world.crash(at);
      else world.isolate(at);
    }
    recover();
    split(world, 2);
    for (const { name, key } of writes) attempt(world, 'n2', add(key), { name });
    world.run(3_000);
    for (const at of world.names)
      expect([stays, goes].map((key) => total(world, at, key, false))).toEqual(['15', '15']);
  },
);
