/* The repair of docs/bad-writes.md for a value that differs between regions. */
import { isDeepStrictEqual } from 'node:util';
import { ByteReader, ByteWriter } from '@skerry/base';
import type { Client } from '@skerry/client';
import { decodeValue, encodeValue } from '@skerry/crdt';
import { describe, expect, test } from 'vitest';
import { contentsOf } from '../merged/oversized-values.ts';
import { coreOf, start, type ThreeRegions } from './page.ts';

const key = 'm/limit';
const writes = {
  'plain value': (db: Client) => db.set(key, '5000'),
  set: (db: Client) => db.setOf(key).add('5000'),
  map: (db: Client) => db.map(key).update({ limit: '5000' }),
  'multi-value register': (db: Client) => db.multi(key).set('5000'),
  counter: (db: Client) => db.counter(key).add(5_000),
  document: (db: Client) => db.document(key).change((draft) => void (draft['limit'] = '5000')),
};
type Type = keyof typeof writes;

const textOf = (writer: ByteWriter): string => Buffer.from(writer.finish()).toString('latin1');
const varintOf = (number: number): string => textOf(new ByteWriter().varint(number));

/** The chunks of a document differ with each write, so documents are compared by their content. */
async function valueOf(db: Client, type: Type): Promise<unknown> {
  return type === 'document' ? (await db.document(key).get()).value : contentsOf(db);
}

function warningCount({ cluster }: ThreeRegions): number {
  return ['eu-1', 'us-1', 'ap-1'].flatMap((node) => coreOf(cluster, node).status.mismatches()).length;
}

/** Writes 5000 in eu, while a bug in us stores `wrong` instead. Returns the function that removes the bug. */
async function writeWithBug({ cluster, eu }: ThreeRegions, type: Type, wrong: number): Promise<() => void> {
  const { records } = coreOf(cluster, 'us-1').replicasForTests[0]!.state.values;
  const put = records.put.bind(records);
  records.put = (name, record) => {
    if (name !== key) return put(name, record);
    const writer = new ByteWriter();
    encodeValue(writer, record.value);
    const [from, to] = type === 'counter' ? [varintOf(5_000), varintOf(wrong)] : ['5000', String(wrong)];
    const bytes = Buffer.from(textOf(writer).replace(from, to), 'latin1');
    put(name, { ...record, value: decodeValue(new ByteReader(bytes)) });
  };
  await writes[type](eu);
  return () => void (records.put = put);
}

describe('a value that is wrong in us', () => {
  /** Returns whether all regions have the right value after the repair, and none warns. */
  async function isRepaired(type: Type, region: 'eu' | 'us', deletesFirst: boolean): Promise<boolean> {
    const parts = await start({ latencyMs: 0 });
    const { cluster, eu, us, ap, [region]: db } = parts;
    const removeBug = await writeWithBug(parts, type, 4_000);
    const right = await valueOf(eu, type);
    await cluster.advance(6_000);
    expect(await valueOf(us, type)).not.toEqual(right);
    if (type !== 'counter') expect(warningCount(parts)).toBeGreaterThan(0);
    removeBug();
    if (deletesFirst) await db.delete(key);
    await writes[type](db);
    await cluster.advance(10_000);
    const values = await Promise.all([eu, us, ap].map((one) => valueOf(one, type)));
    return values.every((one) => isDeepStrictEqual(one, right)) && warningCount(parts) === 0;
  }

  test.for(Object.keys(writes) as Type[])('is repaired from a region whose value is right: %s', async (type) => {
    expect(await isRepaired(type, 'eu', type !== 'plain value')).toBe(true);
  });

  test('stays wrong without the delete, if it is a multi-value register', async () => {
    expect(await isRepaired('multi-value register', 'eu', false)).toBe(false);
  });

  test('stays wrong after a repair in us, if it is a counter', async () => {
    expect(await isRepaired('counter', 'us', true)).toBe(false);
  });

  test('raises no warning if it is a counter, and spreads with the next write if it is too high', async () => {
    const parts = await start({ latencyMs: 0 });
    const { cluster, eu } = parts;
    const removeBug = await writeWithBug(parts, 'counter', 6_000);
    await cluster.advance(10_000);
    expect(warningCount(parts)).toBe(0);
    removeBug();
    await eu.counter(key).add(1);
    await cluster.advance(10_000);
    expect([(await eu.counter(key).get()).value, warningCount(parts)]).toEqual([6_001n, 0]);
  });
});
