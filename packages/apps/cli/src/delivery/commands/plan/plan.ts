import {
  checkWay,
  DeliveryError,
  forecastWarnings,
  prepare,
  requireRulesAllowRollout,
  restoredKeys,
} from '@skerry/delivery';
import { Command } from 'commander';
import { exitCode } from '@skerry/processes';
import { hasChanges, planText } from '../../shared/plan/plan-output.ts';
import { withPlanFlags, type PlanFlags } from '../../shared/plan/planning.ts';
import { formatJson, visible } from '../../../shared/output/format.ts';
import { planWithContext, type DirectoryPlan } from '../../shared/repository/directory-plan.ts';
import { requireDirectory, singlePrefix, withManifest } from '../../shared/repository/flags.ts';
import { planManifest, type RepositoryPlanFlags } from '../../shared/repository/plan.ts';
import { settingsFor } from '../../shared/rollout/flags.ts';
import {
  waitOptions,
  onRun,
  runInvocation,
  type CliContext,
  type Invocation,
} from '../../../shared/invocation/command.ts';
import { groupOptions } from '../../../shared/invocation/help.ts';

export function planCommand(context: CliContext): Command {
  const command = withPlanFlags(
    withManifest(new Command('plan'))
      .option('--offline', "check the manifest, the syntax and the repository's schemas, without a cluster or a token")
      .option(
        '--check',
        'exit with code 2 if there is any change or drift, and with a manifest also for an unknown key or an open rollout',
      ),
  )
    .argument('[directory]', 'with --prefix: each file in it is one key')
    .addHelpText(
      'after',
      `
Without a directory and --prefix, the command plans the repository that skerry.yaml describes.
A plan writes nothing, and needs only read access to its prefixes. It exits with code 2 if a file is invalid.
Drift is a key that was changed outside of skerry apply. See docs/git.md.

Examples:
  skerry plan -o markdown
  skerry plan --offline
  skerry plan --check --only 'prod/*/'
  skerry plan config/ --prefix shop/ --prune`,
    );
  groupOptions(command, {
    'Select the files:': ['--file', '--only', '--prefix', '--exclude', '--bytes', '--generated'],
    'Compare and check:': ['--offline', '--check', '--prune', '--no-prune', '--show-secrets'],
  });
  return onRun<RepositoryPlanFlags>(context, command, (given, [named]) => {
    const flags = singlePrefix(given, named);
    if (flags === null) return planManifest(context, given);
    const directory = requireDirectory(named, 'plan');
    return runInvocation(context, flags, async (invocation) => {
      const { terminal, output } = invocation;
      const planned = await planWithContext(invocation, directory, flags);
      const { plan, json } = planned;
      terminal.out(output === 'json' ? formatJson(json()) : planText(plan, output, flags));
      if (plan.problems.length > 0) return exitCode.refused;
      await warnIfRefused(invocation, planned, flags);
      return flags.check === true && hasChanges(plan) ? exitCode.refused : exitCode.valid;
    });
  });
}

/**
 * Warns if `apply` would refuse the plan. The plan itself shows drift, but not that the change is too large, deletes
 * too much, is frozen or conflicts with a rollout. Otherwise it warns of what could make a rollout fail.
 */
async function warnIfRefused(
  invocation: Invocation,
  { plan, head, isExcluded }: DirectoryPlan,
  flags: PlanFlags,
): Promise<void> {
  const call = waitOptions(flags, invocation.terminal);
  try {
    await checkWay(invocation.db, plan.prefix, { ...call, head, restores: restoredKeys(plan, { isExcluded }) });
    const settings = settingsFor(plan, { atomic: true, drift: 'keep' });
    if (settings === null) prepare(invocation.db, plan, { drift: 'keep' });
    else requireRulesAllowRollout(invocation.db, plan, { drift: 'keep', settings });
    for (const warning of await forecastWarnings(invocation.db, plan, { ...call, settings }))
      invocation.terminal.err(`Warning: ${visible(warning)}\n`);
  } catch (error) {
    if (!(error instanceof DeliveryError)) throw error;
    invocation.terminal.err(`Warning: apply would refuse this plan: ${visible(error.message)}\n`);
  }
}
