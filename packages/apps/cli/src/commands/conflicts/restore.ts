import { restoredDeadline } from '@skerry/protocol';
import type { WriteOptions } from '../../shared/cluster/call-options.ts';
import { readClusterClock } from '../../shared/cluster/cluster-clock.ts';
import { deleteKey } from '../types/conditional-writes.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import { withExpiresAt } from '../types/deadline-writes.ts';
import type { ConflictRecord, ViewResult } from '../../shared/cluster/results.ts';
import { ValueWriter } from '../types/value-writer.ts';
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
  const type = loser.type;
  if (type === 'register') return loser.type === 'register' ? { kind: 'set', value: loser.value } : { kind: 'delete' };
  const changes = (await cliType(type)).restore(loser);
  return typeof changes === 'string' ? { kind: 'impossible', why: changes } : { kind: 'changes', changes };
}

interface Target {
  readonly key: string;
  readonly record: ConflictRecord;
}

/** `restoredDeadline` describes the two refusals. */
type RestoreEnd = ViewResult | 'expired' | 'gone';

/** Applies the restoration to `key`. Returns the result of the last write, or of the first one that fails. */
export async function restore(
  invocation: ClientInvocation,
  { restoration, ...target }: Target & { readonly restoration: Exclude<Restoration, { kind: 'impossible' }> },
  options: WriteOptions,
): Promise<RestoreEnd> {
  const { key, record } = target;
  const expiresAtMs = record.loserExpiresAtMs;
  const hasPassed =
    expiresAtMs !== undefined && (await readClusterClock(invocation.db, options)).hasPassed(expiresAtMs);
  if (restoration.kind === 'changes')
    return restoreChanges(invocation, { ...target, ...restoration, hasPassed }, options);
  if (hasPassed) return 'expired';
  const { value: _, ...result } =
    restoration.kind === 'set'
      ? invocation.checkOrigin(await invocation.db.set(key, restoration.value, withExpiresAt(options, expiresAtMs)))
      : await deleteKey(invocation, key, options);
  return { ...result, view: null };
}

async function restoreChanges(
  invocation: ClientInvocation,
  { key, record, changes, hasPassed }: Target & { readonly changes: readonly Change[]; readonly hasPassed: boolean },
  call: WriteOptions,
): Promise<RestoreEnd> {
  const { db, checkOrigin } = invocation;
  const [first] = changes;
  if (first === undefined) throw new Error('a restoration without a change');
  const type = await cliType(first.type);
  const writer = new ValueWriter(invocation, call);
  // A write is refused if the key was created, deleted or has expired since it was read.
  for (;;) {
    const read = checkOrigin(await (type.readStored ?? type.read)(db, key, call));
    if (!read.valid) return read;
    const { view: base } = read;
    const page =
      base === null ? checkOrigin(await db.list(key, { ...call, limit: 1, keysOnly: true, withExpired: true })) : null;
    if (page?.timeout === true) return { ...read, valid: false, timeout: true };
    const current = page === null ? read : (page.entries.find((entry) => entry.key === key) ?? null);
    const deadlineMs = restoredDeadline(record, { isOwnKey: key === record.key, current, hasPassed });
    if (typeof deadlineMs === 'string') return deadlineMs;
    // A multi-value register that is full evicts its oldest value for a single new one, as for any other write.
    if (first.type === 'multiRegister' && changes.length === 1)
      return checkOrigin(await type.update(db, { key, change: first }, withExpiresAt(call, deadlineMs)));
    const mode = base === null ? 'create' : 'update';
    const end = await writer.write({ key, type, changes, mode, base, expiresAtMs: deadlineMs });
    if (end === 'expired' || end.outcome !== 'refused') return end;
  }
}
