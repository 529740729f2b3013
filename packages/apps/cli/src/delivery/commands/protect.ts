import { durationMsOf } from '@skerry/base';
import type { Protection } from '@skerry/delivery-records';
import { Command, InvalidArgumentError } from 'commander';
import { durationText } from '../../output/duration.ts';
import { listCommand, onSet, removeCommand, setCommand, type ScopeFlags } from '../rules/rule-commands.ts';
import type { CliContext } from '../../session/command.ts';

export function protectCommand(context: CliContext): Command {
  const protect = new Command('protect').addHelpText(
    'after',
    `
Nodes refuse every change of a protected key, through every API, except the promotion of a rollout. skerry apply uses a
rollout by itself. Any other change needs --bypass REASON. See docs/protect.md.

Examples:
  skerry protect set prod --keys 'prod/**' --except 'prod/*/kill-switch.json' --min-rollout 2m
  skerry protect ls
  skerry protect rm prod`,
  );
  const set = setCommand('protection').option(
    '--min-rollout <duration>',
    'how long a rollout must last before its promotion, such as 2m (default: no minimum)',
    parseMinRollout,
  );
  onSet<ScopeFlags & { readonly minRollout?: number }>(context, set, (scope, { minRollout = 0 }) => ({
    kind: 'protection',
    ...scope,
    minRolloutMs: minRollout,
  }));
  const list = listCommand<Protection>(context, 'protection', [
    { heading: 'MIN ROLLOUT', cell: ({ minRolloutMs }) => durationText(minRolloutMs) },
  ]);
  return protect.addCommand(set).addCommand(list).addCommand(removeCommand(context, 'protection'));
}

function parseMinRollout(text: string): number {
  const ms = durationMsOf(text.trim());
  if (ms === null) throw new InvalidArgumentError('It must be a duration with a unit, such as 30s, 2m or 1h30m.');
  return Math.ceil(ms);
}
