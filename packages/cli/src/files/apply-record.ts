import type { Database, ReadOptions, WriteOptions } from '../database.ts';
import { cliType } from '../types/registry.ts';
import { ByteGate } from './byte-gate.ts';
import { forEachLimited } from './pool.ts';
import type { StoredKey } from './records.ts';

/** What the calls of one import have in common. */
export type ApplyOptions = ReadOptions & WriteOptions;

/** Elements of sets that may be under way at a time in one import: with as many keys, less than what a client may have open. */
const elementsMax = 512;

/** For all keys of one import. */
export function elementGate(): ByteGate {
  return new ByteGate(elementsMax);
}

/**
 * Makes a key hold what an export says. Values that merge are changed by what differs, so that an import can be repeated and what
 * others add meanwhile stays. A document takes in the changes that it lacks. False: a call timed out.
 */
export async function applyStored(
  db: Database,
  { key, stored }: StoredKey,
  { call: options, elements, signal }: { call: ApplyOptions; elements: ByteGate; signal: AbortSignal },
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
  // An empty set is made by two changes of one element; all others are of different ones, in any order.
  if (stored.type !== 'set' || stored.elements.length === 0) {
    for (const change of changes) if (!(await db.update(key, change, options)).valid) return false;
    return true;
  }
  let isDone = true;
  await forEachLimited(changes, { limit: elementsMax, signal }, async (change) => {
    if (isDone) isDone = (await elements.through(1, () => db.update(key, change, options))).valid && isDone;
  });
  return isDone;
}
