import { checkHistory, HistoryError, type HistoryVerdict } from '@skerry/checkers';
import { Command } from 'commander';
import { exitCode, type ExitCode } from '@skerry/processes';
import { readTextFile } from '../../shared/base/text-file.ts';
import { formatJson, visible } from '../../shared/output/format.ts';
import type { OutputFormat } from '../../shared/output/format.ts';
import { onRun, parseDuration, withOutput, type CliContext } from '../../shared/invocation/command.ts';
import { resolveOutput } from '../../shared/invocation/settings.ts';
import { convergenceCommand } from './check-convergence.ts';

interface CheckFlags {
  readonly time: number;
  readonly explain?: boolean;
  readonly output?: OutputFormat;
}

export function checkCommand(context: CliContext): Command {
  const check = new Command('check');
  const history = withOutput(new Command('history'))
    .description('check whether recorded histories are linearizable')
    .argument('<file...>', 'Jepsen logs, porcupine key-value logs, or Skerry histories')
    .option(
      '--time <ms>',
      'time limit per history in milliseconds, after which the verdict is unknown',
      parseDuration,
      60_000,
    )
    .option('--explain', 'draw a minimal counterexample for each violation')
    .addHelpText(
      'after',
      `
The command prints one line per file: FILE linearizable|violated|unknown. An unreadable or empty file is reported as
unknown, with the reason on standard error.

Exit codes: 0 if all histories are linearizable; 2 if any is violated; otherwise 1 if any is unreadable; otherwise 3 if
any could not be decided within the limits.

Example:
  skerry check history run.jsonl`,
    );
  check.addCommand(
    onRun<CheckFlags>(context, history, (flags, files) => {
      const output = resolveOutput(flags, context.terminal.env);
      const verdicts = files.map((file) => {
        const verdict = checkFile(file, flags);
        if (verdict.verdict === 'unreadable') {
          context.terminal.err(`skerry: ${visible(verdict.problem)}\n`);
          const asJson = { file, verdict: 'unknown', problem: verdict.problem };
          context.terminal.out(output === 'json' ? formatJson(asJson) : `${file} unknown\n`);
          return verdict.verdict;
        }
        context.terminal.out(
          output === 'json' ? formatJson(jsonVerdict(file, verdict)) : `${file} ${verdict.verdict}\n`,
        );
        if (flags.explain === true && output === 'table' && verdict.verdict === 'violated') {
          context.terminal.out(`${verdict.counterexample.explanation}\n${verdict.counterexample.text}\n`);
        }
        return verdict.verdict;
      });
      return exitCodeOf(verdicts);
    }),
  );
  check.addCommand(convergenceCommand(context));
  return check;
}

interface Unreadable {
  readonly verdict: 'unreadable';
  readonly problem: string;
}

/**
 * Checks one history file. An unreadable file yields a verdict instead of an exception, so that the other files are
 * still checked.
 */
function checkFile(file: string, flags: CheckFlags): HistoryVerdict | Unreadable {
  let text: string;
  try {
    text = readTextFile(file);
  } catch (error) {
    return { verdict: 'unreadable', problem: `cannot read ${file}: ${(error as Error).message}` };
  }
  try {
    const start = performance.now();
    return checkHistory(text, { time: { elapsedMs: () => performance.now() - start, elapsedMsMax: flags.time } });
  } catch (error) {
    if (error instanceof HistoryError) return { verdict: 'unreadable', problem: `${file}: ${error.message}` };
    throw error;
  }
}

function exitCodeOf(verdicts: readonly (HistoryVerdict | Unreadable)['verdict'][]): ExitCode {
  if (verdicts.includes('violated')) return exitCode.refused;
  if (verdicts.includes('unreadable')) return exitCode.failure;
  return verdicts.includes('unknown') ? exitCode.timeout : exitCode.valid;
}

function jsonVerdict(file: string, verdict: HistoryVerdict): object {
  if (verdict.verdict !== 'violated') return { file, ...verdict };
  const { counterexample, ...rest } = verdict;
  return { file, ...rest, explanation: counterexample.explanation, timeline: counterexample.text };
}
