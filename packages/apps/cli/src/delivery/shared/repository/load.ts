import {
  planRepository,
  readRepository,
  type Repository,
  type RepositoryOptions,
  type RepositoryPlan,
  type RepositoryPlanOptions,
} from '@skerry/delivery';
import type { Terminal } from '../../../shared/base/terminal.ts';
import { warnOfFailover } from '../plan/planning.ts';
import { executableWarning } from '../../../shared/files/report.ts';
import { countOf, visible } from '../../../shared/output/format.ts';
import { Spinner } from '../../../shared/output/spinner.ts';
import { callOptions, type Invocation } from '../../../shared/invocation/command.ts';
import type { SourceFlags } from './flags.ts';

/** The files are read before the command connects, so that a mistake shows at once. The plan then applies the cluster's own limit. */
const fileBytesMax = 16 * 1_024 * 1_024;

/** Reads the manifest and the files of its selected targets, with progress on a terminal. */
export async function loadRepository(
  terminal: Terminal,
  { file = 'skerry.yaml', only, prune, exclude, bytes, generated }: SourceFlags,
  overrides: Pick<RepositoryOptions, 'rollout' | 'valueBytesMax' | 'forRemoval'> = {},
): Promise<Repository> {
  const spinner = new Spinner(terminal);
  const onProgress = (count: number): void => spinner.show(`Reading: ${countOf(count, 'file')}`);
  const options = { only, prune, exclude, bytes, generated, valueBytesMax: fileBytesMax, ...overrides, onProgress };
  const repository = await readRepository(file, options).finally(() => spinner.end());
  const executables = new Set(
    repository.targets.flatMap(({ executables: paths, sources }) => paths.map((path) => sources.get(path) ?? path)),
  );
  if (executables.size > 0) terminal.err(`Warning: ${visible(executableWarning([...executables]))}\n`);
  for (const pattern of repository.unusedPatterns)
    terminal.err(`Warning: the schema pattern ${visible(JSON.stringify(pattern))} matches no file of any target\n`);
  for (const warning of repository.patternWarnings ?? []) terminal.err(`Warning: ${visible(warning)}\n`);
  return repository;
}

/** Plans all selected targets, with progress on a terminal. */
export async function planTargets(
  invocation: Invocation,
  repository: Repository,
  { flags, ...predictions }: { readonly flags: SourceFlags } & Pick<RepositoryPlanOptions, 'predict' | 'skipsWith'>,
): Promise<RepositoryPlan> {
  const { terminal } = invocation;
  const spinner = new Spinner(terminal);
  const plan = await planRepository(invocation.db, repository, {
    ...callOptions(flags, terminal),
    ...predictions,
    onProgress: (count) => spinner.show(`Planning: ${count} of ${countOf(repository.targets.length, 'target')}`),
  }).finally(() => spinner.end());
  for (const region of new Set(plan.targets.map((one) => one.plan.region))) warnOfFailover(invocation, region);
  return plan;
}
