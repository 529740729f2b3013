import { checkRepository, DeliveryError, errorReason, RolloutRefusal, type RepositoryPlan } from '@skerry/delivery';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { asCliError } from '../plan/planning.ts';
import { formatJson } from '../../../shared/output/format.ts';
import { runInvocation, type CliContext } from '../../../shared/invocation/command.ts';
import { resolveOutput } from '../../../shared/invocation/settings.ts';
import type { SourceFlags } from './flags.ts';
import { loadRepository, planTargets } from './load.ts';
import { repositoryCheckJson, repositoryPlanJson } from './output/plan-json.ts';
import { refusalMarkdown, repositoryCheckText, repositoryPlanText } from './output/plan-text.ts';
import { isChanged } from './output/targets.ts';

export interface RepositoryPlanFlags extends SourceFlags {
  readonly check?: boolean;
  readonly offline?: boolean;
}

export async function planManifest(context: CliContext, flags: RepositoryPlanFlags): Promise<number> {
  const { terminal } = context;
  const output: string = resolveOutput(flags, terminal.env);
  if (flags.offline === true && flags.check === true)
    throw new CliError('--check compares the files with the cluster, so it cannot be used with --offline');
  try {
    return await (flags.offline === true ? checkOffline(context, flags, output) : planOnline(context, flags));
  } catch (error) {
    // A pipeline posts standard output as a comment, or parses it.
    const details = error instanceof DeliveryError ? error.details : [];
    if (error instanceof Error && output === 'markdown') terminal.out(refusalMarkdown(error.message, details));
    if (error instanceof DeliveryError && output === 'json') terminal.out(formatJson(refusalJson(error)));
    throw asCliError(error);
  }
}

export function refusalJson(error: DeliveryError): object {
  const { code, message, details } = error;
  return {
    reason: error instanceof RolloutRefusal ? error.reason : errorReason(code),
    message,
    details,
  };
}

async function checkOffline({ terminal }: CliContext, flags: RepositoryPlanFlags, output: string): Promise<ExitCode> {
  const checks = checkRepository(await loadRepository(terminal, flags, { valueBytesMax: undefined }));
  terminal.out(output === 'json' ? formatJson(repositoryCheckJson(checks)) : repositoryCheckText(checks, output));
  return checks.some(({ problems }) => problems.length > 0) ? exitCode.refused : exitCode.valid;
}

async function planOnline(context: CliContext, flags: RepositoryPlanFlags): Promise<number> {
  const repository = await loadRepository(context.terminal, flags);
  return runInvocation(context, flags, async (invocation) => {
    const { terminal, output } = invocation;
    const plan = await planTargets(invocation, repository, { flags, predict: true });
    terminal.out(
      output === 'json' ? formatJson(repositoryPlanJson(plan, flags)) : repositoryPlanText(plan, output, flags),
    );
    const isInvalid = plan.targets.some((one) => one.plan.problems.length > 0);
    return isInvalid || (flags.check === true && differs(plan)) ? exitCode.refused : exitCode.valid;
  });
}

/** True if the cluster has anything that the repository does not account for, or lacks anything. */
function differs({ targets, abandoned }: RepositoryPlan): boolean {
  return (
    abandoned.length > 0 ||
    targets.some(
      (each) =>
        isChanged(each) ||
        each.unknownKeys.length > 0 ||
        each.hasOpenRollout === true ||
        (each.storedProblems?.length ?? 0) > 0,
    )
  );
}
