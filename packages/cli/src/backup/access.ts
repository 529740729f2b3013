import { callAccess, type AccessRules, type Binding } from '../access/access-api.ts';
import type { CliContext } from '../command.ts';
import { ApiError, type Api } from '../http-api.ts';
import { visible } from '../output.ts';
import { needsUpgrade, onceFinalized } from './finalization.ts';
import type { BackupAccess } from './read.ts';

/** A record can refer only to the kinds before its own. */
const kinds: readonly BackupAccess['kind'][] = ['role', 'token', 'issuer', 'binding'];

/**
 * Returns the saved records that the cluster lacks, in restore order. Existing records are kept, so a restore locks
 * nobody out.
 */
export async function missingAccess(
  saved: readonly BackupAccess[],
  api: Api,
  context: CliContext,
): Promise<BackupAccess[]> {
  const { roles, tokens, issuers = [], bindings = [] } = await callAccess<AccessRules>(api, context, { path: '' });
  const namesOf = (records: readonly { readonly name: string }[]): Set<string> =>
    new Set(records.map(({ name }) => name));
  const present = {
    role: namesOf(roles),
    token: new Set(tokens.map(({ id }) => id)),
    issuer: namesOf(issuers),
    binding: namesOf(bindings),
  };
  const missing = kinds.flatMap((kind) => saved.filter((each) => each.kind === kind && !present[kind].has(each.id)));
  for (const { kind, id } of missing) present[kind].add(id);
  return missing.filter(({ kind, id, record }) => {
    if (kind !== 'binding') return true;
    const binding = record as Binding;
    const isUsable = present.issuer.has(binding.issuer) && binding.roles.every((role) => present.role.has(role));
    if (!isUsable) context.terminal.err(`Warning: skipping binding ${visible(id)}, whose issuer or role was deleted\n`);
    return isUsable;
  });
}

/** Returns the number of roles that lost the action "schema", because the cluster is older than 0.5. */
export async function restoreAccess(
  saved: readonly BackupAccess[],
  { api, isNew }: { readonly api: Api; readonly isNew: boolean },
  context: CliContext,
): Promise<number> {
  const finalized = onceFinalized(isNew, context.terminal.interrupted);
  let reduced = 0;
  for (const { kind, id, record, withoutSchema } of saved) {
    const put = (body: object): Promise<unknown> =>
      callAccess(api, context, { method: 'PUT', path: `${kind}s/${encodeURIComponent(id)}`, body });
    try {
      await finalized(() => put(record));
    } catch (error) {
      // A node of 0.4 takes the action for a mistake.
      const isOlder = needsUpgrade(error) || (error instanceof ApiError && error.problem.code === 'BAD_REQUEST');
      if (withoutSchema === undefined || !isOlder) throw error;
      if (withoutSchema !== null) await put(withoutSchema);
      reduced++;
      context.terminal.err(
        `Warning: the action "schema" of role ${visible(id)} was not restored, because it needs cluster version 0.5. ` +
          'Run skerry upgrade finalize, then set the role again\n',
      );
    }
  }
  return reduced;
}

/** Counts the records by the plural of their kind. Issuers and bindings appear only if there are any. */
export function accessCounts(access: readonly BackupAccess[]): Record<string, number> {
  const counts = kinds.map((kind) => [`${kind}s`, access.filter((each) => each.kind === kind).length] as const);
  return Object.fromEntries(counts.filter(([name, count]) => count > 0 || name === 'roles' || name === 'tokens'));
}
