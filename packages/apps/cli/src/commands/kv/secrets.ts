import type { Difference } from '@skerry/client';
import type { Command } from 'commander';
import { plainTwinsOf } from '../../shared/output/encrypted-values.ts';
import { callOptions, type DeadlineFlags, type Invocation } from '../../shared/invocation/command.ts';
import type { Labels } from '../../shared/history/patch.ts';

export interface SecretFlags extends DeadlineFlags {
  readonly showSecrets?: boolean;
}

export function withShowSecrets(command: Command): Command {
  return command.option('--show-secrets', 'show the values that a schema marks as secret; -o json always has them');
}

/** The keys whose values the output hides. JSON hides none, because programs would take a placeholder for the value. */
export async function hiddenKeys(
  { db, terminal, output }: Invocation,
  flags: SecretFlags,
  entries: readonly { readonly key: string }[],
): Promise<ReadonlySet<string>> {
  if (output === 'json' || flags.showSecrets === true) return new Set();
  const keys = [...new Set(entries.map(({ key }) => key))];
  const twins = plainTwinsOf(keys);
  const { regions: _, ...call } = callOptions(flags, terminal);
  const values = keys.map((key) => ({ key, value: null }));
  const results = await db.validate(values, call);
  return new Set(keys.filter((key, at) => twins.has(key) || results[at]?.secret));
}

export async function printPatches(
  invocation: Invocation,
  flags: SecretFlags,
  { changes, ...labels }: Labels & { readonly changes: readonly Difference<Uint8Array>[] },
): Promise<void> {
  const hidden = await hiddenKeys(invocation, flags, changes);
  // The module includes a YAML parser, which would slow the start of every `kv` command.
  const { patchOf } = await import('../../shared/history/patch.ts');
  for (const change of changes) invocation.terminal.out(patchOf(change, labels, { isSecret: hidden.has(change.key) }));
}
