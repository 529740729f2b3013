import type { Command } from 'commander';
import { buildProgram } from '../program.ts';
import { testTerminal } from './test-terminal.ts';

export interface ListedCommand {
  /** The names that lead to the command, such as `access role del`. */
  readonly path: string;
  readonly command: Command;
}

/** Loads the whole program, and returns its commands at every depth. */
export async function listCommands(): Promise<ListedCommand[]> {
  const below = (parent: Command, names: readonly string[]): ListedCommand[] =>
    parent.commands.flatMap((command) => {
      const path = [...names, command.name()];
      return [{ path: path.join(' '), command }, ...below(command, path)];
    });
  const connect = (): Promise<never> => Promise.reject(new Error('listing the commands needs no cluster'));
  return below(await buildProgram({ terminal: testTerminal(), connect, exit: 0 }), []);
}
