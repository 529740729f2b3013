import type { buildProgram, CliContext, Terminal } from '@skerry/cli';
import type { SourceFile } from './source.ts';

type Command = Awaited<ReturnType<typeof buildProgram>>;

const terminal: Terminal = {
  out: () => {},
  outDrained: () => Promise.resolve(),
  outClosed: false,
  err: () => {},
  errIsTty: false,
  readInput: () => Promise.resolve(new Uint8Array()),
  env: {},
  interrupted: new AbortController().signal,
  trapAllSignals: () => {},
  divertSignals: () => {},
  useOutputAsLog: () => {},
  ask: () => Promise.resolve(null),
  input: async function* () {},
};

/** A context for parsing commands. It prints nothing and cannot connect. */
export const inertContext: CliContext = {
  terminal,
  connect: () => Promise.reject(new Error('nothing is run here')),
  exit: 0,
};

/** A line of a document that is meant to be typed. */
export interface DocumentedCommand {
  readonly path: string;
  readonly line: number;
  readonly words: readonly string[];
}

/** Lines of `sh` blocks that call one of `programs`, as words, up to a pipe, a redirection or `&`, and without comments. */
export function commandsOf(file: SourceFile, programs: readonly string[]): DocumentedCommand[] {
  const commands: DocumentedCommand[] = [];
  let inBlock = false;
  const lines = file.text.split('\n');
  for (const [i, first] of lines.entries()) {
    // A trailing backslash continues the command on the next line, which is not a separate command.
    let line = first;
    for (let next = i + 1; line.endsWith('\\'); next++) line = line.slice(0, -1) + (lines[next] ?? '');
    // The blocks of numbered steps are indented.
    if (line.trim().startsWith('```')) inBlock = !inBlock && line.trim() === '```sh';
    else if (inBlock) {
      const words = wordsOf(line.replace(/\s#.*$/, '').split(/\||\s(?:\d?>|&)/)[0] ?? '');
      if (programs.includes(words[0] ?? '')) commands.push({ path: file.path, line: i + 1, words: words.slice(1) });
    }
  }
  return commands;
}

/** Splits a command line at whitespace outside of quotes. */
export function wordsOf(line: string): string[] {
  return line.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
}

/** Why `program` would not take these words; null if it would. Runs nothing. */
export async function parseProblem(program: Command, words: readonly string[]): Promise<string | null> {
  const disarm = (command: Pick<Command, 'commands' | 'action'>): void => {
    if (command.commands.length === 0) command.action(() => {});
    for (const child of command.commands) disarm(child);
  };
  disarm(program);
  try {
    await program.parseAsync(words, { from: 'user' });
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
