import { dirname } from 'node:path';
import {
  applyRepository,
  DeliveryError,
  prepareRepository,
  type PreparedTargets,
  type Repository,
  type RepositoryApplyOptions,
  type RepositoryPlan,
  type TargetResult,
} from '@skerry/delivery';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { confirm } from '../../shared/plan/confirm.ts';
import { asCliError } from '../../shared/plan/planning.ts';
import { tokenName } from '../../shared/plan/token-name.ts';
import { countOf, formatJson } from '../../../shared/output/format.ts';
import { choicesOf, type StageFlags } from '../../shared/rollout/flags.ts';
import { shellGate } from '../../shared/rollout/gate.ts';
import { reasonOf } from '../../shared/rollout/run.ts';
import { callOptions, runInvocation, type CliContext, type Invocation } from '../../../shared/invocation/command.ts';
import { warnOfLateRegions } from '../../../shared/invocation/direct-write.ts';
import { resolveOutput } from '../../../shared/invocation/settings.ts';
import type { SourceFlags } from '../../shared/repository/flags.ts';
import { loadRepository, planTargets } from '../../shared/repository/load.ts';
import { ApplyProgress } from './apply-progress.ts';
import { applySummaryText } from './apply-summary.ts';
import { repositoryPlanJson } from '../../shared/repository/output/plan-json.ts';
import { repositoryPlanText } from '../../shared/repository/output/plan-text.ts';
import { refusalJson } from '../../shared/repository/plan.ts';
import type { WriteFlags } from './write-directory.ts';

export interface RepositoryApplyFlags extends SourceFlags, WriteFlags, StageFlags {
  readonly parallel?: number;
  readonly allowOlder?: boolean;
  readonly force?: boolean;
}

interface Planned {
  readonly repository: Repository;
  readonly plan: RepositoryPlan;
  readonly flags: RepositoryApplyFlags;
  readonly author: string | null;
}

export async function applyManifest(context: CliContext, flags: RepositoryApplyFlags): Promise<number> {
  const { terminal } = context;
  if (flags.drift === 'overwrite' && flags.only === undefined)
    throw new CliError(
      '--drift overwrite needs --only, so that it discards only the hotfixes that you mean, as in --only prod/shop/',
      exitCode.refused,
    );
  const refuse = (error: unknown): never => {
    if (error instanceof DeliveryError && resolveOutput(flags, terminal.env) === 'json')
      terminal.out(formatJson(refusalJson(error)));
    throw asCliError(error);
  };
  const repository = await loadRepository(terminal, flags, { rollout: choicesOf(flags) }).catch(refuse);
  const { drift, allowOlder, allowMassDelete, retry, bypass } = flags;
  return runInvocation(context, flags, async (invocation) => {
    const [plan, author] = await Promise.all([
      planTargets(invocation, repository, {
        flags,
        predict: false,
        skipsWith: { drift, allowOlder, allowMassDelete, retry, bypass, noStages: flags.stages === false },
      }).catch(refuse),
      tokenName(invocation, context),
    ]);
    return applyPlanned(invocation, { repository, plan, flags, author });
  });
}

async function applyPlanned(invocation: Invocation, planned: Planned): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const { plan, flags } = planned;
  const shown = { ...flags, noStages: flags.stages === false };
  if (output !== 'json') terminal.out(repositoryPlanText(plan, output, shown));
  else if (terminal.errIsTty && flags.yes !== true) terminal.err(repositoryPlanText(plan, 'table', shown));
  const progress = new ApplyProgress(invocation);
  const options = { ...optionsOf(invocation, planned), onEvent: progress.take.bind(progress) };
  let results: TargetResult[] | null = null;
  let refusal: object = { reason: null };
  try {
    const question = questionOf(prepareRepository(invocation.db, plan, options), flags);
    const isReviewed = question !== null && flags.yes !== true && (await confirm(terminal, question));
    terminal.trapAllSignals();
    results = await applyRepository(invocation.db, plan, { ...options, isReviewed });
  } catch (error) {
    refusal = error instanceof DeliveryError ? refusalJson(error) : { reason: reasonOf(error, invocation) };
    throw asCliError(error);
  } finally {
    progress.end();
    if (output === 'json')
      terminal.out(formatJson({ ...repositoryPlanJson(withSkips(plan, results), flags), results, ...refusal }));
  }
  if (results.some(({ state, written }) => state === 'applied' && written > 0) && flags.waitRegions !== 'all')
    await warnOfLateRegions(invocation, plan.unreachable ?? []);
  if (output !== 'json') terminal.out(applySummaryText(results, output));
  return exitCodeOf(results);
}

