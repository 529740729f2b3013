import { forEachLimited } from '@skerry/base';
import type { Database, ReadOptions, WriteOptions } from '../cluster/database.ts';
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
  db: Database,
  { key, stored }: ExportedKey,
  { call: options, elements, signal }: { call: ApplyOptions; elements: ByteSemaphore; signal: AbortSignal },
): Promise<boolean> {
  if (stored.type === 'register') {
    const { value, flags } = stored;
    return flags === undefined
      ? (await db.set(key, value, options)).valid
      : db.setWithFlags(key, { value, flags }, options);
  }
  const { valid, view } = await db.read(key, stored.type, options);
  if (!valid) return false;
  const changes = (await cliType(stored.type)).changesTo(stored, view);
  // An empty set is created by adding and removing one element, in that order. The changes of any other set concern
  // different elements, so they can run concurrently.
  if (stored.type !== 'set' || stored.elements.length === 0) {
    for (const change of changes) if (!(await db.update(key, change, options)).valid) return false;
    return true;
  }
  let isDone = true;
  await forEachLimited(changes, { limit: elementsMax, signal }, async (change) => {
    if (isDone) isDone = (await elements.run(1, () => db.update(key, change, options))).valid && isDone;
  });
  return isDone;
}
