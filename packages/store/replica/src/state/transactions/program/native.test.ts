import type { Compare, TxnOperation } from '@skerry/api';
import { crc32, partitionId, randomInt, randomPick, regionId, SeededRandom, type Random } from '@skerry/base';
import { stampToText, valueStamp } from '@skerry/crdt';
import { expect, it } from 'vitest';
import { StateBench } from '../../../testing/state-bench.ts';
import type { Command } from '../../command.ts';
import { encodeResult } from '../../result.ts';

const keys = ['a', 'b', 'c', '\0d'];

function commandOf(random: Random, bench: StateBench): Command {
  const id = bench.nextId();
  const key = (): string => randomPick(random, keys);
  const value = (): Uint8Array => new Uint8Array(randomPick(random, [0, 1, 1, 2, 2, 2, 2, 9]));
  const few = <T>(most: number, make: () => T): T[] => Array.from({ length: randomInt(random, 0, most) }, make);
  const compare = (): Compare => {
    const record = bench.state.read(key());
    const version = record === null ? null : stampToText(valueStamp(record.value));
    return randomPick<Compare>(random, [
      { kind: 'value', key: key(), equals: randomPick(random, [null, value()]) },
      { kind: 'version', key: key(), relation: randomPick(random, ['<', '=', '>'] as const), version },
    ]);
  };
  const operation = (): TxnOperation =>
    randomPick<TxnOperation>(random, [
      { kind: 'get', key: key() },
      { kind: 'delete', key: key() },
      { kind: 'set', key: key(), value: value() },
      { kind: 'set', key: key(), value: value(), lease: randomPick(random, ['live', 'live', 'over', 'gone']) },
    ]);
  const txn = { id, compares: few(2, compare), then: few(5, operation), otherwise: few(5, operation) };
  const home = partitionId(0);
  const places = [...txn.compares, ...txn.then, ...txn.otherwise].map(() => home);
  const choice = randomInt(random, 0, 9);
  if (choice === 0) return { kind: 'update', id, key: key(), request: { type: 'counter', action: 'add', amount: 1 } };
  if (choice > 4 || places.length === 0) return { kind: 'txn', ...txn };
  return { kind: 'txnPrepare', id, txn: { ...txn, home, plan: 0, places, readBytesMax: 3 }, votes: [] };
}

/** The checksums were recorded with the evaluators that transactions had before they shared this engine. They must never change. */
it('native transactions produce the recorded results, records and region log', () => {
  const random = new SeededRandom(1);
  const bench = new StateBench();
  bench.valueBytesMax = 8;
  bench.apply([
    { kind: 'regionSet', region: regionId('other'), urls: [], nodes: null, evicted: false, changedAt: null },
    { kind: 'leaseGrant', id: bench.nextId(), lease: 'live', ttlMs: 60_000 },
    { kind: 'leaseGrant', id: bench.nextId(), lease: 'over', ttlMs: 0 },
  ]);
  const results: number[] = [];
  const records: number[] = [];
  const outcomes = new Set<string>();
  for (let entry = 0; entry < 500; entry++) {
    for (const result of bench.apply(Array.from({ length: 3 }, () => commandOf(random, bench)))) {
      results.push(...encodeResult(result));
      outcomes.add(result.kind === 'error' ? result.code : result.kind);
    }
    const { store, keys: names } = bench.state;
    for (const key of keys) records.push(...(store.get(names.user(key)) ?? []));
  }
  const { store, keys: names } = bench.state;
  const log = [...store.scan(names.range('g'))].flatMap(({ value }) => [...value]);
  expect([...outcomes].sort().join(' ')).toBe('LEASE_NOT_FOUND LIMIT_EXCEEDED TXN_TOO_LARGE WRONG_TYPE txn updated');
  expect([results, records, log].map((bytes) => [bytes.length, crc32(Uint8Array.from(bytes))])).toEqual([
    [29_557, 1_230_660_410],
    [177_859, 3_700_362_616],
    [40_629, 3_339_393_637],
  ]);
});
