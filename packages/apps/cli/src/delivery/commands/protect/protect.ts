import { durationMsOf, durationText } from '@skerry/base';
import { newChangeRule, stageText, type GlobalProtection, type Protection, type Stage } from '@skerry/delivery-records';
import { CliError } from '@skerry/processes';
import { Command, InvalidArgumentError } from 'commander';
import type { Column } from '../../../shared/output/format.ts';
import { parseStages } from '../../shared/rollout/flags.ts';
import { listCommand, onSet, removeCommand, setCommand, type ScopeFlags } from '../../shared/rules/rule-commands.ts';
import type { CliContext } from '../../../shared/invocation/command.ts';
import { groupOptions } from '../../../shared/invocation/help.ts';

interface ProtectFlags extends ScopeFlags {
  readonly global?: boolean;
  readonly minRollout?: number;
  /** False for `--no-stages`. */
  readonly stages?: readonly Stage[] | false;
  readonly minBake?: number;
}

export function protectCommand(context: CliContext): Command {
  const protect = new Command('protect').addHelpText(
    'after',
    `
Nodes refuse every change of a protected key, through every API, except the promotion of a rollout. skerry apply uses a
rollout by itself. Any other change needs --bypass REASON.

With --global, nodes instead refuse every change except a global set, delete or swap. See docs/protect.md.

Examples:
  skerry protect set prod --keys 'prod/**' --except 'prod/*/kill-switch.json' --stages 1,25% --min-bake 1m
  skerry protect set names --keys 'name/**' --global
  skerry protect ls
  skerry protect rm prod`,
  );
  const set = setCommand('protection')
    .option(
      '--min-rollout <duration>',
      'how long a rollout must last before its promotion, such as 2m (default: no minimum)',
      parseMinimum,
    )
    .option('--stages <stages>', 'the stages with which a rollout must begin, such as 1,25% (default: 1)', parseStages)
    .option('--no-stages', 'allow any stages, also one that gives a change to all instances at once')
    .option(
      '--min-bake <duration>',
      'the shortest bake time that a rollout may have, or 0s for any (default: 1m)',
      parseMinimum,
    )
    .option('--global', 'require global calls instead of rollouts');
  groupOptions(set, {
    'Define the rule:': ['--keys', '--except', '--message', '--global', '--allow-weaker'],
    'Require of a rollout:': ['--stages', '--no-stages', '--min-bake', '--min-rollout'],
  });
  onSet<ProtectFlags>(context, set, (scope, flags) => {
    if (flags.global === true) {
      if ((flags.minRollout ?? flags.stages ?? flags.minBake) === undefined) return { kind: 'global', ...scope };
      throw new CliError(
        '--global cannot be combined with --min-rollout, --stages or --min-bake, because a rollout is not a global call. Choose one kind of protection',
      );
    }
    const { minRollout = 0, stages, minBake } = flags;
    return newChangeRule({
      kind: 'protection',
      ...scope,
      minRolloutMs: minRollout,
      ...(stages !== undefined && { stages: stages === false ? [] : stages.map(stageText) }),
      ...(minBake !== undefined && { minBakeMs: minBake }),
    });
  });
  const list = listCommand<Protection | GlobalProtection>(context, 'protection', [
    {
      heading: 'MIN ROLLOUT',
      cell: (rule) => (rule.kind === 'global' ? 'global calls only' : durationText(rule.minRolloutMs)),
    },
    rolloutColumn('STAGES', ({ stages }) => stages?.join(',') ?? null),
    rolloutColumn('MIN BAKE', ({ minBakeMs }) => (minBakeMs === undefined ? null : durationText(minBakeMs))),
  ]);
  return protect.addCommand(set).addCommand(list).addCommand(removeCommand(context, 'protection'));
}

function rolloutColumn(
  heading: string,
  cell: (rule: Protection) => string | null,
): Column<Protection | GlobalProtection> {
  return { heading, cell: (rule) => (rule.kind === 'global' ? null : cell(rule)) };
}

function parseMinimum(text: string): number {
  const ms = durationMsOf(text.trim());
  if (ms === null) throw new InvalidArgumentError('It must be a duration with a unit, such as 30s, 2m or 1h30m.');
  return Math.ceil(ms);
}
