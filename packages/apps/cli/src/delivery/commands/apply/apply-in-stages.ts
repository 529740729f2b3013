import {
  changeSetOf,
  type Gaps,
  type Headcount,
  requireRulesAllowRollout,
  startRollout,
  type Decisions,
  type Plan,
  type RolloutOutcome,
  type StartOptions,
} from '@skerry/delivery';
import type { ExitCode } from '@skerry/processes';
import { isTypedError } from '../../../shared/base/typed-error.ts';
import { confirm } from '../../shared/plan/confirm.ts';
import { asCliError, type PlanFlags } from '../../shared/plan/planning.ts';
import { countOf, formatJson, visible } from '../../../shared/output/format.ts';
import { waitOptions, type Invocation } from '../../../shared/invocation/command.ts';
import type { StageFlags } from '../../shared/rollout/flags.ts';
import { gapLines, shellWord } from '../../shared/rollout/outcome-text.ts';
import { awaitingText } from '../../shared/rollout/progress-text.ts';
import { control, printProgress, reasonOf, reportOutcome } from '../../shared/rollout/run.ts';

interface StagedApply {
  readonly flags: PlanFlags & StageFlags & { readonly yes?: boolean };
  readonly options: StartOptions;
  /** The fields of the JSON output that describe the plan. */
  readonly json: () => object;
}

/** A plan that changes no key needs no rollout, so a pipeline can repeat its command. */
export function changesKeys({ entries }: Plan, drift: Decisions['drift']): boolean {
  return entries.some(({ action }) => action !== 'orphan' && (action !== 'drift' || drift !== 'keep'));
}

export async function applyInStages(invocation: Invocation, plan: Plan, staged: StagedApply): Promise<ExitCode> {
  const { flags, options } = staged;
  let rollout: RolloutOutcome | null = null;
  let reason: string | null = null;
  let gaps: Gaps = { keys: [], instances: [] };
  const onGaps = (found: Gaps): void => {
    gaps = found;
    // With `--untested refuse`, the error message already lists the untested keys and instances.
    if (flags.untested === 'warn') for (const line of gapLines(found)) printProgress(invocation, line);
  };
  const onWaiting = (headcount: Headcount): void => printProgress(invocation, awaitingText(headcount));
  try {
    const id = await start(invocation, plan, { flags, options: { ...options, onGaps, onWaiting } });
    const { author, skipSchema, bypass, head } = options;
    const run = { ...waitOptions(flags, invocation.terminal), author: author ?? null, skipSchema, bypass, head, id };
    rollout = await control(invocation, { prefix: plan.prefix, gate: flags.gate, options: run });
    ({ reason, gaps } = rollout);
  } catch (error) {
    reason = reasonOf(error, invocation);
    throw asCliError(error);
  } finally {
    if (invocation.output === 'json') invocation.terminal.out(formatJson({ ...staged.json(), rollout, reason, gaps }));
  }
  return reportOutcome(invocation, rollout);
}

async function start(
  invocation: Invocation,
  plan: Plan,
  { flags, options }: Omit<StagedApply, 'json'>,
): Promise<string> {
  const { terminal } = invocation;
  try {
    // These refuse an invalid or frozen plan before the user is asked.
    requireRulesAllowRollout(invocation.db, plan, options);
    const keys = changeSetOf(plan, options, { author: null, message: null, timeMs: 0 })?.changes.length ?? 0;
    if (flags.yes !== true) await confirm(terminal, `Roll out ${countOf(keys, 'key')} under ${visible(plan.prefix)}?`);
    return await startRollout(invocation.db, plan, options);
  } catch (error) {
    if (isTypedError(error) && !error.definite)
      terminal.err(`The rollout may have started. Check with: skerry rollout status ${shellWord(plan.prefix)}\n`);
    throw error;
  }
}
