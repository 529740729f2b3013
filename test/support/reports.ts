import type { Client } from '@skerry/client';
import { isInstanceReport, reportLeaseMsMax } from '@skerry/delivery-records';
import { partitionOf } from '@skerry/protocol';

/** The lease of each client in each partition. */
const leases = new WeakMap<Client, Map<number, Promise<string>>>();

async function grant(db: Client, key: string): Promise<string> {
  const lease = await db.lease(reportLeaseMsMax, { key });
  lease.stop();
  return lease.id;
}

/** Stores delivery records. A node requires a lease for the report of an instance, so those get one that outlasts the test. */
export async function putRecords(
  db: Client,
  records: readonly { readonly set: string; readonly value: string }[],
): Promise<void> {
  const own = leases.get(db) ?? new Map<number, Promise<string>>();
  leases.set(db, own);
  const partitionCount = (await db.status()).partitions.length;
  const leaseOf = (key: string): Promise<string> => {
    const partition = partitionOf(key, partitionCount);
    const lease = own.get(partition) ?? grant(db, key);
    own.set(partition, lease);
    return lease;
  };
  const writes = await Promise.all(
    records.map(async (record) =>
      isInstanceReport(record.set) ? { ...record, lease: await leaseOf(record.set) } : record,
    ),
  );
  for (let at = 0; at < writes.length; at += 250) await db.txn({ then: writes.slice(at, at + 250) });
}
