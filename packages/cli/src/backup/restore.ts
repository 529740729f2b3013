import { setMaxListeners } from 'node:events';
import type { Database } from '../database.ts';
import { CliError, exitCode, isTypedError } from '../exit-code.ts';
import { applyStored, elementGate, type ApplyOptions } from '../files/apply-record.ts';
import { holdReason } from '../files/holds.ts';
import { forEachLimited } from '../files/pool.ts';
import type { StoredKey } from '../files/records.ts';
import { countOf, Spinner } from '../files/report.ts';
import { visible } from '../output.ts';
import type { Terminal } from '../terminal.ts';
import { cliType } from '../types/registry.ts';
import { batchesOf, writeTogether } from './batches.ts';
import { readBackup, type BackupInput, type BackupKey } from './read.ts';
import { explainViolation, requireValid } from './violations.ts';

/**
 * - merge: what is not there comes back; what is there stays, be it newer or older.
 * - rewind: every key below the prefix is as it was, and others below it go. New writes, so it is so in all regions.
 */
export type RestoreMode = 'merge' | 'rewind';

export interface RestoreOptions {
  readonly mode: RestoreMode;
  readonly prefix: string;
  /** The region is empty, so nobody is delayed by many writes at once. */
  readonly isNew: boolean;
  /** How many the backup has of them. */
  readonly keys: number;
  readonly call: ApplyOptions;
  /** The cluster has schemas, so the values are validated before the first write. Default: false. */
  readonly hasSchemas?: boolean;
}

export interface Restored {
  written: number;
  /** There already; of a rewind, as they were. */
  kept: number;
  /** Of locks and others that hang on a lease: of their holders alone. */
  held: number;
  /** Not in the backup. */
  deleted: number;
}

/** What is begun when the user interrupts has so long to end: half a set would be taken for a whole one by the next merge. */
const graceMs = 5_000;
/** Keys under way at a time, and their bytes. */
const keysMax = 256;
const bytesMax = 16 * 1_024 * 1_024;
const pageLimit = 1_000;

/** The caller has read the backup through before: nothing is changed by half of one. */
export async function restore(
  input: BackupInput,
  { db, terminal }: { readonly db: Database; readonly terminal: Terminal },
  { mode, prefix, isNew, keys, call, hasSchemas = false }: RestoreOptions,
): Promise<Restored> {
  const restored: Restored = { written: 0, kept: 0, held: 0, deleted: 0 };
  const spinner = new Spinner(terminal);
  const signal = terminal.interrupted;
  const late = abortedAfter(signal, graceMs);
  const context = { call: { ...call, signal: late }, elements: elementGate(), signal: late };
  let present: Map<string, string> = new Map();
  let done = 0;
  async function* toValidate(): AsyncGenerator<BackupKey, void, undefined> {
    let read = 0;
    for await (const key of keysOf(input, prefix)) {
      spinner.show(`Validating: ${read++} of ${countOf(keys, 'key')}`);
      if (fateOf(key, present, mode) === 'written') yield key;
    }
  }
  async function* toWrite(): AsyncGenerator<BackupKey, void, undefined> {
    for await (const key of keysOf(input, prefix)) {
      const fate = fateOf(key, present, mode);
      present.delete(key.key);
      spinner.show(`Restoring: ${done++} of ${countOf(keys, 'key')}`);
      if (fate === 'written') yield key;
      else restored[fate]++;
    }
  }
  const write = async (batch: readonly BackupKey[]): Promise<void> => {
    const isWhole = batch.length > 1 && (await writeTogether(db, batch, context.call));
    const writeOne = mode === 'merge' ? addMissing : putBack;
    for (const { key, stored } of batch)
      restored[isWhole || (await writeOne(db, { key, stored }, context)) ? 'written' : 'kept']++;
  };
  try {
    present = await versionsBelow(db, { prefix, call, spinner });
    if (hasSchemas && call.skipSchema !== true) await requireValid(db, toValidate(), call);
    const pool = { limit: keysMax, bytesMax, bytesOf, signal };
    const partitionCount = isNew ? (await db.status({ signal })).partitions.length : null;
    await forEachLimited(batchesOf(toWrite(), partitionCount), pool, write);
    if (mode === 'rewind') restored.deleted = await deleteAll(db, present.keys(), { call, signal });
  } catch (error) {
    throw explainViolation(error);
  } finally {
    spinner.end();
  }
  return restored;
}

/** `present` has the versions of the keys that exist. */
function fateOf(
  { key, stored, version, lease }: BackupKey,
  present: ReadonlyMap<string, string>,
  mode: RestoreMode,
): 'held' | 'kept' | 'written' {
  if (lease !== null || holdReason(key) !== null) return 'held';
  const there = present.get(key);
  // A value that merges can receive changes from other regions without a new version.
  const isKept = there !== undefined && (mode === 'merge' || (stored.type === 'register' && there === version));
  return isKept ? 'kept' : 'written';
}

