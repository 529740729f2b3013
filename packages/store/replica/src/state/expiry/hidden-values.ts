import { isExpired, valueType, type Value } from '@skerry/crdt';
import { storedValueAt, type Machine } from '../machine.ts';
import type { Field } from '../encoding/record.ts';
import type { CommandResult } from '../result.ts';
import { flag, tagged } from '../encoding/tagged.ts';

/*
 * A write to a hidden key clears the old content in every region. If this region only lacks a renewal, that content is
 * alive elsewhere, so a write with the option `regions` must read from those regions first (I19). Only the log knows
 * whether the value is hidden when the write commits, so the first attempt carries the condition in its command.
 */

/** The tagged fields of the commands that can clear a hidden value. */
export interface ClearingFields {
  /** The command changes nothing if it would clear a hidden value. */
  readonly sparesHidden?: true;
}

export const clearingFields: Field<ClearingFields> = tagged<ClearingFields>({ sparesHidden: [1, flag] });

/** The part of a command that decides whether it clears a hidden value. */
type Write = { readonly key: string; readonly added?: ClearingFields } & (
  | { readonly kind: 'set' }
  | { readonly kind: 'update'; readonly request: { readonly type: string; readonly action?: string } }
  | { readonly kind: 'restore' }
);

/** The result of a command that has spared a hidden value. The retry record does not keep it, so the write keeps its ID. */
export const sparedHidden: CommandResult = { kind: 'notApplied' };

/** True if the command must end with {@link sparedHidden}. */
export function mustSpareHidden(machine: Machine, write: Write): boolean {
  return (
    write.added?.sparesHidden === true &&
    clearsHidden(write, storedValueAt(machine, write.key), machine.values.expiry.timeMs)
  );
}

/** True if the write would remove content that it would keep, or be refused by, if the value were still visible. */
function clearsHidden(write: Write, stored: Value | null, timeMs: number): boolean {
  if (!isExpired(stored, timeMs)) return false;
  if (write.kind === 'set') return valueType(stored) !== 'register';
  return write.kind !== 'update' || write.request.action !== 'compact';
}
