import { forEachLimited } from '@skerry/base';
import { inCurrentRegion, type Page } from '@skerry/client';
import { CliError, exitCode } from '@skerry/processes';
import { isRuleRefusal } from '@skerry/delivery-records';
import { isTypedError } from '../../shared/base/typed-error.ts';
import type { Terminal } from '../../shared/base/terminal.ts';
import { deleteKey, createTogether } from '../types/conditional-writes.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import { readClusterClock, type ClusterClock } from '../../shared/cluster/cluster-clock.ts';
import { withExpiresAt } from '../types/deadline-writes.ts';
import { applyStored, type Applied, type ApplyContext, type ApplyOptions } from '../types/apply-record.ts';
import { lockKeySkipReason } from '../../shared/files/lock-keys.ts';
import { ValueWriter } from '../types/value-writer.ts';
import { countOf, visible } from '../../shared/output/format.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import type { ExportedKey } from '../types/records.ts';
import { batchesOf, writeTogether } from './batches.ts';
import type { ExpiringChoice, ExpiringKeys } from './expiring-keys.ts';
import { readBackup, type BackupInput, type BackupKey } from './read.ts';
import { requireUncovered } from './rules.ts';
import { requireValid, skipAdvice } from './violations.ts';
import { refusalOf } from '../../shared/files/refusal.ts';
import { AdminRefusal, type AdminConnection } from '../../shared/cluster/admin.ts';
import { requestRegion } from '../../shared/regions/own-region.ts';
import type { Invocation } from '../../shared/invocation/command.ts';
import { assignCommand, type LockAssignment } from '../../shared/regions/lock-rules.ts';

interface SkipOptions {
  readonly savedAtMs: number;
  readonly isNew: boolean;
  /** Continues although a region refuses to skip. */
  readonly reuseRevisions: boolean;
}

/**
 * - `merge`: restores missing keys, and keeps existing keys, whether they are newer or older.
 * - `rewind`: resets every key under the prefix to its saved value, and deletes the other keys there, including
 *   hidden values and keys whose saved value has expired. These are new writes, so they replicate to all regions.
 */
export type RestoreMode = 'merge' | 'rewind';

export interface RestoreOptions {
  readonly mode: RestoreMode;
  readonly prefix: string;
  /** The region is empty, so large batches delay no other writer. */
  readonly isNew: boolean;
  /** The number of keys under the prefix in the backup. */
  readonly keys: number;
  readonly call: ApplyOptions;
  /** The cluster has schemas, so the values are validated before the first write. Default: false. */
  readonly hasSchemas?: boolean;
  /** Called before the first write if keys with a deadline would return. Without it, they are restored. */
  readonly decideExpiring?: ((keys: ExpiringKeys) => Promise<ExpiringChoice>) | undefined;
}

export interface RestoreCounts {
  written: number;
  /** Keys that already existed or, in a rewind, were unchanged. */
  kept: number;
  /** Skipped keys, such as locks and keys attached to a lease, which only their owners may write. */
  held: number;
  /** Keys that were skipped because their saved deadline has passed. */
  expired: number;
  /** Missing keys with a deadline that the operator chose to skip, if there are any. */
  expiring?: number;
  /** Keys that a rewind deleted because the backup has no live value for them. Hidden values are not counted. */
  deleted: number;
  /** Keys that the cluster refused, if there are any. Each was named on standard error. */
  failed?: number;
}

type Fate = Exclude<keyof RestoreCounts, 'deleted' | 'failed'>;

/** The {@link stateText} of each stored key, or null if its value is hidden. */
type Present = Map<string, string | null>;

/** The limits on keys in flight and on their total size. */
const keysMax = 256;
const bytesMax = 16 * 1_024 * 1_024;
const pageLimit = 1_000;
const examplesMax = 3;

/**
 * Restores the keys of a backup. The caller must have verified the entire backup first, so that a truncated one changes
 * nothing.
 */
