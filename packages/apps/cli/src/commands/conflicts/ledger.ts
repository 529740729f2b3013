import type { ConflictPage } from '@skerry/client';
import type { CallOptions } from '../../shared/cluster/call-options.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import type { ConflictRecord } from '../../shared/cluster/results.ts';

/** The number of records per request. A node returns fewer if they are large. */
const pageLimit = 500;

/** A record and the region whose ledger holds it. IDs are only valid within one region. */
export type LedgerRecord = ConflictRecord & { readonly region?: string | null | undefined };

async function readPage(
  { db, checkOrigin }: ClientInvocation,
  prefix: string,
  options: Reading & { readonly limit: number },
): Promise<ConflictPage<Uint8Array>> {
  return checkOrigin(await db.conflicts(prefix, { ...options, as: 'bytes' }));
}

function recordsOf({ entries, region }: ConflictPage<Uint8Array>): LedgerRecord[] {
  return entries.map((entry) => ({ ...entry, region }));
}

type Reading = CallOptions & { readonly before?: string };

/** Yields all records of the keys with a prefix, newest first. */
export async function* ledgerOf(
  invocation: ClientInvocation,
  prefix: string,
  options: CallOptions,
): AsyncGenerator<LedgerRecord> {
  let page = await readPage(invocation, prefix, { ...options, limit: pageLimit });
  for (;;) {
    yield* recordsOf(page);
    if (page.next === null) return;
    page = await readPage(invocation, prefix, { ...options, limit: pageLimit, before: page.next });
  }
}

/** Returns the record with this ID, or null if it does not exist or has expired. */
export async function recordOf(
  invocation: ClientInvocation,
  id: string,
  options: CallOptions,
): Promise<ConflictRecord | null> {
  const { partition, number } = parseId(id);
  const { entries } = await readPage(invocation, '', { ...options, limit: 1, before: `${partition}:${number + 1}` });
  return entries.find((entry) => entry.id === id) ?? null;
}

/** Returns the newest record of a key, or null if there is none. */
export async function newestOf(
  invocation: ClientInvocation,
  key: string,
  options: CallOptions,
): Promise<ConflictRecord | null> {
  for await (const record of ledgerOf(invocation, key, options)) if (record.key === key) return record;
  return null;
}

function parseId(id: string): { readonly partition: number; readonly number: number } {
  const [partition = NaN, number = NaN] = id.split(':').map(Number);
  return { partition, number };
}

/**
 * Polls the conflict ledger for new records, and returns each exactly once. Each partition's ledger is numbered without
 * gaps, so a poll pages back to where the previous poll ended. The numbers are specific to a region, so after a
 * failover the follower restarts at the end of the new region's ledger.
 */
export class LedgerFollower {
  readonly #invocation: ClientInvocation;
  readonly #prefix: string;
  /** The highest record number returned so far, by partition. A partition without records has no entry. */
  #taken: Map<number, number> | null = null;
  #region: string | null = null;

  constructor(invocation: ClientInvocation, prefix: string) {
    this.#invocation = invocation;
    this.#prefix = prefix;
  }

  /** Skips the existing records. Otherwise the first call of `take` returns them too. */
  async skip(options: CallOptions): Promise<void> {
    this.#region = this.#invocation.db.connection?.region ?? null;
    const { entries, next } = await readPage(this.#invocation, this.#prefix, { ...options, limit: 1 });
    this.#taken = new Map(positionsOf(next).map(([partition, below]) => [partition, below - 1]));
    for (const { partition, number } of entries.map(({ id }) => parseId(id))) this.#taken.set(partition, number);
  }

  /** Returns the new records, oldest first. `movedTo` is set if the client has failed over to another region. */
  async take(
    options: CallOptions,
  ): Promise<{ readonly records: readonly LedgerRecord[]; readonly movedTo: string | null }> {
    this.#region ??= this.#invocation.db.connection?.region ?? null;
    const taken = new Map(this.#taken);
    const found: LedgerRecord[] = [];
    let reading: Reading | null = options;
    while (reading !== null) {
      const page = await readPage(this.#invocation, this.#prefix, { ...reading, limit: pageLimit });
      const { next } = page;
      found.push(...recordsOf(page).filter(({ id }) => this.#isNew(id)));
      const left = positionsOf(next).filter(([partition, below]) => below - 1 > (this.#taken?.get(partition) ?? -1));
      reading = left.length === 0 ? null : { ...options, before: left.map((position) => position.join(':')).join(',') };
    }
    const region = this.#invocation.db.connection?.region ?? null;
    if (region !== null && region !== this.#region) {
      // The pages may come from two different regions, so discard them.
      await this.skip(options);
      return { records: [], movedTo: region };
    }
    for (const { partition, number } of found.map(({ id }) => parseId(id))) {
      taken.set(partition, Math.max(number, taken.get(partition) ?? -1));
    }
    this.#taken = taken;
    return { records: found.toReversed(), movedTo: null };
  }

  #isNew(id: string): boolean {
    const { partition, number } = parseId(id);
    return number > (this.#taken?.get(partition) ?? -1);
  }
}

/** Parses the cursor `next`: the partitions that have more records, and the number below which those records are. */
function positionsOf(next: string | null): [partition: number, below: number][] {
  if (next === null) return [];
  return next.split(',').map((part) => {
    const { partition, number } = parseId(part);
    return [partition, number];
  });
}
