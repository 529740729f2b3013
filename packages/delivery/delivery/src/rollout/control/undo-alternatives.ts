import { shellWord } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import { isInForce, timeOfVersion } from '@skerry/delivery-records';
import { validateEntriesMax } from '@skerry/protocol';
import type { KeyChange } from '../../plan-types.ts';
import type { ApplyRecord } from '../../record.ts';
import { readRules, rulesOn } from '../../rules.ts';
import { callOptionsOf } from '../../store.ts';
import type { RolloutStore } from '../records/store.ts';

/* A refusal is read during an incident, so each command that it suggests is tried first, without writing. */

export interface LaterApply {
  /** The promoted rollout. */
  readonly id: string;
  readonly promotedVersion: string;
  readonly applied: ApplyRecord & { readonly version: string };
  /** The keys that an undo which names the rollout would restore, or null if it would fail. */
  readonly undoKeys: readonly string[] | null;
}

export async function laterApplyText(store: RolloutStore, later: LaterApply): Promise<string> {
  const { id, applied, undoKeys } = later;
  const { author, message } = applied;
  const by = `${author === null ? '' : ` by ${author}`}${message === null ? '' : ` (${JSON.stringify(message)})`}`;
  const undo = `To undo the rollout and keep that apply, run: skerry rollout undo ${shellWord(store.prefix)} ${id}`;
  return [
    `the last change of ${store.prefix} is an apply${by}, which came after the promotion of ${id}`,
    await revertText(store, later),
    ...(undoKeys === null ? [] : [undo + (await bypassFlag(store, undoKeys))]),
  ].join('. ');
}

async function revertText(store: RolloutStore, { applied, promotedVersion }: LaterApply): Promise<string> {
  const { timeMs, version, commit } = applied;
  // `timeMs` precedes the apply's first write, but comes from the client's clock, so the store's timestamps bound it.
  const beforeMs = Math.max(Math.min(timeMs, timeOfVersion(version) - 1), timeOfVersion(promotedVersion));
  const word = shellWord(store.prefix);
  const rollback = await tryRollback(store, beforeMs);
  if (typeof rollback !== 'string')
    return `To revert that apply, run: skerry kv rollback ${word} --prefix --to ${new Date(beforeMs).toISOString()}${rollback.isAtomic ? '' : ' --yes'}${await bypassFlag(store, rollback.keys)}`;
  const managed = [...applied.hashes.keys(), ...(applied.pruned ?? [])].map((path) => store.prefix + path);
  return commit === undefined
    ? `${rollback}, so apply the earlier files again to revert it`
    : `${rollback}, so revert its commits with git revert, and then run: skerry apply --only ${word} --no-stages${await bypassFlag(store, managed)}`;
}

/** The flag that a direct write of these keys needs, with a leading space. It is empty if no rule in force covers them. */
async function bypassFlag(store: RolloutStore, keys: readonly string[]): Promise<string> {
  const rules = rulesOn(await readRules(store.db, store.options), keys);
  return rules.some(({ rule }) => isInForce(rule, store.attribution().timeMs)) ? ' --bypass REASON' : '';
}

/** Returns a sentence with the reason if a rollback of the prefix would not work. */
async function tryRollback(
  store: RolloutStore,
  timeMs: number,
): Promise<{ readonly isAtomic: boolean; readonly keys: readonly string[] } | string> {
  const unknown = 'The history cannot restore the earlier values';
  try {
    const { blocking, timeoutMs = blocking === true ? Infinity : store.waits.regionMs } = store.options;
    const call = { ...callOptionsOf(store.options), blocking: false, timeoutMs };
    const dryRun = await store.db.rollback?.(store.prefix, {
      ...call,
      prefix: true,
      time: timeMs,
      dryRun: true,
      as: 'bytes',
    });
    if (dryRun?.valid !== true) return unknown;
    if (dryRun.changes.length === 0) return 'A rollback would change no key';
    const isValid = await passesSchemas(
      store,
      dryRun.changes.map(({ key, to }) => ({ key, value: to })),
    );
    return isValid
      ? { isAtomic: dryRun.atomic, keys: dryRun.changes.map(({ key }) => key) }
      : 'The current schemas refuse the earlier values';
  } catch (error) {
    if (error instanceof SkerryError && error.code !== 'ABORTED') return unknown;
    throw error;
  }
}

export async function passesSchemas(
  { db, options }: RolloutStore,
  values: readonly Pick<KeyChange, 'key' | 'value'>[],
): Promise<boolean> {
  for (let at = 0; at < values.length; at += validateEntriesMax) {
    const batch = values.slice(at, at + validateEntriesMax).map(({ key, value }) => ({ key, value }));
    if ((await db.validate?.(batch, callOptionsOf(options)))?.some(({ violations }) => violations.length > 0))
      return false;
  }
  return true;
}