export async function restore(
  input: BackupInput,
  invocation: ClientInvocation & { readonly terminal: Terminal },
  { mode, prefix, isNew, keys, call, hasSchemas = false, decideExpiring }: RestoreOptions,
): Promise<RestoreCounts> {
  const { db, terminal } = invocation;
  const restored: RestoreCounts = { written: 0, kept: 0, held: 0, expired: 0, deleted: 0 };
  const spinner = new Spinner(terminal);
  const signal = terminal.interrupted;
  const context = { call, writer: new ValueWriter(invocation, call) };
  const failures = new Failures(terminal, spinner);
  const clock = await readClusterClock(db, call);
  let present: Present = new Map();
  let expiring: ExpiringChoice = decideExpiring === undefined ? 'restore' : 'skip';
  const fateOf = (key: BackupKey): Fate => restoreActionFor(key, { present, mode, clock, expiring });
  const count = (fate: Fate): void => void (restored[fate] = (restored[fate] ?? 0) + 1);
  let done = 0;
  async function* toValidate(): AsyncGenerator<BackupKey, void, undefined> {
    let read = 0;
    for await (const key of keysOf(input, prefix)) {
      spinner.show(`Validating: ${read++} of ${countOf(keys, 'key')}`);
      if (fateOf(key) === 'written') yield key;
    }
  }
  async function* toChange(): AsyncGenerator<string, void, undefined> {
    const others = new Set(mode === 'rewind' ? present.keys() : []);
    for await (const key of keysOf(input, prefix)) {
      const fate = fateOf(key);
      if (!leavesAbsent(fate)) others.delete(key.key);
      if (fate === 'written') yield key.key;
    }
    yield* others;
  }
  async function* toWrite(): AsyncGenerator<BackupKey, void, undefined> {
    for await (const key of keysOf(input, prefix)) {
      const fate = fateOf(key);
      if (!leavesAbsent(fate)) present.delete(key.key);
      spinner.show(`Restoring: ${done++} of ${countOf(keys, 'key')}`);
      if (fate === 'written') yield key;
      else count(fate);
    }
  }
  const write = async (batch: readonly BackupKey[]): Promise<void> => {
    const isWhole = batch.length > 1 && (await writeTogether(invocation, batch, context.call));
    const writeOne = mode === 'merge' ? addMissing : overwriteKey;
    for (const key of batch)
      await failures.tolerate(key.key, async () =>
        count(isWhole ? 'written' : await writeOne(invocation, key, context)),
      );
  };
  try {
    present = await versionsBelow(invocation, { prefix, call, spinner });
    if (decideExpiring !== undefined) {
      const returning = await expiringKeysOf(keysOf(input, prefix), fateOf);
      spinner.end();
      if (returning.count > 0) expiring = await decideExpiring(returning);
    }
    await requireUncovered(db, toChange, call);
    if (hasSchemas && call.skipSchema !== true) await requireValid(db, toValidate(), call);
    const pool = { limit: keysMax, bytesMax, bytesOf, signal };
    const partitionCount = isNew ? (await db.status({ signal })).partitions.length : null;
    await forEachLimited(batchesOf(toWrite(), partitionCount), pool, write);
    if (mode === 'rewind') restored.deleted = await deleteAll(invocation, present, { call, signal, failures });
  } finally {
    spinner.end();
  }
  return failures.count === 0 ? restored : { ...restored, failed: failures.count };
}

/** True if the key is to have no value, so that a rewind also deletes a hidden one. */
function leavesAbsent(fate: Fate): boolean {
  return fate === 'expired' || fate === 'expiring';
}

async function expiringKeysOf(keys: AsyncIterable<BackupKey>, fateOf: (key: BackupKey) => Fate): Promise<ExpiringKeys> {
  const examples: string[] = [];
  let count = 0;
  for await (const key of keys) if (fateOf(key) === 'expiring' && count++ < examplesMax) examples.push(key.key);
  return { count, examples };
}

interface Situation {
  readonly present: Present;
  readonly mode: RestoreMode;
  readonly clock: ClusterClock;
  readonly expiring: ExpiringChoice;
}

function restoreActionFor(saved: BackupKey, { present, mode, clock, expiring }: Situation): Fate {
  const { key, stored, lease, expiresAtMs } = saved;
  if (lease !== null || lockKeySkipReason(key) !== null) return 'held';
  const there = present.get(key) ?? null;
  if (there !== null && mode === 'merge') return 'kept';
  if (clock.hasPassed(expiresAtMs)) return 'expired';
  if (expiresAtMs !== undefined && there === null && expiring === 'skip') return 'expiring';
  // A value that merges can receive changes from other regions without a new version.
  return stored.type === 'register' && there === stateText(saved) ? 'kept' : 'written';
}

