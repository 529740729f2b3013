import { inCurrentRegion, type Client, type Entry, type TxnStep } from '@skerry/client';
import { contentVersionOf } from '@skerry/protocol';
import { withBypass } from './bypass.ts';
import { readKey } from './keys.ts';

export const patience = { blocking: false, timeoutMs: 5_000 } as const;

/** Messages for the outcomes of a write that timed out. */
export const outcomeTexts = {
  notApplied: 'No quorum responded in time. The change was not applied and never will be.',
  undecided:
    'No response arrived in time, so the change may have been applied. Check the value when the region responds, before you repeat the change.',
} as const;

/** A write has timed out, and may have been applied. */
export class UndecidedError extends Error {}

/** Throws if a write has timed out. */
export function requireDecided({ outcome }: { readonly outcome?: string }): void {
  if (outcome === 'notApplied') throw new Error(outcomeTexts.notApplied);
  if (outcome === 'undecided') throw new UndecidedError(outcomeTexts.undecided);
}

/** A write has timed out, because too many voting regions are unreachable. A blind write needs none of them. */
export class NoMajorityError extends Error {}

/** A `blind` write compares the key only with a read in its region, and so can replace the write of another region. */
export type WriteMode = 'checked' | 'blind';

interface CheckedWrite {
  readonly key: string;
  /** The entry that the user saw, or null if the key did not exist. */
  readonly base: Entry<Uint8Array> | null;
  readonly step: TxnStep;
  /** The message to record in the history. */
  readonly message?: string;
}

/** Writes a key only if it still equals `base`, and returns whether it did. Throws if the write fails. */
export async function writeChecked(db: Client, write: CheckedWrite, mode: WriteMode = 'checked'): Promise<boolean> {
  const { key, base, step, message = '' } = write;
  const version = base && contentVersionOf(base);
  // A region cannot decide a condition while a global write of the key is open, but it can still read the key.
  if (mode === 'blind' && ((await readKey(db, key, true))?.version ?? null) !== version) return false;
  const txn = { if: mode === 'blind' ? [] : [{ key, version }], then: [step] };
  // Only a plain value without flags can be written globally.
  const isPlain = base?.view === undefined && ('delete' in step || ('set' in step && step.flags === undefined));
  const isRegional = mode === 'blind' || !isPlain;
  const options = { ...patience, ...(isRegional && inCurrentRegion), ...(message !== '' && { message }) };
  const { outcome, succeeded } = await withBypass((bypass) => db.txn(txn, { ...bypass, ...options }));
  if (outcome !== 'notApplied' && outcome !== 'undecided') return succeeded;
  const missing = isRegional || db.scope === 'region' ? [] : await missingMajority(db).catch(() => []);
  if (missing.length === 0) throw new Error(outcomeTexts[outcome]);
  const result = outcome === 'notApplied' ? 'The change was not applied' : 'The change may still be applied';
  throw new NoMajorityError(
    `${result}: it needs a majority of the voting regions, but ${db.home} cannot reach ${missing.join(', ')}.`,
  );
}

/** Changes a deadline. Returns false if the key is gone, or is a plain value that no longer equals `base`. Throws if the write fails. */
export async function writeDeadline(db: Client, base: Entry<Uint8Array>, expiresAtMs: number | null): Promise<boolean> {
  const { key, value, flags } = base;
  // `expireAt` takes no condition, so a plain value is written again.
  if (value !== undefined)
    return writeChecked(db, { key, base, step: { set: key, value, flags, expiresAtMs: expiresAtMs ?? undefined } });
  const result = await withBypass((bypass) => db.expireAt(key, expiresAtMs, { ...patience, ...bypass }));
  requireDecided(result);
  return result.outcome !== 'refused';
}

/** Returns the unreachable voters, or none if the others are a majority. */
async function missingMajority(db: Client): Promise<string[]> {
  const question = { timeoutMs: 1_000 };
  const [regions, { voters }] = await Promise.all([db.regions(question), db.voters(question)]);
  const down = regions.filter(({ region, state }) => state === 'down' && voters.some((one) => one.region === region));
  return 2 * down.length < voters.length ? [] : down.map(({ region }) => region);
}
