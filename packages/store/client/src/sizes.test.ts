import { describe, expect, it } from 'vitest';
import { FakeCluster } from './testing/fake-cluster.ts';

/** By the limits that nodes of {@link FakeCluster} tell: 1 KiB a key, 512 KiB a value, 4 MiB a frame. */
describe('a request that is too large to ever be sent gets a size error, not OVERLOADED', () => {
  const inFlightBytesMax = 6_000_000;
  const large = new Uint8Array(7_000_000);
  const long = 'k'.repeat(5_000_000);
  const ofValue =
    'the value has 7000000 bytes, the limit is 524288; to allow more, raise limits.valueBytesMax on the nodes';
  const ofKey = 'the key has 5000000 bytes, the limit is 1024; to allow more, raise limits.keyBytesMax on the nodes';

  it.each([
    ['a value', 'VALUE_TOO_LARGE', ofValue, (db) => db.set('a', large)],
    ['the value of a quorum-less write', 'VALUE_TOO_LARGE', ofValue, (db) => db.set('a', large, { consistent: false })],
    ['the new value of a swap', 'VALUE_TOO_LARGE', ofValue, (db) => db.swap('a', large, null)],
    ['an element', 'VALUE_TOO_LARGE', ofValue, (db) => db.setOf('a', { as: 'bytes' }).add(large)],
    ['a value of a transaction', 'TXN_TOO_LARGE', ofValue, (db) => db.txn({ then: [{ set: 'a', value: large }] })],
    ['a key to write', 'KEY_TOO_LONG', ofKey, (db) => db.set(long, 'x')],
    ['a key to read', 'KEY_TOO_LONG', ofKey, (db) => db.get(long)],
  ] satisfies [string, string, string, (db: Awaited<ReturnType<FakeCluster['connect']>>) => Promise<unknown>][])(
    '%s',
    async (_, code, detail, call) => {
      const db = await new FakeCluster().connect({ inFlightBytesMax });
      await expect(call(db)).rejects.toMatchObject({ code, detail, definite: true });
    },
  );

  it('that names inFlightBytesMax if that is the smallest limit', async () => {
    const db = await new FakeCluster().connect({ inFlightBytesMax: 10_000 });
    await expect(db.set('a', new Uint8Array(20_000))).rejects.toMatchObject({
      code: 'VALUE_TOO_LARGE',
      detail:
        'the request has about 20195 bytes, the limit is 10000; to allow more, raise inFlightBytesMax on this client',
    });
  });
});
