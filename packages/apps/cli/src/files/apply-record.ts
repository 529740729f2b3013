import { forEachLimited } from '@skerry/base';
import type { ReadOptions, WriteOptions } from '../cluster/call-options.ts';
import type { ClientSession } from '../cluster/client-session.ts';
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

/**
 * Writes an exported value to its key. For a mergeable type, writes only the difference, so that an import can be
 * repeated and concurrent additions survive. A document merges the changes that it lacks. Returns false if a call timed
 * out.
 */
export async function applyStored(
  { db, checkOrigin }: ClientSession,
  { key, stored }: ExportedKey,
  { call: options, elements, signal }: { call: ApplyOptions; elements: ByteSemaphore; signal: AbortSignal },
): Promise<boolean> {
  if (stored.type === 'register') {
    const { value, flags } = stored;
    const result =
      flags === undefined ? db.set(key, value, options) : db.txn({ then: [{ set: key, value, flags }] }, options);
    return checkOrigin(await result).valid;
  }
  const type = await cliType(stored.type);
  const { valid, view } = checkOrigin(await type.read(db, key, options));
  if (!valid) return false;
  const changes = type.changesTo(stored, view);
  const update = async (change: Change): Promise<boolean> =>
    checkOrigin(await type.update(db, { key, change }, options)).valid;
  // An empty set is created by adding and removing one element, in that order. The changes of any other set concern
  // different elements, so they can run concurrently.
  if (stored.type !== 'set' || stored.elements.length === 0) {
    for (const change of changes) if (!(await update(change))) return false;
    return true;
  }
  let isDone = true;
  await forEachLimited(changes, { limit: elementsMax, signal }, async (change) => {
    if (isDone) isDone = (await elements.run(1, () => update(change))) && isDone;
  });
  return isDone;
}
