import {
  DeliveryError,
  planRemoval,
  prepare,
  removePrefix,
  requireUnused,
  unreachableWarning,
  type ApplyResult,
} from '@skerry/delivery';
import { CliError, exitCode } from '@skerry/processes';
import { confirm } from '../../shared/plan/confirm.ts';
import { planJson } from '../../shared/plan/plan-output.ts';
import { asCliError, throwAsCliError } from '../../shared/plan/planning.ts';
import { tokenName } from '../../shared/plan/token-name.ts';
import { countOf, formatJson, visible } from '../../../shared/output/format.ts';
import { namesText, takeoverText } from '../../shared/rollout/outcome-text.ts';
import { printProgress, reasonOf } from '../../shared/rollout/run.ts';
import { callOptions, runInvocation, type CliContext } from '../../../shared/invocation/command.ts';
import { warnOfLateRegions } from '../../../shared/invocation/direct-write.ts';
import type { RepositoryApplyFlags } from './apply-repository.ts';
import { loadRepository } from '../../shared/repository/load.ts';
import { refusalJson } from '../../shared/repository/plan.ts';
import { printFailure, printPlan } from './write-directory.ts';

/** Deletes what the repository once applied to a prefix. */
export async function removeTarget(context: CliContext, prefix: string, flags: RepositoryApplyFlags): Promise<number> {
  const repository = await loadRepository(context.terminal, flags, { forRemoval: true }).catch(throwAsCliError);
  return runInvocation(context, flags, async (invocation) => {
    const { terminal, output } = invocation;
    const { db } = invocation;
    const { drift, atomic, abortOpen, allowOlder, force, bypass, message = `remove ${prefix}` } = flags;
    const options = {
      ...callOptions(flags, terminal),
      drift,
      atomic,
      abortOpen,
      bypass,
      message,
      allowMassDelete: true,
    };
    const refuse = (error: unknown): never => {
      if (error instanceof DeliveryError && output === 'json') terminal.out(formatJson(refusalJson(error)));
      throw asCliError(error);
    };
    const [removal, author] = await Promise.all([
      planRemoval(db, repository, { ...callOptions(flags, terminal), prefix, allowOlder }).catch(refuse),
      tokenName(invocation, context),
    ]);
    const { plan, instances, unreachable } = removal;
    printPlan(invocation, plan, flags);
    if (unreachable.length > 0) terminal.err(`Warning: ${visible(unreachableWarning(unreachable))}\n`);
    if (instances.length > 0 && force === true)
      terminal.err(`Warning: these instances still use ${visible(prefix)}: ${namesText(instances)}\n`);
    let [result, reason]: [ApplyResult | null, string | null] = [null, null];
    const schemas = plan.schemas === undefined ? '' : ', the schemas';
    try {
      if (force !== true) requireUnused(removal);
      const keys = prepare(db, plan, options).reduce((sum, { changes }) => sum + changes.length, 0);
      if (flags.yes !== true)
        await confirm(terminal, `Delete ${countOf(keys, 'key')}${schemas} and the apply record of ${visible(prefix)}?`);
      result = await removePrefix(db, removal, {
        ...options,
        force,
        author,
        onAborted: (summary) => printProgress(invocation, takeoverText(summary)),
      });
    } catch (error) {
      reason = reasonOf(error, invocation);
      if (reason === 'drift')
        throw new CliError(
          'refused: keys were changed outside of apply. Use --drift overwrite to delete them too, or --drift keep to leave them. Nothing was changed',
          exitCode.refused,
        );
      throw asCliError(error);
    } finally {
      if (output === 'json') terminal.out(formatJson({ ...planJson(plan, flags), result, reason }));
    }
    if (result.written > 0 && flags.waitRegions !== 'all') await warnOfLateRegions(invocation, unreachable);
    const failure = printFailure(invocation, result);
    const stay = plan.unmanaged === 0 ? '' : `. It leaves ${countOf(plan.unmanaged, 'key')} that no apply wrote`;
    if (failure === null && output !== 'json')
      terminal.out(
        `Removed ${visible(prefix)}: deleted ${countOf(result.written, 'key')}${schemas} and the apply record${stay}\n`,
      );
    return failure ?? exitCode.valid;
  });
}
