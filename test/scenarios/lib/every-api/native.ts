import assert from 'node:assert/strict';
import type { Client } from '@skerry/client';
import { lock } from '@skerry/recipes';

/** Uses the client library under `prefix`, and leaves no key there. */
export async function useNative(db: Client, prefix: string): Promise<void> {
  const key = `${prefix}app.json`;
  for await (const { events, reset } of db.watch(key, { cursor: '' })) {
    if (events.some(({ value }) => value === '{"release":1}')) break;
    if (reset !== 'last') continue;
    const { valid, outcome } = await db.set(key, '{"release":1}', { regions: 'all' });
    assert.ok(valid, `the write to all regions is not valid; its outcome is ${outcome}`);
  }
  await assert.rejects(db.set(key, '{"release":"one"}'), { code: 'SCHEMA_VIOLATION' });
  // oxlint-disable-next-line unicorn/no-thenable -- `then` is a branch of the transaction.
  const txn = await db.txn({ if: [{ key, value: '{"release":1}' }], then: [{ set: key, value: '{"release":2}' }] });
  assert.ok(txn.succeeded, `the transaction did not succeed; its outcome is ${txn.outcome}`);
  assert.equal((await db.history(key)).entries[0]?.value, '{"release":2}');

  const { receipt } = await db.set(`${prefix}local`, 'value', { consistent: false });
  if (receipt) assert.equal((await db.receipt(receipt).wait()).state, 'promoted');
  assert.equal((await db.counter(`${prefix}counter`).add(2)).value, 2n);

  const lease = await db.lease(30_000, { key: `${prefix}leased` });
  await db.set(`${prefix}leased`, 'value', { lease: lease.id });
  await lease.revoke();
  assert.equal((await db.get(`${prefix}leased`)).value, null);

  const hold = await lock(db, prefix, { ttlMs: 30_000 });
  assert.equal(await lock(db, prefix, { wait: false }), null);
  assert.ok(await hold.release(), 'the lock was lost before its release');

  await db.deletePrefix(prefix);
  assert.deepEqual((await db.list(prefix)).entries, []);
}
