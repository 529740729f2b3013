import type { Client, Entry } from '@skerry/client';
import { withBypass } from '../../../io/bypass.ts';
import { outcomeTexts } from '../outcome.ts';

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
  /** The message to record in the history. */
  readonly message: string;
}

/** The value that saving writes. */
export function valueOf({ text, isWindows }: Draft): string {
  return isWindows ? text.replaceAll('\n', '\r\n') : text;
}

/** Keeps the key's deadline. Returns false if the key no longer has the version of the draft. Throws if the write fails. */
export async function saveDraft(db: Client, draft: Draft): Promise<boolean> {
  const { key, base } = draft;
  const message = draft.message.trim();
  const { outcome, succeeded } = await withBypass((bypass) =>
    db
      .txn()
      .if({ key, version: base?.version ?? null })
      .then({
        set: key,
        value: valueOf(draft),
        ...(base?.flags === undefined ? {} : { flags: base.flags }),
        ...(base?.expiresAtMs !== undefined && { expiresAtMs: base.expiresAtMs }),
      })
      .commit({ ...bypass, blocking: false, timeoutMs: 5_000, ...(message === '' ? {} : { message }) }),
  );
  if (outcome === 'notApplied' || outcome === 'undecided') throw new Error(outcomeTexts[outcome]);
  return succeeded;
}