/** Of many keys together more than they are: so fewer are under way. */
function bytesOf(batch: readonly BackupKey[]): number {
  return batch.length > 1 ? bytesMax / 16 : (batch[0]?.bytes ?? 0);
}

/** Keys that are there, with their versions: so each need not be looked for, and what has not changed is not written again. */
async function versionsBelow(
  db: Database,
  { prefix, call, spinner }: { readonly prefix: string; readonly call: ApplyOptions; readonly spinner: Spinner },
): Promise<Map<string, string>> {
  const versions = new Map<string, string>();
  for (let after: string | null = ''; after !== null;) {
    const page = await db.list(prefix, { ...call, after, limit: pageLimit, keysOnly: true });
    if (page.timeout) throw timedOut();
    for (const { key, version } of page.entries) versions.set(key, version);
    spinner.show(`Comparing: ${countOf(versions.size, 'key')}`);
    after = page.next;
  }
  return versions;
}

async function* keysOf(input: BackupInput, prefix: string): AsyncGenerator<BackupKey, void, undefined> {
  for await (const item of readBackup(input))
    if (item.kind === 'key' && item.key.key.startsWith(prefix)) yield item.key;
}

/** Aborted so long after `signal`. */
function abortedAfter(signal: AbortSignal, ms: number): AbortSignal {
  const late = new AbortController();
  // Of each call that is under way.
  setMaxListeners(0, late.signal);
  const wait = (): void => void setTimeout(() => late.abort(signal.reason), ms).unref();
  signal.addEventListener('abort', wait, { once: true });
  return late.signal;
}

type Context = Parameters<typeof applyStored>[2];

/** False: it is there already, of whatever type. */
async function addMissing(db: Database, record: StoredKey, context: Context): Promise<boolean> {
  const { key, stored } = record;
  try {
    if (stored.type === 'register' && stored.flags !== undefined) {
      const { timeout, valid } = await db.createTogether([{ key, ...stored }], context.call);
      if (timeout) throw timedOut();
      return valid;
    }
    if (stored.type === 'register') {
      const { timeout, outcome } = await db.swap(key, { newValue: stored.value, oldValue: null }, context.call);
      if (timeout) throw timedOut();
      return outcome === 'applied';
    }
    const { valid, view } = await db.read(key, stored.type, context.call);
    if (!valid) throw timedOut();
    if (view !== null) return false;
    if (stored.type === 'counter' || stored.type === 'boundedCounter')
      return await addCounter(db, record, context.call);
    if (!(await applyStored(db, record, context)))
      throw new CliError(
        `timeout: ${visible(key)} may be only partly restored. To complete it, restore with --mode rewind and ` +
          'that key as --prefix',
        exitCode.timeout,
      );
    return true;
  } catch (error) {
    // Also where somebody has made it just now: that is newer.
    if (isWrongType(error)) return false;
    throw error;
  }
}

/** False: somebody, another restoration perhaps, has made it since it was looked for. Both together would be too much. */
async function addCounter(db: Database, { key, stored }: StoredKey, call: ApplyOptions): Promise<boolean> {
  const type = await cliType(stored.type as 'counter');
  let total = 0n;
  for (const change of type.changesTo(stored, null)) {
    const amount = 'amount' in change ? change.amount : 0n;
    const { valid, view } = await db.update(key, change, call);
    if (!valid) throw timedOut();
    const isFirst = total === 0n;
    total += amount;
    if (!isFirst || view?.type !== 'counter' || view.total === amount) continue;
    for (const back of type.changesTo({ ...stored, total: view.total - amount } as typeof stored, view))
      await db.update(key, back, call);
    return false;
  }
  return true;
}

async function putBack(db: Database, record: StoredKey, context: Context): Promise<true> {
  const apply = async (): Promise<void> => {
    if (!(await applyStored(db, record, context))) throw timedOut();
  };
  try {
    await apply();
  } catch (error) {
    if (!isWrongType(error)) throw error;
    // It has become a key of another type since.
    await db.delete(record.key, context.call);
    await apply();
  }
  return true;
}

/** But for locks and the like, which are of their holders. */
async function deleteAll(
  db: Database,
  keys: Iterable<string>,
  { call, signal }: { readonly call: ApplyOptions; readonly signal: AbortSignal },
): Promise<number> {
  let deleted = 0;
  await forEachLimited(keys, { limit: keysMax, signal }, async (key) => {
    if (holdReason(key) !== null) return;
    if ((await db.delete(key, call)).timeout) throw timedOut();
    deleted++;
  });
  return deleted;
}

function isWrongType(error: unknown): boolean {
  return isTypedError(error) && error.code === 'WRONG_TYPE';
}

function timedOut(): CliError {
  return new CliError('timeout: the restore is incomplete. Run the same command again to resume', exitCode.timeout);
}
