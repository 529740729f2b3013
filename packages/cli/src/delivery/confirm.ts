import { CliError, exitCode } from '../exit-code.ts';
import { isYes, type Terminal } from '../terminal.ts';

/** Without a terminal, the command proceeds. */
export async function confirm(terminal: Terminal, question: string): Promise<void> {
  const reply = await terminal.ask(`${question} [y/N] `);
  if (reply !== null && !isYes(reply))
    throw new CliError('refused: not confirmed. Nothing was changed', exitCode.refused);
}