/** Two regions that change the deadline of one value report the same version, so the version does not identify it. */
function stateText({ version, expiresAtMs }: Pick<BackupKey, 'version' | 'expiresAtMs'>): string {
  return expiresAtMs === undefined ? version : `${version} ${expiresAtMs}`;
}

/**
 * The size that a batch counts for. A multi-key batch counts for more than its real size, so that at most 16 are in
 * flight.
 */
function bytesOf(batch: readonly BackupKey[]): number {
  return batch.length > 1 ? bytesMax / 16 : (batch[0]?.bytes ?? 0);
}

/** Lists the existing keys with their versions. This avoids a read per key, and avoids rewriting unchanged values. */
async function versionsBelow(
  invocation: ClientInvocation,
  { prefix, call, spinner }: { readonly prefix: string; readonly call: ApplyOptions; readonly spinner: Spinner },
): Promise<Present> {
  const versions: Present = new Map();
  for (let after: string | null = ''; after !== null;) {
    const page: Page = invocation.checkOrigin(
      await invocation.db.list(prefix, { ...call, after, limit: pageLimit, keysOnly: true, withExpired: true }),
    );
    if (page.timeout) throw timedOut();
    for (const entry of page.entries) versions.set(entry.key, entry.expired === true ? null : stateText(entry));
    spinner.show(`Comparing: ${countOf(versions.size, 'key')}`);
    after = page.next;
  }
  return versions;
}

async function* keysOf(input: BackupInput, prefix: string): AsyncGenerator<BackupKey, void, undefined> {
  for await (const item of readBackup(input))
    if (item.kind === 'key' && item.key.key.startsWith(prefix)) yield item.key;
}

/** Creates a key if it is missing. Keeps it if it exists, with any type. */
async function addMissing(invocation: ClientInvocation, record: ExportedKey, context: ApplyContext): Promise<Fate> {
  const { key, stored, expiresAtMs } = record;
  try {
    if (stored.type !== 'register') {
      const result = await applyStored(invocation, record, { ...context, existing: 'keep' });
      if (result !== 'timeout') return result;
      throw timedOut();
    }
    if (stored.flags !== undefined) {
      const { timeout, valid } = await createTogether(invocation, [{ key, ...stored, expiresAtMs }], context.call);
      if (timeout) throw timedOut();
      return valid ? 'written' : 'kept';
    }
    const options = { ...withExpiresAt(context.call, expiresAtMs), ...inCurrentRegion };
    const { timeout, outcome } = invocation.checkOrigin(await invocation.db.swap(key, stored.value, null, options));
    if (timeout) throw timedOut();
    return outcome === 'applied' ? 'written' : 'kept';
  } catch (error) {
    // This includes a key that another client has just created, which is newer than the backup.
    if (isWrongType(error)) return 'kept';
    throw error;
  }
}

async function overwriteKey(invocation: ClientInvocation, record: ExportedKey, context: ApplyContext): Promise<Fate> {
  const write = (): Promise<Applied> => applyStored(invocation, record, { ...context, existing: 'reset' });
  const result = await write().catch(async (error: unknown) => {
    if (!isWrongType(error)) throw error;
    // The key has changed its type since the backup.
    await deleteKey(invocation, record.key, context.call);
    return write();
  });
  if (result === 'timeout') throw timedOut();
  return result;
}

/** Deletes the keys, except for locks and similar keys, which only their owners may write. */
async function deleteAll(
  invocation: ClientInvocation,
  present: Present,
  {
    call,
    signal,
    failures,
  }: { readonly call: ApplyOptions; readonly signal: AbortSignal; readonly failures: Failures },
): Promise<number> {
  let deleted = 0;
  await forEachLimited(present, { limit: keysMax, signal }, async ([key, state]) => {
    if (lockKeySkipReason(key) !== null) return;
    await failures.tolerate(key, async () => {
      if ((await deleteKey(invocation, key, call)).timeout) throw timedOut();
      if (state !== null) deleted++;
    });
  });
  return deleted;
}

function isWrongType(error: unknown): boolean {
  return isTypedError(error) && error.code === 'WRONG_TYPE';
}

