export { buildProgram, main, runCli } from './program.ts';
export { exitCode, type ExitCode } from '@skerry/processes';
export type { CliContext } from './session/command.ts';
export type { Terminal } from './base/terminal.ts';
