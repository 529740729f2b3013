import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { Program, type ProgramOptions } from './program.ts';

/** The root of this checkout. This module also runs from a `dist` directory, so its own path does not lead there. */
export const checkoutRoot: string = join(dirname(createRequire(import.meta.url).resolve('@skerry/cli')), '../../../..');

/** The bundled `skerry` command, as users install it. */
export const skerryBin: string = join(checkoutRoot, 'dist', 'skerry', 'skerry.cjs');

/** The command with one file per module, which profiles can name and faults can patch. It takes several times as long to start. */
const unbundledBin = join(checkoutRoot, 'packages', 'apps', 'cli', 'bin', 'skerry.mjs');

/** Which `skerry` command runs, and how. */
export interface Launch {
  /** The command of another build, such as an earlier release. The default is this build, unbundled if there are `nodeArgs`. */
  readonly bin?: string | undefined;
  /** A script that starts Node.js and the command, in place of `bin` and `nodeArgs`. */
  readonly script?: string;
  /** A command that runs its arguments, such as `unshare`. */
  readonly wrapper?: readonly string[];
  /** The Node.js program. The default is that of this process. */
  readonly runtime?: string;
  /** The flags of Node.js itself. */
  readonly nodeArgs?: readonly string[];
}

export type CliOptions = Launch & ProgramOptions;

export interface CommandResult {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

export function skerryCommand(
  args: readonly string[],
  { bin, script, wrapper = [], runtime = process.execPath, nodeArgs = [] }: Launch = {},
): string[] {
  if (script !== undefined) return [...wrapper, script, ...args];
  return [...wrapper, runtime, ...nodeArgs, bin ?? (nodeArgs.length > 0 ? unbundledBin : skerryBin), ...args];
}

/** Starts `skerry` with these arguments. */
export function startCli(args: readonly string[], options: CliOptions = {}): Program {
  return new Program(skerryCommand(args, options), options);
}

/** Starts `skerry agent` with these flags. */
export function startAgent(flags: readonly string[], options: CliOptions = {}): Program {
  return startCli(['agent', ...flags], options);
}

/** Writes an executable `skerry` into a directory, for scripts that find the command on their `PATH`. */
export function writeSkerryScript(directory: string): void {
  const script = `#!/bin/sh\nexec '${process.execPath}' '${skerryBin}' "$@"\n`;
  writeFileSync(join(directory, 'skerry'), script, { mode: 0o755 });
}
