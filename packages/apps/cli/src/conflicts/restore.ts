import type { CallOptions } from '../cluster/call-options.ts';
import { deleteKey } from '../cluster/conditional-writes.ts';
import type { ClientSession } from '../cluster/client-session.ts';
import type { ConflictRecord, ViewResult } from '../cluster/results.ts';
import { shownType } from '../output/shown.ts';
import type { Change } from '../types/change.ts';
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
  session: ClientSession,
  { key, restoration }: { readonly key: string; readonly restoration: Exclude<Restoration, { kind: 'impossible' }> },
  options: CallOptions & { readonly consistent: boolean },
): Promise<ViewResult> {
  if (restoration.kind !== 'changes') {
    const { value: _, ...result } =
      restoration.kind === 'set'
        ? session.checkOrigin(await session.db.set(key, restoration.value, options))
        : await deleteKey(session, key, options);
    return { ...result, view: null };
  }
  const [first, ...rest] = restoration.changes;
  if (first === undefined) throw new Error('a restoration without a change');
  const type = await cliType(first.type);
  let result = session.checkOrigin(await type.update(session.db, { key, change: first }, options));
  for (const change of rest) {
    if (!result.valid) break;
    result = session.checkOrigin(await type.update(session.db, { key, change }, options));
  }
  return result;
}
