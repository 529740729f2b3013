import { constants } from 'node:os';
import type { RestartOptions } from '@skerry/agent';
import { InvalidArgumentError, type Command } from 'commander';
import { pathProblem } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { parseCount, parseDelay } from '../../../shared/invocation/command.ts';

/* The agent's flags for applications that restart. */

export interface RestartFlags {
  readonly startTimeout?: number;
  readonly minHealthy?: number;
  readonly maxUnavailable?: number;
  readonly envFrom?: readonly string[];
  readonly stopSignal?: NodeJS.Signals;
  readonly stopTimeout?: number;
  readonly timeout?: number;
  readonly health?: string;
  readonly once?: true;
}

export const waitMsDefault = 10_000;
const stopTimeoutMsDefault = 30_000;

export function withRestartFlags(command: Command): Command {
  return command
    .usage('[options] [-- command...]')
    .argument('[command...]', 'application to run and restart, with its arguments, after --')
    .option(
      '--env-from <file>',
      "add this dotenv file of the version to the command's environment; repeatable",
      parseFiles,
    )
    .option('--stop-signal <signal>', 'signal that stops the command, and also the agent (default: TERM)', parseSignal)
    .option('--stop-timeout <ms>', 'kill the command and its descendants after this time (default: 30s)', parseTimeout)
    .option(
      '--max-unavailable <count>',
      'how many instances may restart at a time (default: 1 with a command, otherwise no limit)',
      parseBudget,
    )
    .option(
      '--start-timeout <ms>',
      'after a switch, ignore missed health checks for this time, or until one passes (default: 60s with a command, otherwise 0)',
      parseDelayOrZero,
    )
    .option(
      '--min-healthy <ms>',
      'how long a version must be healthy before the next instance restarts (default: 10s)',
      parseDelayOrZero,
    );
}

/** Returns the command and its arguments. A stray word, such as the rest of an unquoted `--reload`, must never run. */
export function commandWordsOf({ args, parent }: Command): readonly string[] {
  const { rawArgs } = parent as Command & { readonly rawArgs: readonly string[] };
  if (args.length === 0 ? rawArgs.at(-1) === '--' : args[0] === '')
    throw new CliError('the command after -- is empty; name the program to run, or remove the --');
  if (args.length === 0 || rawArgs.at(-args.length - 1) === '--') return args;
  throw new CliError(
    `unexpected argument ${JSON.stringify(args[0])}; quote the value of a flag that has spaces, and put -- before a command`,
  );
}

/** Throws if a flag would have no effect, or could not give its protection. */
export function restartOptionsOf(flags: RestartFlags, words: readonly string[]): RestartOptions {
  const problem = words.length > 0 ? commandProblem(flags) : problemWithoutCommand(flags);
  if (problem !== null) throw new CliError(problem);
  const { startTimeout, minHealthy, maxUnavailable, envFrom = [], stopSignal = 'SIGTERM' } = flags;
  const { stopTimeout = stopTimeoutMsDefault, timeout = waitMsDefault } = flags;
  return {
    restartLimits: { startTimeoutMs: startTimeout, minHealthyMs: minHealthy, maxUnavailable },
    command: words.length === 0 ? null : { words, envFrom, stopSignal, stopTimeoutMs: stopTimeout, waitMs: timeout },
  };
}

function commandProblem({ once }: RestartFlags): string | null {
  return once === true ? '--once cannot run a command; remove --once, or start the application after the agent' : null;
}

function problemWithoutCommand(flags: RestartFlags): string | null {
  const { envFrom, stopSignal, stopTimeout, startTimeout, minHealthy, maxUnavailable, health, once } = flags;
  const ofCommand = firstGiven({ '--env-from': envFrom, '--stop-signal': stopSignal, '--stop-timeout': stopTimeout });
  if (ofCommand !== null) return `${ofCommand} needs a command; add it after --, as in: -- gunicorn orders:app`;
  if (flags.timeout !== undefined && once !== true)
    return '--timeout needs --once or a command after --; to limit --check and --reload, use --command-timeout';
  const ofHealth = firstGiven({
    '--max-unavailable': maxUnavailable,
    '--start-timeout': startTimeout,
    '--min-healthy': minHealthy,
  });
  if (ofHealth === null) return null;
  if (once === true) return `${ofHealth} has no effect with --once; remove one of the two`;
  if (health === undefined)
    return `${ofHealth} needs --health or a command after --, because the agent cannot see otherwise that the application has started`;
  if (minHealthy !== undefined && maxUnavailable === undefined)
    return '--min-healthy needs --max-unavailable or a command after --; add --max-unavailable 1';
  return null;
}

function firstGiven(values: Readonly<Record<string, unknown>>): string | null {
  return Object.keys(values).find((flag) => values[flag] !== undefined) ?? null;
}

function parseFiles(text: string, before: readonly string[] = []): string[] {
  if (pathProblem(text) === null) return [...before, text];
  throw new InvalidArgumentError('It must be the path of a file relative to --dir, such as app.env.');
}

function parseSignal(text: string): NodeJS.Signals {
  const name = `SIG${text.toUpperCase().replace(/^SIG/, '')}`;
  if (Object.hasOwn(constants.signals, name)) return name as NodeJS.Signals;
  throw new InvalidArgumentError('It must be the name of a signal, such as TERM, INT or QUIT.');
}

function parseBudget(text: string): number {
  if (text.endsWith('%')) throw new InvalidArgumentError('It must be a number of instances, not a percentage.');
  return parseCount(text);
}

function parseDelayOrZero(text: string): number {
  return /^0(?:ms|s|m|h)?$/.test(text) ? 0 : parseTimeout(text);
}

/** Docker, systemd and Kubernetes take such times in seconds. Read as milliseconds, `30` would kill or fail every restart. */
function parseTimeout(text: string): number {
  const ms = parseDelay(text);
  if (ms >= 1_000 || !/^[\d.]+$/.test(text)) return ms;
  throw new InvalidArgumentError(`It needs a unit: write ${text}s, or ${text}ms.`);
}
