import type { CliContext } from '../command.ts';
import { call } from '../commands/access.ts';
import type { Api } from '../http-api.ts';
import type { BackupAccess } from './read.ts';

/** The saved roles and tokens that the cluster lacks, roles first. Existing ones stay as they are, so a restore locks nobody out. */
export async function missingAccess(
  saved: readonly BackupAccess[],
  api: Api,
  context: CliContext,
): Promise<BackupAccess[]> {
  const { roles, tokens } = await call<{ roles: { name: string }[]; tokens: { id: string }[] }>(api, context, {
    path: '',
  });
  const present = { role: new Set(roles.map(({ name }) => name)), token: new Set(tokens.map(({ id }) => id)) };
  return saved.filter(({ kind, id }) => !present[kind].has(id)).toSorted((a, b) => a.kind.localeCompare(b.kind));
}

export async function restoreAccess(saved: readonly BackupAccess[], api: Api, context: CliContext): Promise<void> {
  for (const { kind, id, record } of saved)
    await call(api, context, { method: 'PUT', path: `${kind}s/${encodeURIComponent(id)}`, body: record });
}
