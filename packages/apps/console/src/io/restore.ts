import {
  inCurrentRegion,
  type BypassOptions,
  type Client,
  type Conflict,
  type RestoreOptions,
  type UpdateOptions,
  type ValueChange,
} from '@skerry/client';
import { safeguardLabel, safeguardRestoreAdvice } from '@skerry/delivery-records';
import { contentVersionOf, restoredDeadline } from '@skerry/protocol';
import { readEntry, readKey } from './keys.ts';

type Record = Conflict<Uint8Array>;
const patience = { blocking: false, timeoutMs: 5_000 } as const;

/** Returns why a discarded write cannot be restored, or null if it can. */
export function whyNotRestored({ key, loser, reason }: Record): string | null {
  if (safeguardLabel(key) !== null) return `The console cannot restore a rule: ${safeguardRestoreAdvice}.`;
  if (loser?.type === 'boundedCounter')
    return 'The console cannot restore a bounded counter, because adding its amount again could oversell it.';
  if (loser?.type === 'counter' && loser.total === 0n)
    return 'This write cannot be restored: the ledger does not record which additions it reset.';
  if (loser?.type === 'set' && loser.elements.length === 0)
    return 'This write cannot be restored: the ledger does not record which elements it removed.';
  if (loser?.type === 'map' && Object.keys(loser.map).length === 0)
    return 'This write cannot be restored: the ledger does not record which fields it removed.';
  return loser?.type === 'document' && reason !== 'otherType'
    ? 'The console cannot restore a document change. An application can apply it again.'
    : null;
}

/**
 * Repeats a discarded write. Resolves to the outcome of the last write or of the first that failed, or to a
 * refusal of `restoredDeadline`.
 */
export async function restore(db: Client, record: Record, bypass: BypassOptions): Promise<string> {
  const { key, loser, loserExpiresAtMs } = record;
  const bounded = { ...patience, ...bypass };
  const hasPassed = loserExpiresAtMs !== undefined && loserExpiresAtMs <= ((await db.status()).timeMs ?? 0);
  const stored = await readEntry(db, key, { consistent: true, withExpired: true });
  const current = stored?.expired === true ? null : stored;
  const remove = async (version: string | null): Promise<string> =>
    (
      await db
        .txn()
        .if({ key, version })
        .then({ delete: key })
        .commit({ ...bounded, ...inCurrentRegion })
    ).outcome;
  if (loser === null) return remove(current && contentVersionOf(current));
  if (loser.type === 'register') {
    if (hasPassed) return 'expired';
    const options = { ...bounded, ...inCurrentRegion, expiresAtMs: loserExpiresAtMs ?? null };
    // Compare-and-swap protects a concurrent write from being overwritten.
    return (await db.swap(key, loser.value, current?.value ?? null, options)).outcome ?? 'applied';
  }
  const expiresAtMs = restoredDeadline(record, { isOwnKey: true, current: stored, hasPassed });
  if (typeof expiresAtMs === 'string') return expiresAtMs;
  const options = { ...bounded, expiresAtMs };
  const outcome =
    (await restoreWhole(db, { key, loser }, { ...options, mode: current === null ? 'create' : 'update' })) ??
    (await update(db, { key, loser }, options));
  if (expiresAtMs === undefined || outcome !== 'applied' || (await readKey(db, key, true)) !== null) return outcome;
  // The deadline passed between two writes, so only a part of the value is hidden, and an extension would show it.
  await remove(null);
  return 'expired';
}

/**
 * Writes fields, or several elements or values, in one step that is refused if the key has appeared or vanished since it
 * was read. Returns null if the loser needs one other write.
 */
async function restoreWhole(
  db: Client,
  { key, loser }: Pick<Record, 'key' | 'loser'>,
  options: RestoreOptions,
): Promise<string | null> {
  let changes: ValueChange[] = [];
  if (loser?.type === 'set') changes = loser.elements.map((element) => ({ type: 'set', action: 'add', element }));
  if (loser?.type === 'multiRegister')
    changes = loser.values.map((value) => ({ type: 'multiRegister', value, context: null }));
  if (loser?.type === 'map')
    changes = [{ type: 'map', action: 'update', fields: new TextEncoder().encode(JSON.stringify(loser.map)) }];
  else if (changes.length < 2) return null;
  return (await db.restore(key, changes, options)).outcome ?? 'applied';
}

async function update(
  db: Client,
  { key, loser }: { readonly key: string; readonly loser: NonNullable<Record['loser']> },
  bounded: UpdateOptions,
): Promise<string> {
  switch (loser.type) {
    case 'register':
    case 'map':
    case 'boundedCounter':
      throw new Error(`an update cannot restore a value of the type ${loser.type}`);
    case 'multiRegister':
      return all(loser.values, (value) => db.multi(key).set(value, bounded));
    case 'counter':
      return (await db.counter(key).add(loser.total, bounded)).outcome ?? 'applied';
    case 'set':
      return all(loser.elements, (element) => db.setOf(key, { as: 'bytes' }).add(element, bounded));
    case 'flag':
      return (
        (await (loser.enabled ? db.flag(key).enable(bounded) : db.flag(key).disable(bounded))).outcome ?? 'applied'
      );
    case 'document':
      return all(loser.chunks, (chunk) => db.document(key).apply(chunk, bounded));
  }
}

async function all<T>(
  values: readonly T[],
  write: (value: T) => Promise<{ readonly outcome?: string }>,
): Promise<string> {
  for (const value of values) {
    const { outcome = 'applied' } = await write(value);
    if (outcome !== 'applied') return outcome;
  }
  return 'applied';
}
