import type { Client, Entry } from '@skerry/client';
import { writeChecked, type WriteMode } from '../../../io/write.ts';
import { deadlineFrom } from '../../../model/text.ts';

/** An edit that has not been saved. */
export interface Draft {
  readonly key: string;
  /** The entry that is being edited, or null for a new key. Saving succeeds only if the key still has its version. */
  readonly base: Entry<Uint8Array> | null;
  /** The content of the text field, whose newlines are always LF. */
  readonly text: string;
  readonly isWindows: boolean;
  /** Set if the key had a deadline when the edit began. It may have expired since. */
  readonly hadDeadline?: boolean;
  /** The deadline of a new key, as its field holds it. */
  readonly deadline?: string;
  /** The message to record in the history. */
  readonly message: string;
}

/** The value that saving writes. */
export function valueOf({ text, isWindows }: Draft): string {
  return isWindows ? text.replaceAll('\n', '\r\n') : text;
}

/** The deadline that saving writes. An existing key keeps its own. Throws if that of a new key has passed. */
export function expiryOf({ base, deadline = '' }: Draft): { readonly expiresAtMs?: number } {
  const expiresAtMs = deadline === '' ? base?.expiresAtMs : deadlineFrom(deadline);
  return expiresAtMs === undefined ? {} : { expiresAtMs };
}

/** Returns false if the key no longer has the version of the draft. Throws if the write fails. */
export async function saveDraft(db: Client, draft: Draft, mode: WriteMode): Promise<boolean> {
  const { key, base } = draft;
  const step = {
    set: key,
    value: valueOf(draft),
    ...(base?.flags === undefined ? {} : { flags: base.flags }),
    ...expiryOf(draft),
  };
  return writeChecked(db, { key, base, step, message: draft.message.trim() }, mode);
}
