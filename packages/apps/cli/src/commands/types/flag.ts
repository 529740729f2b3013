import { Command } from 'commander';
import type { Shown } from '../../shared/output/shown.ts';
import type { ChangeOf, CliTypeOf, TypeContext } from './type.ts';
import { onUpdate, readCommand, viewResult, withUpdateFlags } from './typed.ts';

export const flag: CliTypeOf<'flag'> = {
  command: (cli) => command({ cli, type: flag }),
  read: async (client, key, options) => viewResult(await client.flag(key).get(options), shown),
  update: async (client, { key, change }, options) => viewResult(await client.flag(key)[change.action](options), shown),
  changesTo: ({ enabled }, now) => (now?.type === 'flag' && now.enabled === enabled ? [] : [switched(enabled)]),
  restore: (loser) => [switched(loser.type === 'flag' && loser.enabled)],
};

function shown(enabled: boolean): Shown {
  return { type: 'flag', enabled };
}

function switched(enabled: boolean): ChangeOf<'flag'> {
  return { type: 'flag', action: enabled ? 'enable' : 'disable' };
}

function command(context: TypeContext): Command {
  const all = new Command('flag').addHelpText(
    'after',
    `
A flag is a replicated boolean, with no targeting rules and no staged rollout. For feature flags, keep a flagd file in
Skerry and evaluate it with OpenFeature. See docs/agent.md#feature-flags-with-openfeature.

Example:
  skerry flag enable app/beta`,
  );
  all.addCommand(readCommand(context, 'print enabled or disabled; exit code 2 if the key does not exist'));
  for (const action of ['enable', 'disable'] as const) {
    const description = action === 'enable' ? 'enable a flag' : 'disable a flag';
    all.addCommand(onUpdate(context, withUpdateFlags(action, description), () => ({ type: 'flag', action })));
  }
  return all;
}
