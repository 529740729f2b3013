import {
  describeEncrypted,
  isFromApply,
  type Action,
  type Attribution,
  type EncryptedChange,
  type Plan,
  type PlanEntry,
} from '@skerry/delivery';
import { deadlineChange } from '@skerry/protocol';
import { patchOf } from '../../../shared/history/patch.ts';
import type { Markup } from '../report/markup.ts';

/* The wording that the plans of one prefix and of a repository share. */

export interface OutputOptions {
  readonly showSecrets?: boolean | undefined;
}

export const orphanText = 'The file is gone or excluded. --prune deletes the key if the file is gone.';

export function hiddenText({ generated, hasPrivateKey }: PlanEntry): string {
  if (hasPrivateKey === true) return 'The values are not shown, because they include a private key.';
  return generated === true
    ? 'The values are not shown, because git ignores the file.'
    : 'The values are hidden. Use --show-secrets to print them.';
}

/** True if no output may contain the values of the entry. */
export function hidesValues({ secret, generated, hasPrivateKey }: PlanEntry, { showSecrets }: OutputOptions): boolean {
  return generated === true || hasPrivateKey === true || (secret && showSecrets !== true);
}

/** True if a text has no diff of the entry. The diff of an encrypted file contains no value, so it is never hidden. */
export function isHidden(entry: PlanEntry, options: OutputOptions): boolean {
  return hidesValues(entry, options) && entry.encryption === undefined;
}

export function encryptedChangeOf({ key, stored, file, encryption }: PlanEntry): EncryptedChange | null {
  return describeEncrypted({ key, from: stored?.value ?? null, to: file }, encryption);
}

/** A plan that turns out too long for a comment is printed a second time. */
const diffs = new WeakMap<PlanEntry, string>();

export function diffOf(entry: PlanEntry): string {
  const { key, stored, file } = entry;
  const labels = { from: stored?.value === null ? 'stored as another type' : 'stored', to: 'file' };
  const difference = {
    key,
    from: stored?.value ?? null,
    to: file,
    version: null,
    ...deadlineChange(stored?.expiresAtMs, undefined),
  };
  let encrypted = encryptedChangeOf(entry);
  // The list of invalid files already gives the reason.
  if (encrypted !== null && entry.isRefused === true)
    encrypted = {
      ...encrypted,
      to: { encrypted: false, problem: 'is not encrypted as required; see the invalid files' },
    };
  const diff = diffs.get(entry) ?? patchOf(difference, labels, { encrypted });
  diffs.set(entry, diff);
  return diff;
}

export function driftText(entry: PlanEntry, markup: Markup): string {
  const { stored, changedBy } = entry;
  if (stored?.value === null) return 'The key holds another type than a register.';
  if (entry.expired === true) return 'The key has expired. It was given a deadline outside of apply.';
  const verb = stored === null ? 'Deleted' : stored.expiresAtMs === undefined ? 'Written' : 'Given a deadline';
  if (changedBy === null) return `${verb} outside of apply. The history does not have this change.`;
  const how = isFromApply(entry)
    ? 'by another apply than the recorded one, probably in another region,'
    : 'outside of apply';
  return `${verb} ${how} ${attributionText(changedBy, markup)}`;
}

export function attributionText({ author, message, timeMs }: Attribution, { quote }: Markup): string {
  const by = author === null ? '' : `by ${quote(author)} `;
  return `${by}at ${timeOf(timeMs) ?? 'an unknown time'}${message === null || message === '' ? '' : `: ${quote(message)}`}`;
}

/** Returns null if no date has this time. Any token that may write a prefix can store such a time in its record. */
export function timeOf(timeMs: number): string | null {
  return new Date(timeMs).toJSON();
}

export type Counts = Record<Action | 'unchanged' | 'unmanaged', number>;

export function countsOf(plans: readonly Plan[]): Counts {
  const counts = { create: 0, update: 0, delete: 0, drift: 0, orphan: 0, unchanged: 0, unmanaged: 0 };
  for (const { entries, unchanged, unmanaged } of plans) {
    for (const { action } of entries) counts[action]++;
    counts.unchanged += unchanged.size;
    counts.unmanaged += unmanaged;
  }
  return counts;
}

export function invalidCount({ problems }: Pick<Plan, 'problems'>): number {
  return new Set(problems.map(({ key }) => key)).size;
}

/** Phrases such as `2 to update`, for the keys that need attention. */
export function attentionPhrases(plans: readonly Plan[]): string[] {
  const counts = countsOf(plans);
  return phrasesOf({
    'to create': counts.create,
    'to update': counts.update,
    'to delete': counts.delete,
    drifted: counts.drift,
    invalid: plans.reduce((sum, plan) => sum + invalidCount(plan), 0),
    'not pruned': counts.orphan,
  });
}

/** Puts each count before its label, and leaves out those of zero. */
export function phrasesOf(counts: Readonly<Record<string, number>>): string[] {
  return Object.entries(counts).flatMap(([label, count]) => (count === 0 ? [] : [`${count} ${label}`]));
}

/** True if there is any change or drift. */
export function hasChanges({ entries }: Plan): boolean {
  return entries.some(({ action }) => action !== 'orphan');
}
