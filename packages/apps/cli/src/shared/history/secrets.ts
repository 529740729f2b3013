import type { Difference } from '@skerry/client';
import { isSystemKey } from '@skerry/protocol';
import type { Command } from 'commander';
import { isTypedError } from '../base/typed-error.ts';
import { describeEncrypted, hasPlaintext, plainTwinsOf, type ValueChange } from '../output/encrypted-values.ts';
import { callOptions, type DeadlineFlags, type Invocation } from '../invocation/command.ts';
import { differenceJson } from './difference-json.ts';
import type { Labels } from './patch.ts';

export interface SecretFlags {
  readonly showSecrets?: boolean;
}

/** Stands for a value in text. JSON has `hidden: true` and no value, because programs would take a placeholder for the value. */
export const hiddenText = '(secret; use --show-secrets)';

export function withShowSecrets(command: Command): Command {
  return command.option('--show-secrets', 'show the values that a schema marks as secret');
}

/** The keys whose values the output hides. If the node cannot say which are secret, all are hidden. */
export async function hiddenKeys(
  { db, terminal }: Invocation,
  flags: SecretFlags & Partial<Omit<DeadlineFlags, 'waitRegions'>>,
  entries: readonly (Pick<ValueChange, 'key'> & Partial<ValueChange>)[],
): Promise<ReadonlySet<string>> {
  if (flags.showSecrets === true) return new Set();
  const keys = [...new Set(entries.map(({ key }) => key))].filter((key) => !isSystemKey(key));
  const twins = plainTwinsOf(keys);
  const { wait = false, timeout } = flags;
  const call = callOptions({ wait, ...(timeout !== undefined && { timeout }) }, terminal);
  const values = keys.map((key) => ({ key, value: null }));
  const results = await db.validate(values, call).catch((error: unknown) => {
    if (!isTypedError(error) || terminal.interrupted.aborted) throw error;
    return null;
  });
  const hidden = new Set(keys.filter((key, at) => results === null || twins.has(key) || results[at]?.secret));
  for (const { key, from = null, to = null } of entries) {
    // The value should have been encrypted, and is not.
    const encrypted = describeEncrypted({ key, from, to });
    if (encrypted !== null && hasPlaintext(encrypted)) hidden.add(key);
  }
  return hidden;
}

export async function printPatches(
  invocation: Invocation,
  flags: SecretFlags,
  { changes, ...labels }: Labels & { readonly changes: readonly Difference<Uint8Array>[] },
): Promise<void> {
  const hidden = await hiddenKeys(invocation, flags, changes);
  // The module includes a YAML parser, which would slow the start of every `kv` command.
  const { patchOf } = await import('./patch.ts');
  for (const change of changes) invocation.terminal.out(patchOf(change, labels, { isSecret: hidden.has(change.key) }));
}

export async function differencesJson(
  invocation: Invocation,
  flags: SecretFlags,
  changes: readonly Difference<Uint8Array>[],
): Promise<object[]> {
  const hidden = await hiddenKeys(invocation, flags, changes);
  return changes.map((change) => differenceJson(change, hidden.has(change.key)));
}
