import type { Client } from '@skerry/client';
import { startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { KeyCopy, noKnowledge } from './copy/key-copy.ts';
import { mirror, type MirrorProblem } from './mirror.ts';

const timing = { tickMs: 250, heartbeatTicks: 1, electionTicksMin: 4, electionTicksMax: 8 };

async function start(
  options: Parameters<typeof startVirtualCluster>[0] = {},
): Promise<{ cluster: VirtualCluster; db: Client; operator: Client }> {
  const cluster = await startVirtualCluster({ history: false, timing, ...options });
  onTestFinished(() => cluster.close());
  const [region] = Object.keys(options.regions ?? {});
  return { cluster, db: await cluster.connect(region), operator: await cluster.connect(region) };
}

describe('a mirror', () => {
  test('has the readers of a Map, shows every type as JSON, and follows changes until it is closed', async () => {
    const { cluster, db, operator } = await start({ regions: { eu: 3 }, partitions: 3, replication: 1 });
    await Promise.all([operator.set('k/a', '1'), operator.set('k/gone', '2'), operator.set('other', '3')]);
    const keys = await cluster.finish(mirror<unknown>(db, 'k/', { parse: JSON.parse }));
    expect([keys.get('k/a'), keys.has('k/gone'), keys.has('other'), keys.size]).toEqual([1, true, false, 2]);
    await operator.delete('k/gone');
    await operator.map('k/map').update({ plan: 'gold' });
    await operator.counter('k/n').add(5);
    await cluster.advance(20_000);
    const expected = { 'k/a': 1, 'k/map': { plan: 'gold' }, 'k/n': 5 };
    expect(Object.fromEntries(keys)).toEqual(expected);
    expect([[...keys.keys()], [...keys.values()]]).toEqual([Object.keys(expected), Object.values(expected)]);
    expect(keys.isolatedMs).toBeLessThan(1_500);
    await keys.close();
    await operator.set('k/a', '2');
    await cluster.advance(2_000);
    expect([keys.get('k/a'), db.openCount]).toEqual([1, 0]);
  });

  test('keeps the last good form of a value that does not parse, reports it, and updates the other keys', async () => {
    const { cluster, db } = await start();
    await Promise.all([db.set('k/a', '1'), db.set('k/binary', Uint8Array.of(255))]);
    const problems: MirrorProblem[] = [];
    const keys = await cluster.finish(mirror(db, 'k/', { parse: JSON.parse, onProblem: (one) => problems.push(one) }));
    await Promise.all([db.set('k/a', '{'), db.set('k/b', '2')]);
    await cluster.advance(10);
    expect(Object.fromEntries(keys)).toEqual({ 'k/a': 1, 'k/b': 2 });
    expect(problems).toMatchObject(['k/binary', 'k/a'].map((key) => ({ kind: 'invalid', key })));
    expect(keys.invalid.get('k/a')).toBeInstanceOf(SyntaxError);
    expect((await cluster.finish(mirror(db, 'k/', { as: 'bytes' }))).get('k/binary')).toEqual(Uint8Array.of(255));
    await Promise.all([db.set('k/a', '3'), db.delete('k/binary')]);
    await cluster.advance(10);
    expect([keys.get('k/a'), keys.invalid.size]).toEqual([3, 0]);
  });

  test('reports a parse that returns a promise, and leaves no rejection unhandled', async () => {
    const { cluster, db } = await start();
    await db.set('k/a', '{');
    const keys = await cluster.finish(
      mirror(db, 'k/', { parse: (text) => Promise.reject(new Error(text)), onProblem: () => {} }),
    );
    expect([keys.size, String(keys.invalid.get('k/a'))]).toEqual([0, expect.stringContaining('must be synchronous')]);
  });

  test('hides a value at its deadline, also while it is disconnected', async () => {
    const { cluster, db } = await start();
    for (const key of ['k/a', 'k/extended']) await db.set(key, 'v', { expiresInMs: 2_000 });
    const keys = await cluster.finish(mirror(db, 'k/'));
    await db.expire('k/extended', 60_000);
    await cluster.advance(10);
    cluster.disconnect(db);
    await cluster.advance(1_500);
    expect(keys.size).toBe(2);
    await cluster.advance(1_000);
    expect([keys.get('k/a'), keys.has('k/a'), keys.size, [...keys.keys()]]).toEqual([
      undefined,
      false,
      1,
      ['k/extended'],
    ]);
    expect(keys.isolatedMs).toBeGreaterThanOrEqual(2_500);
  });

  test('is never partial and never goes back during a failover to a region that lags', async () => {
    const { cluster, db, operator } = await start({ regions: { eu: 1, us: 1 } });
    // The state has more keys than fit into one page.
    await Promise.all(Array.from({ length: 600 }, (_, at) => operator.set(`k/${at}`, 'old')));
    await cluster.converged();
    cluster.cut('eu', 'us');
    await Promise.all([operator.set('k/0', 'new'), operator.delete('k/1'), operator.set('k/added', 'new')]);
    const sizes = new Set<number>();
    const parse = vi.fn<(text: string) => string>((text) => text);
    const problems: MirrorProblem[] = [];
    const keys = await cluster.finish(mirror(db, 'k/', { parse, onProblem: (one) => problems.push(one) }));
    const shown = (): unknown[] => ['k/0', 'k/1', 'k/2', 'k/added'].map((key) => keys.get(key));
    parse.mockClear();
    cluster.stop('eu');
    cluster.heal();
    const us = await cluster.connect('us');
    await us.set('k/2', 'from us');
    for (let ms = 0; ms < 15_000; ms += 10) {
      await cluster.advance(10);
      sizes.add(keys.size);
    }
    expect([...sizes]).toEqual([600]);
    expect(shown()).toEqual(['new', undefined, 'from us', 'new']);
    expect([parse.mock.calls, problems]).toEqual([[['from us']], []]);

    await cluster.finish(us.evictRegion('eu'));
    await cluster.advance(15_000);
    expect(shown()).toEqual(['old', 'old', 'from us', undefined]);
    expect(problems).toMatchObject([{ kind: 'reset' }]);
  });

  test('tells for how long its region has not heard from a majority', async () => {
    const { cluster, db } = await start({ regions: { eu: 1, us: 1, ap: 1 } });
    await cluster.converged();
    const keys = await cluster.finish(mirror(db, 'k/'));
    cluster.stop('ap');
    await cluster.advance(6_000);
    expect(keys.isolatedMs).toBeLessThan(1_500);
    cluster.cut('eu', 'us');
    await cluster.advance(20_000);
    expect(keys.isolatedMs).toBeGreaterThan(16_000);
    expect(keys.isolatedMs).toBeLessThan(21_500);
    expect((await cluster.finish(mirror(db, 'k/'))).isolatedMs).toBe(Infinity);
    cluster.heal();
    await cluster.advance(10_000);
    expect(keys.isolatedMs).toBeLessThan(1_500);
  });

  test('throws after its timeout if it gets no state, and leaves nothing open', async () => {
    const { cluster, db } = await start();
    cluster.disconnect(db);
    await expect(cluster.finish(mirror(db, 'k/', { timeoutMs: 500 }), 600)).rejects.toMatchObject({ code: 'TIMEOUT' });
    await expect(mirror(db, 'k/', { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
    await expect(mirror(db, 'k/', { parser: JSON.parse } as object)).rejects.toThrow('has no option "parser"');
    expect(db.openCount).toBe(0);
  });
});

test('a change costs a copy of 100,000 keys as many operations on maps and sets as one of 100', async () => {
  const batch = { coverage: 'complete', isBehind: false } as const;
  const value = Uint8Array.of(1);
  const operationsWith = async (length: number): Promise<number> => {
    const copy = new KeyCopy(noKnowledge, { hasDeadlines: true });
    const events = Array.from({ length }, (_, at) => ({ key: `k/${at}`, value, version: '1' }));
    await copy.take({ ...batch, isState: true, events });
    const changes = [
      { key: 'k/0', value: Uint8Array.of(2), version: '2' },
      { key: 'k/1', value: null, version: '2' },
    ];
    // A spy of vitest would use maps itself. For registers, `take` does all its work before it returns.
    const iterators = [new Map().keys(), new Set().keys()].map((one) => Object.getPrototypeOf(one) as object);
    const methods = [...iterators.map((owner) => [owner, 'next'] as const), [Map.prototype, 'get'] as const];
    const originals = methods.map(([owner, name]) => Reflect.get(owner, name) as () => unknown);
    let count = 0;
    for (const [at, [owner, name]] of methods.entries())
      Reflect.set(owner, name, function (this: unknown, ...args: unknown[]): unknown {
        count++;
        return Reflect.apply(originals[at] as () => unknown, this, args);
      });
    const changed = copy.take({ ...batch, isState: false, events: changes });
    for (const [at, [owner, name]] of methods.entries()) Reflect.set(owner, name, originals[at]);
    expect(await changed).toEqual(['k/0', 'k/1']);
    return count;
  };
  expect(await operationsWith(100_000)).toBe(await operationsWith(100));
});
