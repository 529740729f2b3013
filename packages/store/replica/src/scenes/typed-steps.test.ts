import type { Answer, Operation, TxnOperation } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import { CausalContext } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import { expiring } from '../testing/deadlines.ts';
import { put, txn } from '../testing/spanning.ts';
import {
  add,
  alone,
  contentsAt,
  delayDecisions,
  element,
  gather,
  hasVoted,
  keyIn,
  readAs,
  shownBy,
  supply,
  take,
  update,
} from '../testing/typed-steps.ts';
import { set, World, type WorldOptions } from '../testing/world.ts';

function region(options: WorldOptions = {}) {
  const world = new World({ nodeCount: 1, partitionCount: 2, ...options });
  for (const partition of [0, 1]) world.awaitLeader(partition);
  const ask = (operation: Operation, call: Parameters<World['call']>[2] = {}): Answer =>
    world.settle(world.call('n1', operation, call));
  return { world, ask };
}

const multi = (key: string, text: string, context: string | null = null) =>
  update(key, { type: 'multiRegister', value: utf8Encode(text), context });

describe.each([
  ['one partition', 0],
  ['two partitions', 1],
] as const)('a transaction with typed steps in %s', (_, other) => {
  const [stock, a] = [keyIn(0, 'stock'), keyIn(0, 'a')];
  const [sold, order, b] = [keyIn(other, 'sold'), keyIn(other, 'order'), keyIn(other, 'b')];
  const sale = (amount: number, otherwise: TxnOperation[] = []): Operation =>
    txn([take(stock, amount), add(sold, amount), put(order, 'paid')], {
      compares: [{ kind: 'value', key: order, equals: null }],
      otherwise,
    });

  it('applies every step on a key, each on the result of the earlier ones, and reports the versions that reads then find', () => {
    const { world, ask } = region();
    const fields = update(b, { type: 'map', action: 'update', fields: utf8Encode('{"x":1,"y":2}') });
    const steps: [TxnOperation, string | null][] = [
      [add(a, 2), '2'],
      [add(a, -5), '-3'],
      [{ kind: 'delete', key: a }, null],
      [readAs(a, 'set'), null],
      [put(a, 'text'), null],
      [{ kind: 'get', key: a }, 'text'],
      [{ kind: 'delete', key: a }, null],
      [add(a, 7), '7'],
      [element(sold, 'add', 'p'), null],
      [element(sold, 'add', 'q'), null],
      [element(sold, 'remove', 'p'), null],
      [fields, null],
      [update(b, { type: 'map', action: 'remove', names: ['x'] }), null],
      [supply(stock, 5), '5'],
      [take(stock, 3), '2'],
      [update(order, { type: 'flag', action: 'enable' }), 'true'],
    ];
    const reads = [readAs(a, 'counter'), readAs(sold, 'set'), readAs(b, 'map'), readAs(stock, 'boundedCounter')];
    const final = ['7', 'q', '{"y":2}', '2'];
    const answer = ask(txn([...steps.map(([step]) => step), ...reads]));
    expect(shownBy(answer)).toEqual([...steps.map(([, shown]) => shown), ...final]);
    expect(contentsAt(world, [a, sold, b, stock])).toEqual(final);
    expect(ask(txn(reads))).toMatchObject({ results: answer.kind === 'txn' && answer.results.slice(-reads.length) });
  });

  it('runs else and lists the short keys if the conditions hold but the share does not cover the summed takes', () => {
    const { world, ask } = region();
    ask(txn([supply(stock, 3), supply(b, 1)]));
    const otherwise = [add(sold, 1), readAs(stock, 'boundedCounter')];
    const short = ask(txn([take(b, 2), take(stock, 2), take(stock, 2), put(order, 'paid')], { otherwise }));
    expect(short).toMatchObject({ succeeded: false, short: [b, stock] });
    expect(shownBy(short)).toEqual(['1', '3']);
    expect(ask(sale(3))).toMatchObject({ succeeded: true });
    const repeated = ask(sale(3));
    expect([repeated, 'short' in repeated]).toMatchObject([{ succeeded: false }, false]);
    expect(contentsAt(world, [stock, b, sold, order])).toEqual(['0', '1', '4', 'paid']);
  });

  it('leaves no trace if a step fails by its type, a limit or its lease, and names the key', () => {
    const { world, ask } = region({ limits: { valueBytesMax: 100 } });
    ask(txn([supply(stock, 3), put(order, 'text')]));
    const cases: [TxnOperation[], string, string][] = [
      [[add(order, 1)], 'WRONG_TYPE', `"${order}" is a register, not a counter`],
      [[add(b, 1), put(b, 'x')], 'WRONG_TYPE', `"${b}" is a counter, not a register`],
      [[add(b, 1), { kind: 'get', key: b }], 'WRONG_TYPE', "{ read: key, type: 'counter' }"],
      [[element(b, 'add', 'x'.repeat(60)), element(b, 'add', 'y'.repeat(60))], 'LIMIT_EXCEEDED', `"${b}" failed`],
      [[{ kind: 'set', key: b, value: utf8Encode('x'), lease: 'none' }], 'LEASE_NOT_FOUND', `"${b}"`],
    ];
    for (const [steps, code, detail] of cases) {
      expect(ask(txn([take(stock, 1), add(sold, 1), ...steps]))).toMatchObject({
        code,
        detail: expect.stringContaining(detail) as unknown,
      });
      expect(contentsAt(world, [stock, sold, b])).toEqual(['3', null, null]);
    }
  });

  it('takes effect once, and gives a retry the first result even after a restart', () => {
    const { world, ask } = region();
    ask(alone(supply(stock, 3)));
    const calls = [sale(9, [readAs(stock, 'boundedCounter')]), sale(2)];
    const first = calls.map((call, i) => ask(call, { client: 's', sequence: i + 1 }));
    ask(txn([add(sold, 10), { kind: 'delete', key: order }]));
    world.crash('n1');
    world.start('n1');
    expect(calls.map((call, i) => ask(call, { client: 's', sequence: i + 1, retry: true }))).toEqual(first);
    const reads = [readAs(stock, 'boundedCounter'), readAs(sold, 'counter'), readAs(order, 'register')];
    expect(shownBy(ask(txn(reads)))).toEqual(['1', '12', null]);
    const otherWrite = txn([add(order, 1), add(b, 1)]);
    expect(ask(otherWrite, { client: 's', sequence: 2, retry: true })).toMatchObject({ code: 'SEQUENCE_ANSWERED' });
  });

  it('sets and keeps deadlines, and starts an expired key from nothing', () => {
    const { world, ask } = region();
    const answer = ask(txn([expiring(500, add(a, 1)), add(a, 1), expiring(60_000, add(b, 1))]));
    const [set, kept] = answer.kind === 'txn' ? answer.results : [];
    expect(kept?.expiresAtMs).toBe(set?.expiresAtMs ?? 0);
    world.run(600);
    expect(shownBy(ask(txn([readAs(a, 'set'), add(a, 5), add(b, 5)])))).toEqual([null, '5', '6']);
  });

  it('keeps a leased register on its lease', () => {
    const { world, ask } = region();
    ask({ kind: 'leaseGrant', lease: 'l', ttlMs: 5_000, key: order });
    ask(txn([add(a, 1), { kind: 'set', key: order, value: utf8Encode('held'), lease: 'l' }]));
    expect(contentsAt(world, [a, order])).toEqual(['1', 'held']);
    ask({ kind: 'leaseRevoke', lease: 'l', key: order });
    expect(contentsAt(world, [a, order])).toEqual(['1', null]);
  });

  it('counts its reads of every type against the read limit', () => {
    const { ask } = region({ limits: { valueBytesMax: 1_000, txnReadBytesMax: 2_000 } });
    const large = element(b, 'add', 'x'.repeat(900));
    const reads = (count: number): TxnOperation[] => [
      readAs(a, 'flag'),
      ...Array.from({ length: count }, () => readAs(b, 'set')),
    ];
    expect(ask(txn([large, ...reads(3)]))).toMatchObject({ code: 'TXN_TOO_LARGE' });
    expect(ask(txn([large, ...reads(2)]))).toMatchObject({ succeeded: true });
    expect(ask(txn([add(stock, 1), ...reads(3)]), { retry: true })).toMatchObject({ code: 'TXN_TOO_LARGE' });
  });
});

