import { planUndo, undoRollout, type RolloutOptions, type UndoPlan } from '@skerry/delivery';
import { exitCode, type ExitCode } from '@skerry/processes';
import { confirm } from '../../shared/plan/confirm.ts';
import type { OutputOptions } from '../../shared/plan/plan-wording.ts';
import { countOf, formatJson, visible } from '../../../shared/output/format.ts';
import type { Invocation } from '../../../shared/invocation/command.ts';
import { warnOfLateRegions } from '../../../shared/invocation/direct-write.ts';
import { changesJson, changesText } from '../../shared/rollout/changes-text.ts';
import { namesText } from '../../shared/rollout/outcome-text.ts';

interface UndoCall {
  readonly prefix: string;
  readonly id: string | undefined;
  readonly flags: { readonly message?: string; readonly yes?: boolean; readonly showSecrets?: boolean };
  readonly options: RolloutOptions;
}

/** Shows what a promotion replaced, asks on a terminal, and restores it. */
export async function undo(invocation: Invocation, { prefix, id, flags, options }: UndoCall): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const { db } = invocation;
  const plan = await planUndo(db, prefix, { ...options, id, showSecrets: flags.showSecrets === true });
  if (output !== 'json') terminal.out(planText(plan, flags));
  else if (terminal.errIsTty && flags.yes !== true) terminal.err(planText(plan, flags));
  const { changes, unreachable, hasLaterApply } = plan;
  const schemas = plan.changesSchemas ? ' and the schemas' : '';
  if (hasLaterApply) terminal.err('Warning: another apply came after this rollout, and its changes stay\n');
  if (unreachable.length > 0)
    terminal.err(`Warning: this region may lack later changes from an unreachable one: ${namesText(unreachable)}\n`);
  if (flags.yes !== true)
    await confirm(terminal, `Restore ${countOf(changes.length, 'key')}${schemas} under ${visible(prefix)}?`);
  // Passing the ID keeps this call from undoing another rollout that was promoted while the prompt was open.
  const result = await undoRollout(db, prefix, { ...options, id: plan.id, message: flags.message });
  const text = `undone: restored ${countOf(result.keys.length, 'key')}${schemas}. The next plan shows that as drift\n`;
  const json = { ...result, reason: 'undone', changes: changesJson(changes, flags), unreachable };
  terminal.out(output === 'json' ? formatJson(json) : text);
  await warnOfLateRegions(invocation, unreachable);
  return exitCode.valid;
}

function planText({ id, summary: { message }, changes }: UndoPlan, options: OutputOptions): string {
  const head = `Undo of the rollout ${visible(id)}${message === null ? '' : `: ${visible(message)}`}\n`;
  return head + changesText(changes, { from: 'stored', to: 'restored' }, options);
}
