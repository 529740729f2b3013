import type { Client, Scope } from '@skerry/client';
import { Option, type Command } from 'commander';
import type { Regions } from '../cluster/call-options.ts';
import { inGroup, sharedGroups } from './help.ts';

export interface ScopeFlags {
  readonly scope?: Scope;
}

export function withScope(command: Command): Command {
  return inGroup(command, sharedGroups.consistency, () =>
    command.addOption(
      new Option(
        '--scope <scope>',
        'where there is one winner: in the whole cluster (the default), or only in the home region',
      ).choices(['global', 'region']),
    ),
  );
}

export function scopeOption({ scope }: ScopeFlags): ScopeFlags {
  return scope === undefined ? {} : { scope };
}

/** Ask after the call, because a call can teach the client that the cluster has gained a region. */
export function isGlobalCondition(db: Client, flags: ScopeFlags & { readonly waitRegions?: Regions }): boolean {
  return flags.waitRegions === 'global' || (flags.scope ?? db.scope) === 'global';
}
