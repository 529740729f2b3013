import type { CallOptions, Change, ConflictRecord, Database } from '../cluster/database.ts';
import { shownType } from '../output/shown.ts';
import { cliType } from '../types/registry.ts';

/** The new writes that reinstate a discarded write, or the reason why that is impossible. */
export type Restoration =
  | { readonly kind: 'set'; readonly value: Uint8Array }
  | { readonly kind: 'delete' }
  | { readonly kind: 'changes'; readonly changes: readonly Change[] }
  | { readonly kind: 'impossible'; readonly why: string };

export async function restorationOf({ loser }: ConflictRecord): Promise<Restoration> {
  if (loser === null) return { kind: 'delete' };
  const type = shownType(loser);
  if (loser.type === 'register' || type === 'register')
    return loser.type === 'register' ? { kind: 'set', value: loser.value } : { kind: 'delete' };
  const changes = (await cliType(type)).restore(loser);
  return typeof changes === 'string' ? { kind: 'impossible', why: changes } : { kind: 'changes', changes };
}

/** Applies the restoration to `key`. Returns the result of the last write, or of the first one that fails. */
export async function restore(
  db: Database,
  { key, restoration }: { readonly key: string; readonly restoration: Exclude<Restoration, { kind: 'impossible' }> },
  options: CallOptions & { readonly consistent: boolean },
): ReturnType<Database['update']> {
  if (restoration.kind !== 'changes') {
    const { value: _, ...result } =
      restoration.kind === 'set' ? await db.set(key, restoration.value, options) : await db.delete(key, options);
    return { ...result, view: null };
  }
  const [first, ...rest] = restoration.changes;
  if (first === undefined) throw new Error('a restoration without a change');
  let result = await db.update(key, first, options);
  for (const change of rest) {
    if (!result.valid) break;
    result = await db.update(key, change, options);
  }
  return result;
}
