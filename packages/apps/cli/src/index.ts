export { buildProgram, main, runCli } from './program.ts';
export { exitCode, type ExitCode } from '@skerry/processes';
export type { CliContext } from './shared/invocation/command.ts';
export type { Terminal } from './shared/base/terminal.ts';
