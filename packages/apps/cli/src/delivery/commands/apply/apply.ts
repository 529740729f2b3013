import { Command, Option } from 'commander';
import { CliError } from '@skerry/processes';
import { withPlanFlags } from '../../shared/plan/planning.ts';
import { applyManifest, type RepositoryApplyFlags } from './apply-repository.ts';
import { requireDirectory, singlePrefix, withManifest, withRepositoryApply } from '../../shared/repository/flags.ts';
import { removeTarget } from './remove.ts';
import { applyDirectory, forgetPrefix } from './write-directory.ts';
import { settingsOf, withStages } from '../../shared/rollout/flags.ts';
import { withBypass, withMessage } from '../../../shared/invocation/call-flags.ts';
import { onRun, runInvocation, type CliContext } from '../../../shared/invocation/command.ts';
import { groupOptions } from '../../../shared/invocation/help.ts';

interface ApplyFlags extends RepositoryApplyFlags {
  readonly forget?: boolean;
  readonly remove?: string;
}

export function applyCommand(context: CliContext): Command {
  const command = withStages(withMessage(withPlanFlags(withRepositoryApply(withManifest(new Command('apply'))))))
    .argument('[directory]', 'with --prefix: each file in it is one key')
    .addOption(
      new Option(
        '--drift <decision>',
        'keep or overwrite the keys that were changed outside of apply; with a manifest, overwrite needs --only',
      ).choices(['keep', 'overwrite']),
    )
    .option('--no-atomic', 'allow several transactions, for a change of more than 250 keys or 4 MiB')
    .option('--allow-mass-delete', 'allow an empty directory, and pruning more than half of the recorded keys')
    .option('--skip-schema', 'write files that violate a schema; needs operate, and is audited')
    .option('--abort-open', 'abort an open rollout of the prefix first, for emergencies')
    .option('-y, --yes', 'do not ask for confirmation on a terminal')
    .addOption(
      new Option('--forget', 'drop the apply record of the prefix, and leave its keys').conflicts([
        'prune',
        'drift',
        'abortOpen',
      ]),
    )
    .addHelpText(
      'after',
      `
Without a directory and --prefix, the command applies the repository that skerry.yaml describes, and flags override that file.
It plans all targets first, and then changes each one completely or not at all. It exits with code 2 if a file is invalid,
a rollout fails, or a target is skipped, as for drift or a freeze. An incomplete --no-atomic run exits with code 4.
Running it again continues. A change of protected keys is always a rollout, unless you pass --bypass.
See docs/git.md, docs/rollouts.md for stages, and docs/protect.md for protections and freezes.

Examples:
  skerry apply
  skerry apply --only prod/shop/ --no-stages
  skerry apply --only prod/shop/ --no-stages --bypass "incident 4711"
  skerry apply --only prod/shop/ --drift overwrite
  skerry apply --remove prod/legacy/
  skerry apply config/ --prefix shop/ -m "$(git log -1 --format='%h %s')" --prune
  skerry apply config/ --prefix shop/ --stages 1,25%,100% --bake 30s
  skerry apply --forget --prefix shop/`,
    );
  groupOptions(withBypass(command), {
    'Select the files:': ['--file', '--only', '--prefix', '--exclude', '--bytes', '--generated'],
    'Write the changes:': ['--message', '--yes', '--show-secrets', '--drift', '--prune', '--no-prune', '--parallel'],
    'Roll out in stages:': [
      '--stages',
      '--no-stages',
      '--bake',
      '--deadline',
      '--gate',
      '--hold',
      '--tolerate',
      '--untested',
      '--include-unhealthy',
    ],
    'Override a safety check:': [
      '--abort-open',
      '--min-instances',
      '--retry',
      '--allow-older',
      '--allow-mass-delete',
      '--no-atomic',
      '--skip-schema',
      '--bypass',
    ],
    'Stop managing a prefix:': ['--remove', '--force', '--forget'],
  });
  return onRun<ApplyFlags>(context, command, (given, [directory]) => {
    const flags = singlePrefix(given, directory);
    if (given.forget === true && (flags === null || directory !== undefined || Array.isArray(given.stages)))
      throw new CliError('--forget takes only --prefix, and no directory or stages');
    if (given.force === true && given.remove === undefined) throw new CliError('--force needs --remove');
    if (flags === null)
      return given.remove === undefined ? applyManifest(context, given) : removeTarget(context, given.remove, given);
    // A mistake in the flags needs no connection.
    settingsOf(flags);
    if (flags.forget === true) return runInvocation(context, flags, (invocation) => forgetPrefix(invocation, flags));
    const source = { directory: requireDirectory(directory, 'apply'), flags };
    return runInvocation(context, flags, (invocation) => applyDirectory(invocation, context, source));
  });
}
