import { DeliveryError, excluding, findClashes, planDirectory as readAndPlan, type Plan } from '@skerry/delivery';
import { prefixProblem } from '@skerry/delivery-records';
import { InvalidArgumentError, type Command } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { excludeOption } from '../../../shared/files/exclude.ts';
import { executableWarning } from '../../../shared/files/report.ts';
import { countOf, visible } from '../../../shared/output/format.ts';
import { keyFromArgument } from '../../../shared/output/key-text.ts';
import { Spinner } from '../../../shared/output/spinner.ts';
import {
  callOptions,
  collect,
  withConnection,
  withDeadline,
  withWaitRegions,
  type DeadlineFlags,
  type Invocation,
} from '../../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../../shared/invocation/settings.ts';

export interface PlanFlags extends ConnectionFlags, DeadlineFlags {
  readonly prefix: string;
  readonly prune?: boolean;
  readonly exclude?: readonly string[];
  readonly bytes?: boolean;
  readonly generated?: readonly string[];
  readonly showSecrets?: boolean;
}

const stepNames = { read: 'Comparing', validate: 'Validating', history: 'Reading the history' } as const;
const detailsShownMax = 50;

/** Adds the flags that `plan` and `apply` share. */
export function withPlanFlags(command: Command): Command {
  withWaitRegions(withDeadline(withConnection(command)));
  command.options.find(({ long }) => long === '--output')?.choices(['json', 'markdown', 'table']);
  return command
    .option('--prefix <prefix>', 'with a directory: the prefix of its keys; it must end with a slash', parsePrefix)
    .option('--prune', 'delete the keys of earlier applies whose files are gone')
    .option('--no-prune', 'keep those keys, whatever the manifest says')
    .addOption(excludeOption())
    .option('--bytes', 'allow files that are not UTF-8 text')
    .option(
      '--generated <pattern>',
      'store the matching files although they look like unencrypted secrets; repeatable',
      collect,
    )
    .option('--show-secrets', 'print the values that a schema marks as secret');
}

export function parsePrefix(text: string): string {
  const prefix = keyFromArgument(text);
  const problem = prefixProblem(prefix);
  if (problem !== null) throw new InvalidArgumentError(`It ${problem}.`);
  return prefix;
}

/** Reads the directory and plans it, with progress on a terminal. */
export async function planDirectory(invocation: Invocation, directory: string, flags: PlanFlags): Promise<Plan> {
  const { db, terminal } = invocation;
  const spinner = new Spinner(terminal);
  const executables: string[] = [];
  let result: Plan;
  try {
    const read = {
      isExcluded: await excluding(flags.exclude ?? []),
      bytes: flags.bytes === true,
      generated: flags.generated,
      valueBytesMax: db.limits?.valueBytesMax,
      onProgress: (count: number) => spinner.show(`Reading: ${countOf(count, 'file')}`),
      onExecutable: (path: string) => executables.push(path),
    };
    result = await readAndPlan(db, directory, {
      ...callOptions(flags, terminal),
      prefix: flags.prefix,
      prune: flags.prune === true,
      read,
      onProgress: (step, count) => spinner.show(`${stepNames[step]}: ${countOf(count, 'key')}`),
    });
  } catch (error) {
    throw asCliError(error);
  } finally {
    spinner.end();
  }
  if (executables.length > 0) terminal.err(`Warning: ${visible(executableWarning(executables))}\n`);
  warnOfFailover(invocation, result.region);
  for (const { message } of findClashes(result).slice(0, detailsShownMax))
    terminal.err(`Warning: ${visible(message)}\n`);
  if (result.behind)
    terminal.err('Warning: the region is behind, so this plan may lack recent writes; see skerry status\n');
  return result;
}

export function warnOfFailover(invocation: Invocation, region: string | null): void {
  const { home } = invocation.db;
  if (region !== null && region !== home)
    invocation.terminal.err(
      `Warning: ${home} is unreachable, so this plan is for ${region} (use --no-failover to wait)\n`,
    );
}

/** Converts a `DeliveryError` to a `CliError` with the right exit code, and returns any other error unchanged. */
export function asCliError(error: unknown): unknown {
  if (!(error instanceof DeliveryError)) return error;
  const { code, message, details } = error;
  if (code === 'BAD_DIRECTORY' || code === 'BAD_RECORD') return new CliError(visible(message));
  const lines = details.slice(0, detailsShownMax).map(visible);
  if (details.length > lines.length) lines.push(`and ${details.length - lines.length} more`);
  return new CliError([`refused: ${visible(message)}. Nothing was changed`, ...lines].join('\n  '), exitCode.refused);
}

export function throwAsCliError(error: unknown): never {
  throw asCliError(error);
}
