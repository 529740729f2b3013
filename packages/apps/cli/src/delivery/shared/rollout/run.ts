import {
  DeliveryError,
  errorReason,
  RolloutRefusal,
  runRollout,
  type RolloutOptions,
  type RolloutOutcome,
  type RolloutProgress,
  type TargetReason,
} from '@skerry/delivery';
import { isAdmitRefusal, isRuleRefusal } from '@skerry/delivery-records';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { isTypedError } from '../../../shared/base/typed-error.ts';
import { Spinner } from '../../../shared/output/spinner.ts';
import type { Invocation } from '../../../shared/invocation/command.ts';
import { shellGate } from './gate.ts';
import { outcomeText, shellWord, tallyText } from './outcome-text.ts';
import { progressLines } from './progress-text.ts';

export interface RunInput {
  readonly prefix: string;
  readonly gate: string | undefined;
  readonly options: RolloutOptions & { readonly id?: string };
}

export type CommandReason = TargetReason | 'not-confirmed' | 'error';

/** The controller stopped without ending the rollout. */
class Interruption extends CliError {
  readonly reason: CommandReason;

  constructor(message: string, code: ExitCode, reason: CommandReason) {
    super(message, code);
    this.reason = reason;
  }
}

/** The `reason` in JSON output of a command that failed. */
export function reasonOf(error: unknown, { terminal }: Invocation): CommandReason {
  if (error instanceof RolloutRefusal || error instanceof Interruption) return error.reason;
  if (terminal.interrupted.aborted) return 'interrupted';
  if (error instanceof DeliveryError || isTypedError(error)) return errorReason(error.code);
  return error instanceof CliError && error.code === exitCode.refused ? 'not-confirmed' : 'error';
}

/** With JSON output, progress goes to standard error. */
export function printProgress({ terminal, output }: Invocation, line: string): void {
  if (output === 'json') terminal.err(`${line}\n`);
  else terminal.out(`${line}\n`);
}

/** Runs the controller in this process, and prints its progress. */
export async function control(invocation: Invocation, { prefix, gate, options }: RunInput): Promise<RolloutOutcome> {
  const { terminal } = invocation;
  const spinner = new Spinner(terminal);
  const onProgress = (progress: RolloutProgress): void => {
    for (const line of progressLines(progress)) {
      spinner.end();
      printProgress(invocation, line);
    }
    if (['stage', 'tally', 'queue'].includes(progress.event)) spinner.show(`  ${tallyText(progress)}`);
  };
  terminal.trapAllSignals();
  try {
    const gating = gate === undefined ? {} : { gate: shellGate(gate, { prefix, terminal }) };
    return await runRollout(invocation.db, prefix, { ...options, ...gating, onProgress });
  } catch (error) {
    if (!isTypedError(error)) throw error;
    const word = shellWord(prefix);
    const isRefusedWithoutBypass = isRuleRefusal(error.code) || error.details.action === 'bypass';
    const bypass = options.bypass !== undefined || isRefusedWithoutBypass ? ' --bypass REASON' : '';
    const lines = [
      `${terminal.interrupted.aborted ? 'interrupted' : error.message}. Unless it has ended, the rollout stays in its stage.`,
      `Continue it with: skerry rollout resume ${word}${gate === undefined ? '' : ' --gate COMMAND'}${bypass}`,
      `Or end it with:   skerry rollout abort ${word}`,
    ];
    throw new Interruption(lines.join('\n'), failureCode(error.code), reasonOf(error, invocation));
  } finally {
    spinner.end();
  }
}

function failureCode(code: string): ExitCode {
  if (isAdmitRefusal(code)) return exitCode.refused;
  return code === 'TIMEOUT' ? exitCode.timeout : exitCode.failure;
}

/** Prints the outcome unless the output is JSON, and returns the exit code of a command that wanted the rollout to succeed. */
export function reportOutcome({ terminal, output }: Invocation, outcome: RolloutOutcome): ExitCode {
  if (output !== 'json') terminal.out(outcomeText(outcome));
  return outcome.state === 'aborted' || outcome.state === 'undone' ? exitCode.refused : exitCode.valid;
}