function timedOut(): CliError {
  return new CliError('timeout: the restore is incomplete. Run the same command again to resume', exitCode.timeout);
}

/** Names and counts the keys that the cluster refuses, so that a restore can continue with the others (I33). */
class Failures {
  readonly #terminal: Terminal;
  readonly #spinner: Spinner;
  count = 0;

  constructor(terminal: Terminal, spinner: Spinner) {
    this.#terminal = terminal;
    this.#spinner = spinner;
  }

  /** Runs the write of one key. It throws only the errors that concern the whole restore. */
  async tolerate(key: string, write: () => Promise<void>): Promise<void> {
    try {
      await write();
    } catch (error) {
      const reason = reasonOf(error);
      if (reason === null) throw error;
      this.count++;
      this.#spinner.end();
      this.#terminal.err(`cannot restore ${visible(key)}: ${visible(reason)}\n`);
    }
  }
}

/** Schemas and rules were checked before the first write, but may have changed since, or be unreadable for this token. */
function reasonOf(error: unknown): string | null {
  if (!isTypedError(error) || !error.definite) return null;
  const { code, detail } = error;
  if (code === 'SCHEMA_VIOLATION') return `${code}: ${detail}. To restore it anyway, ${skipAdvice}`;
  if (isRuleRefusal(code) || code === 'FORBIDDEN' || code === 'NOT_FOUND') return `${code}: ${detail}`;
  return refusalOf(error)?.reason ?? null;
}

/**
 * Makes an empty region skip the revisions from before the backup, from which etcd and Consul clients would otherwise
 * resume. Each region counts its own revisions, so in a new cluster (`isNew`), all of them skip.
 */
export async function skipEarlierRevisions(
  { db, terminal }: Invocation,
  { savedAtMs, isNew, reuseRevisions }: SkipOptions,
  credentials: AdminConnection['credentials'],
): Promise<void> {
  const signal = terminal.interrupted;
  const request = { path: '/admin/backup/restore', body: { savedAtMs } };
  const regions = (await db.regions({ signal })).filter(
    ({ state }) => state === 'self' || (isNew && state !== 'evicted'),
  );
  await Promise.all(
    regions.map((one) =>
      requestRegion(one, request, { db, signal, credentials }).catch(async (error: Error) => {
        signal.throwIfAborted();
        // Only a region with one partition serves watches by revision.
        if ((await db.status({ signal })).partitions.length > 1) return;
        const risk = `${one.state === 'self' ? 'the region' : one.region} may reuse revisions from before the backup (${visible(error.message)})`;
        if (error instanceof AdminRefusal && !reuseRevisions)
          throw new CliError(
            `${risk}, so its etcd and Consul clients could miss changes. Nothing was restored. Fix that cause, or pass --reuse-revisions and restart those clients`,
            exitCode.refused,
          );
        terminal.err(`Warning: ${risk}. Restart its etcd and Consul clients\n`);
      }),
    ),
  );
}

/**
 * Restores the saved lock-region rules of the prefixes that have none, and returns how many. It never changes a rule,
 * because the prefix may have been moved for a reason. For each skipped rule, such as one whose region is not added
 * yet, it prints the command that sets it.
 */
export async function restoreLockRegions(
  saved: readonly LockAssignment[],
  { db, terminal }: Invocation,
  call: ApplyOptions,
): Promise<number> {
  if (saved.length === 0) return 0;
  const reasonOf = (error: unknown): string => {
    if (!isTypedError(error) || terminal.interrupted.aborted) throw error;
    return error.message;
  };
  const present = await db.lockRegions(call).catch(reasonOf);
  let restored = 0;
  for (const rule of saved) {
    const current = typeof present === 'string' ? null : present.find(({ prefix }) => prefix === rule.prefix)?.region;
    if (current === rule.region) continue;
    let problem: string | null = typeof present === 'string' ? present : null;
    if (current != null) problem = `it is now ${current}`;
    problem ??= await db.setLockRegion(rule.prefix, rule.region, call).then(() => null, reasonOf);
    if (problem === null) restored++;
    else
      terminal.err(
        `${visible(`Warning: the lock region of ${JSON.stringify(rule.prefix)} was not restored: ${problem}`)}\n` +
          `  To restore it later, run: ${assignCommand(rule)}\n`,
      );
  }
  return restored;
}
