import type { RestoreMode } from '@skerry/protocol';
import { isTypedError } from '../../shared/base/typed-error.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import { withExpiresAt } from './deadline-writes.ts';
import type { ViewResult } from '../../shared/cluster/results.ts';
import type { ExportedKey, ExportedValue } from './records.ts';
import { cliType } from './registry.ts';
import type { AnyType } from './type.ts';
import type { ApplyOptions, ValueWriter } from './value-writer.ts';

export type { ApplyOptions };

export interface ApplyContext {
  readonly call: ApplyOptions;
  readonly writer: ValueWriter;
}

/**
 * What happens to an existing value of a merging type.
 * - `keep`: nothing.
 * - `update`: it receives the difference, so that an import can be repeated and concurrent additions survive. A document
 *   merges the changes that it lacks.
 * - `reset`: the same, except that a value of another type and a differing document are replaced.
 */
export type Existing = 'keep' | 'update' | 'reset';

export type Applied = 'written' | 'kept' | 'expired' | 'timeout';

/** Writes an exported value to its key, with its deadline. A register is always overwritten. */
export async function applyStored(
  invocation: ClientInvocation,
  { key, stored, expiresAtMs }: ExportedKey,
  { call, writer, existing }: ApplyContext & { readonly existing: Existing },
): Promise<Applied> {
  const { db, checkOrigin } = invocation;
  if (stored.type === 'register') {
    const { value, flags } = stored;
    // Only a transaction can write flags, and it always needs a quorum.
    const { consistent: _, ...txnOptions } = call;
    const result =
      flags === undefined
        ? db.set(key, value, withExpiresAt(call, expiresAtMs))
        : db.txn({ then: [withExpiresAt({ set: key, value, flags }, expiresAtMs)] }, txnOptions);
    return checkOrigin(await result).valid ? 'written' : 'timeout';
  }
  const type = await cliType(stored.type);
  // A write is refused if the key was created, deleted or has expired since it was read.
  for (;;) {
    const start = existing === 'keep' ? creation : await startOf(invocation, { key, stored, type }, { call, existing });
    if (start === 'timeout') return start;
    const { mode, view: base } = start;
    const changes = type.changesTo(stored, base);
    const keepsDeadline = start.expiresAtMs === expiresAtMs;
    if (mode === 'update' && changes.length === 0 && keepsDeadline) return 'written';
    const deadline = expiresAtMs ?? (keepsDeadline ? undefined : null);
    const end = await writer.write({ key, type, changes, mode, base, expiresAtMs: deadline });
    if (end === 'expired') return end;
    if (end.outcome !== 'refused') return end.valid ? 'written' : 'timeout';
    if (existing === 'keep') return 'kept';
  }
}

/** How a value is written, and what of the current value remains. */
interface Start extends Pick<ViewResult, 'view' | 'expiresAtMs'> {
  readonly mode: RestoreMode;
}

const creation: Start = { mode: 'create', view: null };
const replacement: Start = { mode: 'replace', view: null };

async function startOf(
  { db, checkOrigin }: ClientInvocation,
  { key, stored, type }: { readonly key: string; readonly stored: ExportedValue; readonly type: AnyType },
  { call, existing }: { readonly call: ApplyOptions; readonly existing: Existing },
): Promise<Start | 'timeout'> {
  try {
    const current = checkOrigin(await (type.readStored ?? type.read)(db, key, call));
    if (!current.valid) return 'timeout';
    if (current.view === null) return creation;
    // Changes cannot take anything out of a document's history.
    const isReplaced = existing === 'reset' && stored.type === 'document';
    return isReplaced && type.changesTo(stored, current.view).length > 0 ? replacement : { ...current, mode: 'update' };
  } catch (error) {
    if (existing === 'reset' && isTypedError(error) && error.code === 'WRONG_TYPE') return replacement;
    throw error;
  }
}
