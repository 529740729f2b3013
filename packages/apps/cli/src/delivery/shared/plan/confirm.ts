import { CliError, exitCode } from '@skerry/processes';
import { isYes, type Terminal } from '../../../shared/base/terminal.ts';

/** Without a terminal, the command proceeds. Resolves to true if somebody has confirmed. */
export async function confirm(terminal: Terminal, question: string): Promise<boolean> {
  const reply = await terminal.ask(`${question} [y/N] `);
  if (reply !== null && !isYes(reply))
    throw new CliError('refused: not confirmed. Nothing was changed', exitCode.refused);
  return reply !== null;
}
