import { forEachLimited } from '@skerry/base';
import type { ReadOptions, WriteOptions } from '../cluster/call-options.ts';
import type { ClientSession } from '../cluster/client-session.ts';
import { removeIfExpired, withExpiresAt } from '../cluster/deadline-writes.ts';
import type { Change } from '../types/change.ts';
import type { ExportedKey } from '../types/records.ts';
import { cliType } from '../types/registry.ts';
import { ByteSemaphore } from './byte-semaphore.ts';

/** The options shared by all calls of one import. */
export type ApplyOptions = ReadOptions & WriteOptions;

/**
 * The maximum number of set elements in flight in one import. Together with as many keys, it stays below a client's
 * limit on open requests.
 */
const elementsMax = 512;

/** Creates the limiter that all keys of one import share. */
export function elementGate(): ByteSemaphore {
  return new ByteSemaphore(elementsMax);
}

export interface ApplyContext {
  readonly call: ApplyOptions;
  readonly elements: ByteSemaphore;
  readonly signal: AbortSignal;
}

/**
 * Writes an exported value to its key. For a mergeable type, writes only the difference, so that an import can be
 * repeated and concurrent additions survive. A document merges the changes that it lacks. Every write carries the
 * deadline, so an interruption leaves nothing permanent. The result is `expired` if the deadline passed midway.
 */
export async function applyStored(
  session: ClientSession,
  { key, stored, expiresAtMs }: ExportedKey,
  context: ApplyContext,
): Promise<'written' | 'expired' | 'timeout'> {
  const { db, checkOrigin } = session;
  const { call } = context;
  const options = withExpiresAt(call, expiresAtMs);
  if (stored.type === 'register') {
    const { value, flags } = stored;
    // Only a transaction can write flags, and it always needs a quorum.
    const { consistent: _, ...txnOptions } = call;
    const result =
      flags === undefined
        ? db.set(key, value, options)
        : db.txn({ then: [withExpiresAt({ set: key, value, flags }, expiresAtMs)] }, txnOptions);
    return checkOrigin(await result).valid ? 'written' : 'timeout';
  }
  const type = await cliType(stored.type);
  const current = checkOrigin(await type.read(db, key, call));
  if (!current.valid) return 'timeout';
  let { view } = current;
  // The deadline changes first. If the old one passed after the read, only the difference would remain of the value.
  if (view !== null && current.expiresAtMs !== expiresAtMs) {
    const { valid, outcome } = checkOrigin(await db.expireAt(key, expiresAtMs ?? null, call));
    if (outcome === 'refused') view = null;
    else if (!valid) return 'timeout';
  }
  const changes = type.changesTo(stored, view);
  const update = async (change: Change): Promise<boolean> =>
    checkOrigin(await type.update(db, { key, change }, options)).valid;
  // An empty set is created by adding and removing one element, in that order. The changes of any other set concern
  // different elements, so they can run concurrently.
  const run = stored.type === 'set' && stored.elements.length > 0 ? updateConcurrently : updateInOrder;
  if (!(await run(changes, update, context))) return 'timeout';
  const isOneWrite = view === null && changes.length === 1;
  return expiresAtMs === undefined || isOneWrite ? 'written' : removeIfExpired(session, key, call);
}

/** Resolves to false if the write timed out. */
type Update = (change: Change) => Promise<boolean>;

async function updateInOrder(changes: readonly Change[], update: Update): Promise<boolean> {
  for (const change of changes) if (!(await update(change))) return false;
  return true;
}

async function updateConcurrently(
  changes: readonly Change[],
  update: Update,
  { elements, signal }: ApplyContext,
): Promise<boolean> {
  let isDone = true;
  await forEachLimited(changes, { limit: elementsMax, signal }, async (change) => {
    if (isDone) isDone = (await elements.run(1, () => update(change))) && isDone;
  });
  return isDone;
}
