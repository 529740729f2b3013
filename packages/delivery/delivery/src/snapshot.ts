import type { CallOptions, Page, Response } from '@skerry/client';
import { parseRecordKey, prefixesAbove, recordKey, recordsUnder } from '@skerry/delivery-records';
import { contentVersionOf } from '@skerry/protocol';
import type { Snapshot } from './compare.ts';
import { DeliveryError } from './errors.ts';
import type { Files, StoredValue } from './plan-types.ts';
import { applyRecordKey, decodeRecord, type ApplyRecord } from './record.ts';
import { explainForbidden, inTime, type Store } from './store.ts';

interface SnapshotOptions {
  readonly prefix: string;
  readonly call: CallOptions;
  /** True of a path whose key may return after it was pruned. */
  readonly mayReturn: (path: string) => boolean;
  readonly onProgress: (count: number) => void;
}

const attemptsMax = 5;
const pageKeysMax = 1_000;

/** Reads the record and the keys of a prefix, such that no apply and no failover lies between the reads. */
export async function readSnapshot(db: Store, files: Files, options: SnapshotOptions): Promise<Snapshot> {
  const { prefix, call } = options;
  // This read also proves that the token covers the prefix. A listing would silently omit forbidden keys.
  let before = await readRecord(db, prefix, call);
  if (before.value === null) await requireNotNested(db, options);
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const record = recordIn(before, prefix);
    const pruned = new Set(record?.pruned);
    const isManaged = (path: string): boolean =>
      files.has(path) || record?.hashes.has(path) === true || (pruned.has(path) && !options.mayReturn(path));
    const { regions, ...listed } = await readKeys(db, isManaged, options);
    const after = await readRecord(db, prefix, call);
    const region = before.region ?? null;
    if (after.version === before.version && [...regions, after.region].every((other) => (other ?? null) === region))
      return { ...listed, prefix, region, record, recordVersion: after.version };
    before = after;
  }
  throw new DeliveryError('BUSY', `another apply keeps changing ${prefix}; try again when it has finished`);
}

export async function readRecord(db: Store, prefix: string, call: CallOptions): Promise<Response<Uint8Array>> {
  const response = await db
    .get(applyRecordKey(prefix), { ...call, as: 'bytes' })
    .catch((error: unknown) => explainForbidden(error, 'read', prefix));
  return inTime(response, prefix, call);
}

/**
 * Throws if a managed prefix contains this prefix or lies inside it. This check only reports the problem early: the
 * node refuses a nested apply record in any case, even if this token cannot see the other record.
 */
async function requireNotNested(db: Store, { prefix, call }: SnapshotOptions): Promise<void> {
  const starts = [recordsUnder('apply', prefix), ...prefixesAbove(prefix).map((above) => recordKey('apply', above))];
  const pages = await Promise.all(starts.map((start) => db.list(start, { ...call, keysOnly: true, limit: 2 })));
  const found = pages.flatMap(({ entries }) => entries).find(({ key }) => key !== applyRecordKey(prefix));
  if (found === undefined) return;
  const other = parseRecordKey(found.key)?.prefix ?? prefix;
  throw new DeliveryError(
    'BAD_PREFIX',
    `${prefix} ${other.startsWith(prefix) ? 'contains' : 'lies in'} ${other}, which is managed by apply. Choose another prefix, or drop the other record with skerry apply --forget`,
  );
}

function recordIn({ value }: Response<Uint8Array>, prefix: string): ApplyRecord | null {
  const record = value && decodeRecord(value);
  if (value === null || record !== null) return record;
  throw new DeliveryError(
    'BAD_RECORD',
    `the apply record of ${prefix} is damaged, or was written by a later release. Upgrade this program, or drop the record with skerry apply --forget`,
  );
}

async function readKeys(
  db: Store,
  isManaged: (path: string) => boolean,
  { prefix, call, onProgress }: SnapshotOptions,
): Promise<
  Pick<Snapshot, 'stored' | 'expired' | 'unmanaged' | 'unmanagedKeys' | 'behind'> & {
    readonly regions: ReadonlySet<Page['region']>;
  }
> {
  const stored = new Map<string, StoredValue>();
  const expired = new Set<string>();
  const regions = new Set<Page['region']>();
  const unmanagedKeys: string[] = [];
  let behind = false;
  for (let after: string | null = ''; after !== null;) {
    const page: Page<Uint8Array> = await db.list(prefix, {
      ...call,
      as: 'bytes',
      after,
      limit: pageKeysMax,
      withExpired: true,
    });
    for (const entry of inTime(page, prefix, call).entries) {
      const { key, value = null, flags, expiresAtMs } = entry;
      const path = key.slice(prefix.length);
      if (entry.expired === true) expired.add(path);
      else if (isManaged(path))
        stored.set(path, {
          value,
          version: contentVersionOf(entry),
          ...(flags !== undefined && { flags }),
          ...(expiresAtMs !== undefined && { expiresAtMs }),
        });
      else unmanagedKeys.push(key);
    }
    regions.add(page.region);
    behind ||= page.behind === true;
    after = page.next;
    onProgress(stored.size + unmanagedKeys.length);
  }
  return { stored, expired, unmanaged: unmanagedKeys.length, unmanagedKeys, behind, regions };
}
