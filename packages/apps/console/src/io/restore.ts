import {
  inCurrentRegion,
  type BypassOptions,
  type Client,
  type Conflict,
  type Entry,
  type RestoreOptions,
  type TxnStep,
  type UpdateOptions,
  type ValueChange,
  type View,
} from '@skerry/client';
import { safeguardLabel, safeguardRestoreAdvice } from '@skerry/delivery-records';
import { contentVersionOf, isSameEntry, restoredDeadline } from '@skerry/protocol';
import { readEntry, readKey } from './keys.ts';
import { patience } from './write.ts';

type Record = Conflict<Uint8Array>;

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

/** The value that a restore leaves. Null means that it deletes the key. */
export function restoredView(current: View<Uint8Array> | null, loser: Record['loser']): Record['loser'] {
  if (current?.type === 'map' && loser?.type === 'map') return { ...loser, map: { ...current.map, ...loser.map } };
  if (current?.type === 'counter' && loser?.type === 'counter') return { ...loser, total: current.total + loser.total };
  if (current?.type === 'multiRegister' && loser?.type === 'multiRegister')
    return { ...loser, values: [...current.values, ...loser.values] };
  if (current?.type !== 'set' || loser?.type !== 'set') return loser;
  const elements = new Map([...current.elements, ...loser.elements].map((element) => [element.join(), element]));
  return { ...loser, elements: [...elements.values()] };
}

interface RestoreRequest extends BypassOptions {
  /** The entry that the user saw, or null if the key did not exist. */
  readonly seen: Entry<Uint8Array> | null;
}

/**
 * Repeats a discarded write. Resolves to the outcome of the last write or of the first that failed, to a refusal of
 * `restoredDeadline`, or to `refused` if the write would replace a change that the user has not seen.
 */
export async function restore(db: Client, record: Record, { seen, ...bypass }: RestoreRequest): Promise<string> {
  const { key, loser, loserExpiresAtMs } = record;
  const bounded = { ...patience, ...bypass };
  const hasPassed = loserExpiresAtMs !== undefined && loserExpiresAtMs <= ((await db.status()).timeMs ?? 0);
  const stored = await readEntry(db, key, { consistent: true, withExpired: true });
  const current = stored?.expired === true ? null : stored;
  // An addition replaces nothing, so a busy counter or set can still be restored.
  const isAddition = (loser?.type === 'counter' || loser?.type === 'set') && seen?.view?.type === loser.type;
  if (isAddition ? current?.view?.type !== loser.type : !isSameEntry(seen, current)) return 'refused';
  const replace = async (step: TxnStep, base = current): Promise<string> => {
    const txn = { if: [{ key, version: base && contentVersionOf(base) }], then: [step] };
    const { outcome, succeeded } = await db.txn(txn, { ...bounded, ...inCurrentRegion });
    return outcome === 'applied' && !succeeded ? 'refused' : outcome;
  };
  if (loser === null) return replace({ delete: key });
  if (loser.type === 'register')
    return hasPassed ? 'expired' : replace({ set: key, value: loser.value, expiresAtMs: loserExpiresAtMs });
  const expiresAtMs = restoredDeadline(record, { isOwnKey: true, current: stored, hasPassed });
  if (typeof expiresAtMs === 'string') return expiresAtMs;
  if (loser.type === 'map') return replace({ map: key, update: loser.map, expiresAtMs });
  if (loser.type === 'flag') return replace({ flag: key, enabled: loser.enabled, expiresAtMs });
  const options = { ...bounded, expiresAtMs };
  const outcome =
    (await restoreWhole(db, { key, loser }, { ...options, mode: current === null ? 'create' : 'update' })) ??
    (await update(db, { key, loser }, options));
  if (expiresAtMs === undefined || outcome !== 'applied' || (await readKey(db, key, true)) !== null) return outcome;
  // The deadline passed between two writes, so only a part of the value is hidden, and an extension would show it.
  await replace({ delete: key }, null);
  return 'expired';
}

/**
 * Writes several elements or values, in one step that is refused if the key has appeared or vanished since it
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
  if (changes.length < 2) return null;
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
    case 'flag':
    case 'boundedCounter':
      throw new Error(`an update cannot restore a value of the type ${loser.type}`);
    case 'multiRegister':
      return all(loser.values, (value) => db.multi(key).set(value, bounded));
    case 'counter':
      return (await db.counter(key).add(loser.total, bounded)).outcome ?? 'applied';
    case 'set':
      return all(loser.elements, (element) => db.setOf(key, { as: 'bytes' }).add(element, bounded));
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
