import {
  apply,
  bypassFor,
  forget,
  prepare,
  requireNotRejected,
  withBypassFallback,
  type ApplyOptions,
  type ApplyResult,
  type Plan,
  type RolloutSummary,
} from '@skerry/delivery';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { confirm } from '../../shared/plan/confirm.ts';
import { planText, type OutputOptions } from '../../shared/plan/plan-output.ts';
import { asCliError, throwAsCliError, type PlanFlags } from '../../shared/plan/planning.ts';
import { tokenName } from '../../shared/plan/token-name.ts';
import { countOf, formatJson, visible } from '../../../shared/output/format.ts';
import { Spinner } from '../../../shared/output/spinner.ts';
import { applyInStages, changesKeys } from './apply-in-stages.ts';
import { settingsFor, type StageFlags } from '../../shared/rollout/flags.ts';
import { takeoverText } from '../../shared/rollout/outcome-text.ts';
import { printProgress, reasonOf } from '../../shared/rollout/run.ts';
import { callOptions, type CliContext, type Invocation } from '../../../shared/invocation/command.ts';
import { warnOfLateRegions } from '../../../shared/invocation/direct-write.ts';
import { describeFailure } from '../../../shared/invocation/print-responses.ts';
import { planWithContext, type DirectoryPlan } from '../../shared/repository/directory-plan.ts';

/** The flags with which `apply` decides how to write. */
export interface WriteFlags {
  readonly message?: string;
  readonly drift?: 'keep' | 'overwrite';
  readonly atomic: boolean;
  readonly allowMassDelete?: boolean;
  readonly skipSchema?: boolean;
  readonly bypass?: string;
  readonly yes?: boolean;
  readonly abortOpen?: boolean;
}

type DirectoryFlags = PlanFlags & WriteFlags & StageFlags;

/** Applies one directory to one prefix, directly or in stages. */
export async function applyDirectory(
  invocation: Invocation,
  context: CliContext,
  { directory, flags }: { readonly directory: string; readonly flags: DirectoryFlags },
): Promise<ExitCode> {
  const [{ plan, head, isExcluded, unreachable, verdicts, json }, author] = await Promise.all([
    planWithContext(invocation, directory, flags),
    tokenName(invocation, context),
  ]);
  const { drift, atomic, allowMassDelete, skipSchema, message, abortOpen } = flags;
  const options = {
    ...callOptions(flags, invocation.terminal),
    drift,
    allowMassDelete,
    skipSchema,
    bypass: bypassFor(plan, flags),
    message,
    author,
    abortOpen,
    head,
    statedInstances: flags.minInstances,
    onAborted: (summary: RolloutSummary) => printProgress(invocation, takeoverText(summary)),
  };
  printPlan(invocation, plan, flags);
  const settings = settingsFor(plan, flags);
  const isStaged = settings !== null && changesKeys(plan, drift);
  const writer = { ...invocation, db: withBypassFallback(invocation.db, flags.bypass) };
  if (isStaged)
    return applyInStages(writer, plan, { flags, json, options: { ...options, settings, retry: flags.retry } });
  return applyPlan(writer, plan, { flags, json, unreachable, verdicts, options: { ...options, atomic, isExcluded } });
}

export function printPlan({ terminal, output }: Invocation, plan: Plan, flags: WriteFlags & OutputOptions): void {
  if (output !== 'json') terminal.out(planText(plan, output, flags));
  else if (terminal.errIsTty && flags.yes !== true) terminal.err(planText(plan, 'table', flags));
}

async function applyPlan(
  invocation: Invocation,
  plan: Plan,
  {
    flags,
    json,
    unreachable,
    verdicts,
    options,
  }: Pick<DirectoryPlan, 'json' | 'unreachable' | 'verdicts'> & {
    readonly flags: DirectoryFlags;
    readonly options: ApplyOptions;
  },
): Promise<ExitCode> {
  const { terminal, output } = invocation;
  let result: ApplyResult | null = null;
  let written = 0;
  let reason: string | null = null;
  const spinner = new Spinner(terminal);
  const onProgress = (count: number, total: number): void => {
    written = count;
    if (count < total) spinner.show(`Applying: ${count} of ${total} keys`);
  };
  try {
    const parts = prepare(invocation.db, plan, options);
    requireNotRejected(parts, verdicts, { noStages: flags.stages === false, retry: flags.retry });
    const keys = parts.reduce((sum, { changes }) => sum + changes.length, 0);
    if ((keys > 0 || flags.abortOpen === true) && flags.yes !== true)
      await confirm(
        terminal,
        `Change ${countOf(keys, 'key')} under ${visible(plan.prefix)}${flags.abortOpen === true ? ', and abort its open rollout' : ''}?`,
      );
    result = await apply(invocation.db, plan, { ...options, onProgress });
  } catch (error) {
    reason = reasonOf(error, invocation);
    if (written === 0) throw asCliError(error);
    throw new CliError(`${visible((error as Error).message)}\n${incompleteText(written)}`, exitCode.incomplete);
  } finally {
    spinner.end();
    if (output === 'json') terminal.out(formatJson({ ...json(), result, ...(reason !== null && { reason }) }));
  }
  if (result.written > 0 && flags.waitRegions !== 'all') await warnOfLateRegions(invocation, unreachable);
  return printResult(invocation, result);
}

function incompleteText(written: number): string {
  return `The apply is incomplete: at least ${countOf(written, 'key')} changed. Run the command again to finish it`;
}

function printResult(invocation: Invocation, result: ApplyResult): ExitCode {
  const { outcome, total } = result;
  const failure = printFailure(invocation, result);
  const text = total > 0 ? `changed ${countOf(total, 'key')}` : 'no key changed';
  if (failure === null && invocation.output !== 'json')
    invocation.terminal.out(outcome === 'unchanged' ? 'Nothing to apply\n' : `Applied: ${text}\n`);
  return failure ?? exitCode.valid;
}

/** Explains a result that is not valid, and returns its exit code. Returns null for a valid one. */
export function printFailure({ terminal }: Invocation, result: ApplyResult): ExitCode | null {
  const { outcome, written, total } = result;
  const failed =
    outcome === 'refused'
      ? { text: 'refused: another apply or a write changed the prefix after the plan was made', code: exitCode.refused }
      : describeFailure({ ...result, outcome: outcome === 'unchanged' ? 'applied' : outcome, version: null });
  if (failed === null) return null;
  if (written > 0 && written < total) {
    terminal.err(`${failed.text}\n${incompleteText(written)}\n`);
    return exitCode.incomplete;
  }
  terminal.err(`${failed.text}${outcome === 'refused' ? '. Nothing was changed; run the command again' : ''}\n`);
  return failed.code;
}

export async function forgetPrefix(invocation: Invocation, flags: DirectoryFlags): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const prefix = visible(flags.prefix);
  if (flags.yes !== true) await confirm(terminal, `Drop the apply record of ${prefix}? Its keys stay.`);
  const response = await forget(invocation.db, flags.prefix, callOptions(flags, terminal)).catch(throwAsCliError);
  if (response === null) throw new CliError(`${prefix} has no apply record`, exitCode.refused);
  const failed = describeFailure(response);
  if (output === 'json') terminal.out(formatJson(response));
  else if (failed === null) terminal.out('Dropped the apply record. The keys are unchanged\n');
  else terminal.err(`${failed.text}\n`);
  return failed?.code ?? exitCode.valid;
}
