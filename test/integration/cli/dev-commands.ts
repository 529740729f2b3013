import type { CommandResult } from '../../support/harness/cli.ts';
import type { DevProcess } from '../../support/harness/dev.ts';
import { skerry } from '../../support/harness/in-process.ts';

/** Runs a command against a dev cluster in this process, which saves the start of a process for each command. */
export function runOn(dev: DevProcess, ...words: readonly string[]): Promise<CommandResult> {
  return skerry('', words, { env: { SKERRY_ENDPOINTS: undefined, SKERRY_DATA: dev.folder, ...dev.commandEnv } });
}
