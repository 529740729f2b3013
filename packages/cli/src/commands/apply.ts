import {
  apply,
  forget,
  prepare,
  type ApplyOptions,
  type ApplyResult,
  type Plan,
  type RolloutSummary,
} from '@skerry/delivery';
import { Command, Option } from 'commander';
import { describeFailure } from '../print-responses.ts';
import { callOptions, onLongSession, type CliContext, type Session } from '../command.ts';
import { confirm } from '../delivery/confirm.ts';
import { planJson, planText } from '../delivery/plan-output.ts';
import {
  asCliError,
  clientOf,
  planDirectory,
  throwAsCliError,
  withPlanFlags,
  type PlanFlags,
} from '../delivery/planning.ts';
import { tokenName } from '../delivery/token-name.ts';
import { CliError, exitCode, type ExitCode } from '../exit-code.ts';
import { countOf, Spinner } from '../files/report.ts';
import { formatJson, visible } from '../output.ts';
import { applyInStages, changesKeys } from '../rollout/apply.ts';
import { settingsOf, withStages, type StageFlags } from '../rollout/flags.ts';
import { takeoverText } from '../rollout/outcome-text.ts';
import { printProgress, reasonOf } from '../rollout/run.ts';
import { withMessage, type MessageFlags } from './call-flags.ts';

interface ApplyFlags extends PlanFlags, MessageFlags, StageFlags {
  readonly drift?: 'keep' | 'overwrite';
  readonly atomic: boolean;
  readonly allowMassDelete?: boolean;
  readonly skipSchema?: boolean;
  readonly yes?: boolean;
  readonly forget?: boolean;
  readonly abortOpen?: boolean;
}

export function applyCommand(context: CliContext): Command {
  const command = withStages(withMessage(withPlanFlags(new Command('apply'))))
    .argument('[directory]', 'each file in it is one key')
    .addOption(
      new Option('--drift <decision>', 'keep or overwrite the keys that were changed outside of apply').choices([
        'keep',
        'overwrite',
      ]),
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
The command prints the plan, then writes all changes or none. It exits with code 2 if a file is invalid, a key has drifted,
or the prefix changes meanwhile. An incomplete --no-atomic run exits with code 4; run it again. See docs/git.md, and
docs/rollouts.md for stages.

Examples:
  skerry apply config/ --prefix shop/ -m "$(git log -1 --format='%h %s')" --prune
  skerry apply config/ --prefix shop/ --drift keep
  skerry apply config/ --prefix shop/ --stages 1,25%,100% --bake 30s
  skerry apply --forget --prefix shop/`,
    );
  return onLongSession<ApplyFlags>(context, command, async (session, flags, [directory]) => {
    const settings = settingsOf(flags);
    if (flags.forget === true) {
      if (directory !== undefined) throw new CliError('--forget takes only --prefix, and no directory');
      return forgetPrefix(session, flags);
    }
    if (directory === undefined)
      throw new CliError('give the directory to apply, as in skerry apply config/ --prefix shop/');
    const [plan, author] = await Promise.all([planDirectory(session, directory, flags), tokenName(session, context)]);
    const { drift, atomic, allowMassDelete, skipSchema, message, abortOpen } = flags;
    const options = {
      ...callOptions(flags, session.terminal),
      drift,
      atomic,
      allowMassDelete,
      skipSchema,
      message,
      author,
      abortOpen,
      onAborted: (summary: RolloutSummary) => printProgress(session, takeoverText(summary)),
    };
    printPlan(session, plan, flags);
    const isStaged = settings !== null && changesKeys(plan, drift);
    if (isStaged) return applyInStages(session, plan, { flags, options: { ...options, settings } });
    return applyPlan(session, plan, { flags, options });
  });
}

function printPlan({ terminal, output }: Session, plan: Plan, flags: ApplyFlags): void {
  if (output !== 'json') terminal.out(planText(plan, output, flags));
  else if (terminal.errIsTty && flags.yes !== true) terminal.err(planText(plan, 'table', flags));
}

async function applyPlan(
  session: Session,
  plan: Plan,
  { flags, options }: { readonly flags: ApplyFlags; readonly options: ApplyOptions },
): Promise<ExitCode> {
  const { terminal, output } = session;
  let result: ApplyResult | null = null;
  let written = 0;
  let reason: string | null = null;
  const spinner = new Spinner(terminal);
  const onProgress = (count: number, total: number): void => {
    written = count;
    if (count < total) spinner.show(`Applying: ${count} of ${total} keys`);
  };
  try {
    const keys = prepare(clientOf(session), plan, options).reduce((sum, { changes }) => sum + changes.length, 0);
    if ((keys > 0 || flags.abortOpen === true) && flags.yes !== true)
      await confirm(
        terminal,
        `Change ${countOf(keys, 'key')} under ${visible(plan.prefix)}${flags.abortOpen === true ? ', and abort its open rollout' : ''}?`,
      );
    result = await apply(clientOf(session), plan, { ...options, onProgress });
  } catch (error) {
    reason = reasonOf(error, session);
    if (written === 0) throw asCliError(error);
    throw new CliError(`${visible((error as Error).message)}\n${incompleteText(written)}`, exitCode.incomplete);
  } finally {
    spinner.end();
    if (output === 'json')
      terminal.out(formatJson({ ...planJson(plan, flags), result, ...(reason !== null && { reason }) }));
  }
  return printResult(session, result);
}

function incompleteText(written: number): string {
  return `The apply is incomplete: at least ${countOf(written, 'key')} changed. Run the command again to finish it`;
}

function printResult({ terminal, output }: Session, result: ApplyResult): ExitCode {
  const { outcome, written, total } = result;
  const failed =
    outcome === 'refused'
      ? { text: 'refused: another apply or a write changed the prefix after the plan was made', code: exitCode.refused }
      : describeFailure({ ...result, outcome: outcome === 'unchanged' ? 'applied' : outcome, version: null });
  if (failed === null) {
    const text = total > 0 ? `changed ${countOf(total, 'key')}` : 'no key changed';
    if (output !== 'json') terminal.out(outcome === 'unchanged' ? 'Nothing to apply\n' : `Applied: ${text}\n`);
    return exitCode.valid;
  }
  if (written > 0 && written < total) {
    terminal.err(`${failed.text}\n${incompleteText(written)}\n`);
    return exitCode.incomplete;
  }
  terminal.err(`${failed.text}${outcome === 'refused' ? '. Nothing was changed; run the command again' : ''}\n`);
  return failed.code;
}

async function forgetPrefix(session: Session, flags: ApplyFlags): Promise<ExitCode> {
  const { terminal, output } = session;
  const prefix = visible(flags.prefix);
  if (flags.yes !== true) await confirm(terminal, `Drop the apply record of ${prefix}? Its keys stay.`);
  const response = await forget(clientOf(session), flags.prefix, callOptions(flags, terminal)).catch(throwAsCliError);
  if (response === null) throw new CliError(`${prefix} has no apply record`, exitCode.refused);
  const failed = describeFailure(response);
  if (output === 'json') terminal.out(formatJson(response));
  else if (failed === null) terminal.out('Dropped the apply record. The keys are unchanged\n');
  else terminal.err(`${failed.text}\n`);
  return failed?.code ?? exitCode.valid;
}
