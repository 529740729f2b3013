import type { BypassOptions, Client, Conflict } from '@skerry/client';
import { readKey } from './keys.ts';

type Record = Conflict<Uint8Array>;
const patience = { blocking: false, timeoutMs: 5_000 } as const;

/** Returns why a discarded write cannot be restored, or null if it can. */
export function whyNotRestored({ loser, reason }: Record): string | null {
  if (loser?.actual?.type === 'boundedCounter')
    return 'The console cannot restore a bounded counter, because adding its amount again could oversell it.';
  if (loser?.type === 'counter' && loser.total === 0n)
    return 'This write cannot be restored: the ledger does not record which additions it reset.';
  if (loser?.type === 'set' && loser.elements.length === 0)
    return 'This write cannot be restored: the ledger does not record which elements it removed.';
  return loser?.type === 'document' && reason !== 'otherType'
    ? 'The console cannot restore a document change. An application can apply it again.'
    : null;
}

/** Repeats a discarded write. Resolves to the outcome of the last write, or of the first that failed. */
export async function restore(db: Client, { key, loser }: Record, bypass: BypassOptions): Promise<string> {
  const bounded = { ...patience, ...bypass };
  const current = await readKey(db, key, true);
  switch (loser?.type) {
    case undefined:
      return (
        await db
          .txn()
          .if({ key, version: current?.version ?? null })
          .then({ delete: key })
          .commit(bounded)
      ).outcome;
    case 'register':
      // Compare-and-swap protects a concurrent write from being overwritten.
      return (await db.swap(key, loser.value, current?.value ?? null, bounded)).outcome ?? 'applied';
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
