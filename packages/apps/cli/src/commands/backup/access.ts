import { CliError, exitCode } from '@skerry/processes';
import {
  callAccess,
  recordPath,
  type AccessRules,
  type Binding,
  type Token,
} from '../../shared/invocation/access-api.ts';
import { visible } from '../../shared/output/format.ts';
import type { CliContext } from '../../shared/invocation/command.ts';
import { ApiError, type Api } from '../../shared/invocation/http-api.ts';
import type { BackupAccess } from './read.ts';

type Kind = BackupAccess['kind'];

/** A record can refer only to the kinds before its own. */
const kinds: readonly Kind[] = ['role', 'token', 'issuer', 'binding'];

export interface RestoredAccess {
  /** The records that were written, whole or in part. */
  readonly restored: readonly BackupAccess[];
  /** False if a record, or a part of one, was left out. */
  readonly isComplete: boolean;
}

/**
 * Returns the saved records that the cluster lacks, in restore order. Existing records are kept, so a restore locks
 * nobody out.
 */
export async function missingAccess(
  saved: readonly BackupAccess[],
  api: Api,
  context: CliContext,
): Promise<BackupAccess[]> {
  if (saved.length === 0) return [];
  const { roles, tokens, issuers, bindings } = await presentRules(api, context);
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

async function presentRules(api: Api, context: CliContext): Promise<AccessRules> {
  try {
    return await callAccess<AccessRules>(api, context, { path: '' });
  } catch (error) {
    if (error instanceof ApiError && error.problem.code === 'FORBIDDEN')
      throw new CliError(
        `${error.message}. Nothing was changed. To restore without the backup's roles and tokens, omit --with-access`,
        exitCode.refused,
      );
    throw error;
  }
}

/** Restores the records that the cluster accepts, and names the others. Rules only allow, so leaving one out is safe. */
export async function restoreAccess(
  missing: readonly BackupAccess[],
  api: Api,
  context: CliContext,
): Promise<RestoredAccess> {
  const restore = new AccessRestore(api, context);
  for (const saved of missing) await restore.add(saved);
  return restore;
}

class AccessRestore implements RestoredAccess {
  readonly restored: BackupAccess[] = [];
  isComplete = true;
  readonly #api: Api;
  readonly #context: CliContext;
  readonly #leftOut: BackupAccess[] = [];
  readonly #printed: Set<string> = new Set();

  constructor(api: Api, context: CliContext) {
    this.#api = api;
    this.#context = context;
  }

  async add(saved: BackupAccess): Promise<void> {
    if (saved.kind === 'binding') return this.#addBinding(saved);
    const refusal = await this.#put(saved, saved.record);
    if (refusal !== null) this.#leaveOut(saved, refusal);
    else if (saved.kind === 'token') this.#warnOfLostRoles(saved);
  }

  /** A binding keeps all of its conditions. The node requires that its issuer and its roles exist. */
  async #addBinding(saved: BackupAccess): Promise<void> {
    const binding = saved.record as Binding;
    const roles = binding.roles.filter((role) => !this.#isLeftOut('role', role));
    if (this.#isLeftOut('issuer', binding.issuer))
      return this.#leaveOut(saved, `its issuer ${binding.issuer} was left out`);
    if (roles.length === 0)
      return this.#leaveOut(saved, `all of its roles were left out (${binding.roles.join(', ')})`);
    const refusal = await this.#put(saved, { ...binding, roles });
    if (refusal !== null) return this.#leaveOut(saved, refusal);
    const lost = binding.roles.filter((role) => !roles.includes(role));
    if (lost.length > 0) this.#warn(saved, `was restored without ${rolesText(lost)}`);
  }

  /** A token cannot be edited, so it keeps the names of all its roles. A role that does not exist grants nothing. */
  #warnOfLostRoles(saved: BackupAccess): void {
    const lost = (saved.record as Token).roles.filter((role) => this.#isLeftOut('role', role));
    if (lost.length > 0) this.#warn(saved, `lacks ${rolesText(lost)} until a role of that name exists`);
  }

  /** Returns why the cluster refuses the record, or null if it has stored it. */
  async #put(saved: BackupAccess, body: object): Promise<string | null> {
    // A saved record was in force, so it returns even if a node would refuse it as a new one.
    const path = recordPath(saved.kind, saved.id, true);
    try {
      const request = { method: 'PUT', path, body, isQuiet: true } as const;
      const { warnings = [] } = await callAccess<{ warnings?: string[] }>(this.#api, this.#context, request);
      // A region that lacks one record lacks all of them, which needs only one warning.
      for (const warning of warnings) {
        if (!this.#printed.has(warning)) this.#context.terminal.err(`Warning: ${visible(warning)}\n`);
        this.#printed.add(warning);
      }
    } catch (error) {
      if (error instanceof ApiError && error.status === 400) return error.message;
      throw error;
    }
    this.restored.push(saved);
    return null;
  }

  #isLeftOut(kind: Kind, id: string): boolean {
    return this.#leftOut.some((each) => each.kind === kind && each.id === id);
  }

  #leaveOut(saved: BackupAccess, reason: string): void {
    this.#leftOut.push(saved);
    this.#warn(saved, `was not restored: ${reason}`);
  }

  #warn({ kind, id, record }: BackupAccess, text: string): void {
    this.isComplete = false;
    const name = kind === 'token' ? `${(record as Token).name} (${id})` : id;
    this.#context.terminal.err(`${visible(`Warning: ${kind} ${name} ${text}`)}\n`);
  }
}

function rolesText(roles: readonly string[]): string {
  return `the role${roles.length === 1 ? '' : 's'} ${roles.join(', ')}`;
}

/** Counts the records by the plural of their kind. Issuers and bindings appear only if there are any. */
export function accessCounts(access: readonly BackupAccess[]): Record<string, number> {
  const counts = kinds.map((kind) => [`${kind}s`, access.filter((each) => each.kind === kind).length] as const);
  return Object.fromEntries(counts.filter(([name, count]) => count > 0 || name === 'roles' || name === 'tokens'));
}
