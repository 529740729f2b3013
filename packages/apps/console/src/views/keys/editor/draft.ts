import { inCurrentRegion, type Client, type Entry } from '@skerry/client';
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

/** A save has timed out, because too many voting regions are unreachable. A blind save needs none of them. */
export class NoMajorityError extends Error {}

/** `blind` skips the check of the key's version, and so replaces whatever the key holds. */
export type SaveMode = 'checked' | 'blind';

/** Keeps the key's deadline. Returns false if the key no longer has the version of the draft. Throws if the write fails. */
export async function saveDraft(db: Client, draft: Draft, mode: SaveMode): Promise<boolean> {
  const { key, base } = draft;
  const message = draft.message.trim();
  const write = {
    set: key,
    value: valueOf(draft),
    ...(base?.flags === undefined ? {} : { flags: base.flags }),
    ...(base?.expiresAtMs !== undefined && { expiresAtMs: base.expiresAtMs }),
  };
  const txn = { if: mode === 'blind' ? [] : [{ key, version: base?.version ?? null }], then: [write] };
  // A global write cannot have flags.
  const isRegional = mode === 'blind' || base?.flags !== undefined;
  const options = { ...(isRegional && inCurrentRegion), ...(message === '' ? {} : { message }) };
  const { outcome, succeeded } = await withBypass((bypass) =>
    db.txn(txn, { ...bypass, ...options, blocking: false, timeoutMs: 5_000 }),
  );
  if (outcome !== 'notApplied' && outcome !== 'undecided') return succeeded;
  const missing = isRegional || db.scope === 'region' ? [] : await missingMajority(db).catch(() => []);
  if (missing.length === 0) throw new Error(outcomeTexts[outcome]);
  const result = outcome === 'notApplied' ? 'The change was not applied' : 'The change may still be applied';
  throw new NoMajorityError(
    `${result}: saving needs a majority of the voting regions, but ${db.home} cannot reach ${missing.join(', ')}.`,
  );
}

/** Returns the unreachable voters, or none if the others are a majority. */
async function missingMajority(db: Client): Promise<string[]> {
  const question = { timeoutMs: 1_000 };
  const [regions, { voters }] = await Promise.all([db.regions(question), db.voters(question)]);
  const down = regions.filter(({ region, state }) => state === 'down' && voters.some((one) => one.region === region));
  return 2 * down.length < voters.length ? [] : down.map(({ region }) => region);
}
