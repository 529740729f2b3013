export { buildProgram, main, runCli } from './program.ts';
export { exitCode, type ExitCode } from './base/exit-code.ts';
export type { CliContext } from './session/command.ts';
export type { Terminal } from './base/terminal.ts';