describe('a transaction with typed steps', () => {
  const [a, b] = [keyIn(0, 'a'), keyIn(1, 'b')];

  it('is refused if it changes a document, gathers, takes in else or has an invalid change', () => {
    const { ask } = region();
    const edit = update(a, { type: 'document', action: 'change', bytes: new Uint8Array(1), operations: 1 });
    const invalid = [
      edit,
      gather(a, 1),
      take(a, 0),
      add(a, 0.5),
      multi(a, 'x', 'zz'),
      expiring(9, supply(a, 1)),
      update(a, { type: 'map', action: 'update', fields: utf8Encode('[]') }),
    ];
    for (const operation of [...invalid.map((step) => txn([step])), txn([], { otherwise: [take(a, 1)] })])
      expect(ask(operation)).toMatchObject({
        code: 'BAD_REQUEST',
        detail: expect.stringContaining(`"${a}"`) as unknown,
      });
  });

  it('stores no large result if it only reads, so that a retry reads again', () => {
    const { ask } = region();
    ask(alone(element(a, 'add', 'x'.repeat(70_000))));
    const read = txn([readAs(a, 'set')]);
    expect(shownBy(ask(read, { client: 'r', sequence: 1 }))[0]).toHaveLength(70_000);
    ask(alone({ kind: 'delete', key: a }));
    expect(shownBy(ask(read, { client: 'r', sequence: 1, retry: true }))).toEqual([null]);
  });

  it('never returns a context that names a write which it has not seen', () => {
    const { world, ask } = region();
    const resume = delayDecisions();
    const call = world.call('n1', txn([multi(a, 'first'), readAs(a, 'multiRegister'), add(b, 1)]), { client: 't' });
    world.until(() => hasVoted(world));
    // This write gets the dot with which the vote has tried its step.
    ask(set(keyIn(0, 'other'), 'x'));
    resume();
    const answer = world.settle(call);
    expect(answer).toMatchObject({ results: [{}, { view: { context: CausalContext.empty().toHandle() } }, {}] });
  });

  it('starts again if a value that it updates expires between the vote and the decision', () => {
    const { world, ask } = region();
    ask(alone(expiring(300, add(a, 5))));
    const resume = delayDecisions();
    const call = world.call('n1', txn([add(a, 1), add(b, 1)]), { client: 't' });
    world.until(() => hasVoted(world));
    world.run(400);
    resume();
    expect(shownBy(world.settle(call))).toEqual(['1', '1']);
    expect(contentsAt(world, [a, b])).toEqual(['1', '1']);
  });

  it('marks its parts for a whole watch in each partition, also one that changes nothing', () => {
    const { world, ask } = region();
    const whole = { prefixes: [], seen: [], sync: false };
    const watch = world.call('n1', { kind: 'watch', key: '', prefix: true, cursor: null, whole }, { client: 'w' });
    world.run(50);
    ask(txn([add(a, 1), element(b, 'remove', 'absent')]));
    world.run(50);
    const spans = watch.answers.flatMap((answer) => (answer.kind === 'watch' ? (answer.whole?.spans ?? []) : []));
    expect(spans.filter(({ txns }) => txns.length > 0)).toMatchObject([
      { partition: 0, count: 1, txns: [{ partitions: [0, 1] }] },
      { partition: 1, count: 0, txns: [{ partitions: [0, 1] }] },
    ]);
  });
});
