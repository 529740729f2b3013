import { randomChance, randomInt, randomPick, SeededRandom, utf8Encode } from '@skerry/base';
import { rollback, type Answer, type Operation, type TxnOperation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { answerQuery } from '../../history/history-queries.ts';
import { floorsMax } from '../../state/history/floors.ts';
import { statesIn } from '../../state/history/interval-reader.ts';
import { TrimmedMeanwhile } from '../../state/history/reader.ts';
import { replayAll } from '../../state/history/replay.ts';
import { dayMs, hourMs, recordCount, stateOf, writeAsNewClient } from '../../testing/aging.ts';
import {
  answerOf,
  changesOf,
  historyQuery,
  isInStoredHistory,
  rangeOf,
  rangeQuery,
  textOf,
  withHistory,
  type Ask,
} from '../../testing/history.ts';
import { setOn, split } from '../../testing/splits.ts';
import { set, type World, type WorldOptions } from '../../testing/world.ts';
import { useRulesOf } from '../../testing/older-data.ts';

const nowOf = (world: World): number => 1_700_000_000_000 + world.nowMs;
const put = (key: string, value: string): TxnOperation => ({ kind: 'set', key, value: utf8Encode(value) });
const txn = (then: TxnOperation[]): Operation => ({ kind: 'txn', compares: [], then, otherwise: [] });
const renew = (key: string, ms: number): Operation => ({
  kind: 'expire',
  key,
  expiry: { kind: 'in', ms },
  consistent: true,
});
const idOf = (random: SeededRandom): string => random.uint32().toString(16).padStart(8, '0');
const isTrimmed = (answer: Answer): boolean => answer.kind === 'error' && answer.code === 'HISTORY_TRIMMED';

/** A region that has had time to commit its cluster version. */
function started(options: WorldOptions): ReturnType<typeof withHistory> {
  const region = withHistory(options);
  region.world.run(1_000);
  return region;
}

function statusOf(ask: Ask, prefix?: string) {
  return answerOf(ask({ kind: 'historyStatus', ...(prefix !== undefined && { prefix }) }), 'historyStatus')
    .partitions[0]!;
}

/** Writes each of `count` new keys twice, which moves 500 bytes into the history for each. */
function churn(ask: Ask, nameOf: () => string, count: number): void {
  for (let done = 0; done < count; done += 10) {
    const keys = Array.from({ length: 10 }, nameOf);
    for (const value of ['x'.repeat(500), 'y']) ask(txn(keys.map((key) => put(key, value))));
  }
}

describe('a history that exceeds its budget', () => {
  it('keeps every change of the configuration during a week of sessions and leased keys, and its prefix can be rolled back', async () => {
    const historyBytesMax = 256 * 1_024;
    const { world } = started({ nodeCount: 1, limits: { historyBytesMax } });
    const ask: Ask = (operation) => writeAsNewClient(world, operation as Operation);
    const random = new SeededRandom(1);
    const written: [key: string, value: string][] = [];
    const configure = (key: string, value: string): void => void (ask(set(key, value)), written.push([key, value]));
    configure('prod/config/0', 'good');
    world.run(10);
    const goodMs = nowOf(world);
    world.run(10);
    for (let hour = 0; hour < 7 * 24 - 1; hour++) {
      if (hour % 3 === 0) configure(`prod/config/${hour % 5}`, `hour ${hour}`.padEnd(200));
      const keys = Array.from({ length: 12 }, () => `prod/session/${idOf(random)}`);
      const expiry = { kind: 'in', ms: hourMs / 4 } as const;
      ask(txn(keys.map((key) => ({ ...put(key, key.padEnd(400)), expiry }))));
      for (const key of keys.slice(0, 4)) ask(renew(key, hourMs / 2));
      ask(txn(keys.slice(2, 6).map((key) => ({ kind: 'delete', key }))));
      ask({ kind: 'leaseGrant', lease: `l${hour}`, ttlMs: 60_000, key: '' });
      for (let i = 0; i < 3; i++)
        ask({ ...setOn(`l${hour}`, `workers/${idOf(random)}`), value: new Uint8Array(400) } as Operation);
      world.skip(hourMs - 1_000);
      world.run(300);
      expect(statusOf(ask).bytes).toBeLessThanOrEqual(historyBytesMax);
    }

    const listed = changesOf(ask, 'prod/config/', { prefix: true, sinceMs: goodMs - 100 });
    expect(listed.map((one) => [one.key, textOf(one)]).reverse()).toEqual(written);
    expect(statusOf(ask, 'prod/config/')).toMatchObject({ oldestRevision: 1, oldestMs: 0 });
    for (const prefix of ['prod/session/', 'workers/', undefined])
      expect(statusOf(ask, prefix).oldestMs).toBeGreaterThan(goodMs + 3 * dayMs);
    expect(statusOf(ask, 'prod/session/').oldestMs).toBeLessThan(goodMs + 7 * dayMs - 6 * hourMs);
    const limits = { txnOperationsMax: 512, frameBytesMax: 2 ** 20, listLimitMax: 1_000 };
    const rollBack = (key: string) => rollback(async (one) => ask(one), { key, prefix: true, timeMs: goodMs, limits });
    expect(await rollBack('prod/')).toMatchObject({
      code: 'HISTORY_TRIMMED',
      detail: expect.stringContaining('longer prefix'),
    });
    expect(await rollBack('prod/config/')).toMatchObject({ outcome: 'applied', applied: 5 });
    const { revision } = statusOf(ask);
    expect(rangeOf(ask, 'prod/config/', { prefix: true, revision }).map(textOf)).toEqual(['good']);

    world.skip(8 * dayMs);
    world.run(5_000);
    expect(['H', 'K', 'Hf', 'Hs'].map((kind) => recordCount(stateOf(world), kind))).toEqual([0, 0, 0, 0]);
  });

  let counter = 0;
  it.each<[string, (random: SeededRandom) => string]>([
    ['IDs without a separator', (random) => `app/s${idOf(random)}`],
    ['consecutive IDs', () => `app/job-${++counter}`],
    ['one key', () => 'app/beat'],
    ['30 prefixes', (random) => `app/${randomInt(random, 1, 30)}/${idOf(random)}`],
    ['characters outside the basic plane', (random) => `app/${randomPick(random, ['😀', '😁'])}${idOf(random)}`],
  ])('keeps a quiet key next to the busy writes of %s', (_, nameOf) => {
    const { ask } = started({ nodeCount: 1, limits: { historyBytesMax: 100_000 } });
    const random = new SeededRandom(2);
    for (const value of 'abc') ask(set('app/config', value));
    for (let round = 0; round < 600; round++) {
      const key = nameOf(random);
      for (const value of ['x'.repeat(500), 'y']) ask(set(key, value));
    }
    expect(statusOf(ask).oldestRevision).toBeGreaterThan(500);
    expect(changesOf(ask, 'app/config').map(textOf)).toEqual(['c', 'b', 'a']);
  });

  it.each<[string, number, (random: SeededRandom) => string]>([
    ['are divided among 16 tenants', 20_000, (random) => `t${randomInt(random, 1, 16)}/${idOf(random)}`],
    [
      'have one key that takes most of their writes',
      1,
      (random) => (randomChance(random, 0.55) ? 'bot' : idOf(random)),
    ],
  ])('keeps the configuration next to sessions that %s', (_, configBytes, nameOf) => {
    const { ask } = started({ nodeCount: 1, limits: { historyBytesMax: 100_000 } });
    const random = new SeededRandom(7);
    const values = ['a'.repeat(configBytes), ...'bcdefghijk'];
    for (const value of values) ask(set('prod/config', value));
    for (let round = 0; round < 600; round++) {
      const key = `prod/session/${nameOf(random)}`;
      for (const value of ['x'.repeat(500), 'y']) ask(set(key, value));
    }
    expect(statusOf(ask).oldestRevision).toBeGreaterThan(500);
    expect(statusOf(ask, 'prod/config').oldestMs).toBe(0);
    expect(changesOf(ask, 'prod/config').map(textOf).reverse()).toEqual(values);
  });

  it('keeps a quiet key when its budget is lowered, and when its partition splits', () => {
    const { world, ask } = started({ nodeCount: 1, limits: { historyBytesMax: 4_000_000 } });
    const random = new SeededRandom(3);
    for (const value of 'abc') ask(set('config', value));
    churn(ask, () => `session/${idOf(random)}`, 6_000);
    expect(statusOf(ask).oldestMs).toBe(0);
    Object.assign(world.core('n1').replicasForTests[0]!.nodeContext.options.limits, { historyBytesMax: 1_000_000 });
    world.run(2_000);
    expect(statusOf(ask).bytes).toBeLessThanOrEqual(1_000_000);
    split(world, 4);
    world.run(5_000);
    churn(ask, () => `session/${idOf(random)}`, 2_000);
    const { partitions } = answerOf(ask({ kind: 'historyStatus' }), 'historyStatus');
    expect(partitions.map(({ bytes }) => bytes > 150_000 && bytes <= 250_000)).toEqual([true, true, true, true]);
    expect(changesOf(ask, 'config').map(textOf)).toEqual(['c', 'b', 'a']);
  });

  it('merges the floors of too many prefixes into their common prefix', () => {
    const { world, ask } = started({ nodeCount: 1, limits: { historyBytesMax: 20_000 } });
    for (const key of ['config', 'tenant/100/config']) for (const value of 'abc') ask(set(key, value));
    const { floors } = stateOf(world).values.history;
    let largest = 0;
    for (let tenant = 100; tenant < 300; tenant++) {
      for (const length of [4_000, 1]) ask(set(`tenant/${tenant}/busy`, 'x'.repeat(length)));
      largest = Math.max(largest, floors.prefixes.length);
    }
    expect(largest).toBe(floorsMax);
    expect(floors.prefixes).toContain('tenant/10');
    expect(ask(rangeQuery('tenant/100/busy', { revision: 8 }))).toMatchObject({ code: 'HISTORY_TRIMMED' });
    expect(changesOf(ask, 'config').map(textOf)).toEqual(['c', 'b', 'a']);
  });

  it('shows the front ends only the revisions at which all keys are complete', () => {
    const { world, ask } = started({ nodeCount: 1, limits: { historyBytesMax: 20_000 } });
    const random = new SeededRandom(4);
    for (const value of 'abc') ask(set('config', value));
    churn(ask, () => `session/${idOf(random)}`, 100);
    const { oldestRevision } = statusOf(ask);
    const readAt = (revision: number): Answer => ask(rangeQuery('config', { select: {}, revision }));
    expect([oldestRevision - 1, oldestRevision].map((revision) => isTrimmed(readAt(revision)))).toEqual([true, false]);
    const watch = world.call('n1', { kind: 'changes', key: 'config', fromRevision: 2 });
    world.run(100);
    expect(watch.answer).toMatchObject({ compactRevision: oldestRevision + 1 });
    expect(rangeOf(ask, 'config', { revision: 2 }).map(textOf)).toEqual(['a']);
  });

  it('makes a read start again if it erases the last trace of a deleted key between two steps', () => {
    const { world, ask } = started({
      nodeCount: 1,
      limits: { historyBytesMax: 100_000 },
      timing: { tombstoneKeepMs: 50 },
    });
    for (const part of 'abc') ask(txn(Array.from({ length: 100 }, (_, i) => put(`p/${part}${i}`, ''))));
    ask(set('p/gone', 'x'.repeat(70_000)));
    const { revision } = statusOf(ask);
    ask({ kind: 'delete', key: 'p/gone', consistent: true });
    world.until(() => stateOf(world).read('p/gone') === null);
    const reads = [
      answerQuery(stateOf(world), rangeQuery('p/', { prefix: true, revision }), { partitionCount: 1 }),
      statesIn(stateOf(world), { key: 'p/', end: 'p0' }, revision),
    ];
    for (const read of reads) read.next();
    for (const length of [25_000, 1]) ask(set('other', 'x'.repeat(length)));
    for (const read of reads) expect(() => [...read]).toThrow(TrimmedMeanwhile);
  });

  it('reveals no floor of keys that the caller may not read', () => {
    const { ask } = started({ nodeCount: 1, limits: { historyBytesMax: 20_000 } });
    const random = new SeededRandom(5);
    ask(set('config', 'a'));
    churn(ask, () => `session/${idOf(random)}`, 100);
    const query = historyQuery('', { prefix: true, sinceMs: 1 });
    expect(isTrimmed(ask(query))).toBe(true);
    expect(ask({ ...query, within: ['config'] } as Operation)).toMatchObject({ entries: [{ key: 'config' }] });
    const status = { kind: 'historyStatus', prefix: 'session/', within: [] } as const;
    expect(ask(status)).toMatchObject({ partitions: [{ oldestMs: 0 }] });
  });

  it('is trimmed as in 0.7 in a log of that cluster version', () => {
    useRulesOf(7);
    const { world, ask } = started({ nodeCount: 1, limits: { historyBytesMax: 20_000 } });
    const random = new SeededRandom(6);
    for (const value of 'abc') ask(set('config', value));
    churn(ask, () => `session/${idOf(random)}`, 100);
    expect(changesOf(ask, 'config')).toMatchObject([{ baseline: true }]);
    expect(['Hf', 'Hs'].map((kind) => recordCount(stateOf(world), kind))).toEqual([0, 0]);
    for (let i = 0; i < 2; i++) ask(set('renewed', 'the same value'));
    world.run(1_000);
    expect(isInStoredHistory(world, 'n1', 'the same value')).toBe(true);
  });
});

describe('a renewal', () => {
  it('is recorded without its value, and every read shows that value', () => {
    const { world, ask } = started({ nodeCount: 1 });
    const value = 'v'.repeat(5_000);
    ask(set('s', value));
    for (let i = 1; i <= 300; i++) ask(renew('s', hourMs + i));
    ask(set('s', 'next'));
    // Two of the renewals are indexed, and the last write replaces the value.
    expect(statusOf(ask).bytes).toBeLessThan(3 * value.length + 302 * 150);
    const expected = ['next', ...Array.from({ length: 301 }, () => value)];
    for (const prefix of [false, true]) expect(changesOf(ask, 's', { prefix, limit: 7 }).map(textOf)).toEqual(expected);
    for (const revision of [2, 129, 130, 131, 302])
      expect(rangeOf(ask, 's', { revision }).map(textOf)).toEqual([value]);
    const events = [...replayAll(stateOf(world), 1)].reverse();
    expect(events.map(({ version }) => textOf(version!))).toEqual(expected);
    expect(events.slice(0, -1).map(({ change }) => textOf(change.previous!))).toEqual(expected.slice(1));
  });

  it('loses its value in a purge, unless that value is still the current one', () => {
    const { world, ask } = started({ nodeCount: 1 });
    for (const value of ['secret', 'public'])
      for (const operation of [set('s', value), renew('s', hourMs)]) ask(operation);
    ask({ kind: 'purge', key: 's' });
    for (const waitMs of [0, 3_000]) {
      world.run(waitMs);
      expect(changesOf(ask, 's').map(textOf)).toEqual(['public', 'public', null, null]);
    }
    expect(isInStoredHistory(world, 'n1', 'secret')).toBe(false);
  });
});

interface Past {
  readonly timeMs: number;
  readonly state: ReadonlyMap<string, string>;
}

const stems = ['a/busy/', 'a/busy/deep/', 'a/calm/', 'b/', 'c'];

function writeAtRandom(random: SeededRandom, state: Map<string, string>, busy: string): Operation {
  const keys = Array.from({ length: randomInt(random, 1, 4) }, () => {
    return (randomChance(random, 0.85) ? busy : randomPick(random, stems)) + randomInt(random, 0, 9);
  });
  const steps = [...new Set(keys)].map((key): TxnOperation => {
    if (randomChance(random, 0.25) && state.delete(key)) return { kind: 'delete', key };
    // Some revisions span several chunks.
    const fresh = idOf(random).padEnd(randomChance(random, 0.02) ? 17_000 : randomInt(random, 0, 600), '.');
    state.set(key, (randomChance(random, 0.4) ? state.get(key) : null) ?? fresh);
    return put(key, state.get(key) ?? '');
  });
  return txn(steps);
}

it.each([1, 2, 3, 4])(
  'every old read agrees with a naive model or is refused, with restarts and a split (seed %i)',
  (seed) => {
    const limits = { historyBytesMax: 20_000 * seed, historyAgeMs: seed === 4 ? 3_000 : dayMs, logKeepEntries: 20 };
    const { world, ask } = started({ seed, limits, timing: { tombstoneKeepMs: 50 } });
    const random = new SeededRandom(seed);
    const [state, pasts] = [new Map<string, string>(), [] as Past[]];
    const counts = { refused: 0, beyondComplete: 0 };
    const check = (at: number, prefix: boolean): void => {
      const past = pasts[at] as Past;
      const key = prefix
        ? randomPick(random, ['', 'a/', ...stems])
        : randomPick(random, stems) + randomInt(random, 0, 9);
      const isByTime = pasts.length > 300 || randomChance(random, 0.5);
      const query = rangeQuery(key, { prefix, ...(isByTime ? { timeMs: past.timeMs } : { revision: at + 2 }) });
      const answer = ask(query);
      const startMs = (under: string): number =>
        Math.max(
          ...answerOf(ask({ kind: 'historyStatus', prefix: under }), 'historyStatus').partitions.map(
            (one) => one.oldestMs,
          ),
        );
      if (isTrimmed(answer)) {
        counts.refused++;
        return expect(startMs(key)).toBeGreaterThan(past.timeMs);
      }
      const expected = [...past.state].filter(([one]) => (prefix ? one.startsWith(key) : one === key));
      expect(new Map(answerOf(answer, 'range').entries.map((one) => [one.key, textOf(one)]))).toEqual(
        new Map(expected),
      );
      if (startMs('') > past.timeMs) counts.beyondComplete++;
    };
    for (let step = 0, busy = ''; step < 400; step++) {
      if (step % 100 === 0) busy = randomPick(random, stems);
      if (step === 120) world.crash('n3');
      if (step === 180) world.start('n3');
      if (step === 300) split(world, 2);
      expect(ask(writeAtRandom(random, state, busy))).toMatchObject({ outcome: 'applied' });
      pasts.push({ timeMs: nowOf(world), state: new Map(state) });
      world.run(1);
      check(randomInt(random, 0, step), step % 2 === 0);
    }
    for (const key of stems.flatMap((stem) => [`${stem}1`, `${stem}2`])) {
      const distinct = (values: (string | null)[]) => values.filter((value, at) => value !== values[at - 1]);
      const listed = distinct(changesOf(ask, key).map(textOf));
      expect(listed).toEqual(
        distinct(pasts.map((past) => past.state.get(key) ?? null).reverse()).slice(0, listed.length),
      );
    }
    expect(Math.min(counts.refused, counts.beyondComplete)).toBeGreaterThan(10);
    world.run(2_000);
    const stored = (name: string) =>
      [0, 1].flatMap((id) => {
        const { store, keys } = stateOf(world, id, name);
        const records = store.scan({ from: `${keys.from}H`, to: `${keys.from}I` });
        return Array.from(records, ({ key, value }) => `${key.slice(keys.from.length)} ${value.length}`);
      });
    expect(stored('n3')).toEqual(stored('n1'));
  },
);