/** Replaces the predicted skips with the real ones. */
function withSkips(plan: RepositoryPlan, results: readonly TargetResult[] | null): RepositoryPlan {
  if (results === null) return plan;
  const targets = plan.targets.map(({ skip: _predicted, ...planned }, at) => {
    const { state, reason = null, message } = results[at] ?? {};
    return state === 'skipped' && reason !== null ? { ...planned, skip: { reason, message: message ?? '' } } : planned;
  });
  return { ...plan, targets };
}

function optionsOf({ terminal }: Invocation, { repository, flags, author }: Planned): RepositoryApplyOptions {
  const { drift, atomic, allowMassDelete, skipSchema, message, abortOpen, parallel, allowOlder } = flags;
  // A gate from the manifest runs in the manifest's directory, because all paths in a manifest are relative to it.
  const directory = flags.gate === undefined ? dirname(repository.file) : undefined;
  return {
    ...callOptions(flags, terminal),
    drift,
    atomic,
    allowMassDelete,
    skipSchema,
    message,
    author,
    abortOpen,
    parallel,
    allowOlder,
    retry: flags.retry,
    bypass: flags.bypass,
    noStages: flags.stages === false,
    gateOf: (command, { prefix }) => shellGate(command, { prefix, terminal, directory }),
  };
}

/** Returns null if the run only records its commit. */
function questionOf(prepared: PreparedTargets, { abortOpen }: RepositoryApplyFlags): string | null {
  const changed = [...prepared.values()].filter((parts) =>
    parts.some(({ changes, schemas }) => changes.length > 0 || schemas !== undefined),
  );
  if (changed.length === 0 && abortOpen !== true) return null;
  const keys = changed.flat().reduce((sum, { changes }) => sum + changes.length, 0);
  const schemas = changed.some(([first]) => first?.schemas !== undefined) ? ' and the schemas shown' : '';
  const aborts =
    abortOpen === true ? `, and abort the open rollouts of all ${countOf(prepared.size, 'selected target')}` : '';
  return `Change ${countOf(keys, 'key')}${schemas} in ${countOf(changed.length, 'target')}${aborts}?`;
}

/** The exit codes of the failure reasons that have a specific one. For other reasons, `isError` decides. */
const errorReasons: Readonly<Record<string, ExitCode>> = {
  incomplete: exitCode.incomplete,
  timeout: exitCode.timeout,
  'schema-violation': exitCode.refused,
  protected: exitCode.refused,
};

export function exitCodeOf(results: readonly TargetResult[]): ExitCode {
  const codeOf = ({ state, reason, isError }: TargetResult): ExitCode => {
    if (reason === 'interrupted') return exitCode.failure;
    if (state === 'failed')
      return errorReasons[reason ?? ''] ?? (isError === true ? exitCode.failure : exitCode.refused);
    return state === 'skipped' ? exitCode.refused : exitCode.valid;
  };
  const codes = new Set(results.map(codeOf));
  const byUrgency = [exitCode.incomplete, exitCode.failure, exitCode.timeout, exitCode.refused];
  return byUrgency.find((code) => codes.has(code)) ?? exitCode.valid;
}
