import type { OutputPolicy } from './hooks.ts';
import type { Log } from './log.ts';

/** Decides where the output of the agent's commands goes. A command that reads a secret may print it. */
export class CommandOutput implements OutputPolicy {
  /** True if decrypted files are part of a version that a command can read, or that the application may still run. */
  hasSecrets = false;
  readonly onOutput: OutputPolicy['onOutput'];

  /** `log` is null without `--log-command-output`. */
  constructor(log: Log | null) {
    // Only changed output is logged, because health checks and retries would repeat the same text.
    const latest = new Map<string, string>();
    this.onOutput =
      log &&
      ((command, output) => {
        if (output !== '' && output !== latest.get(command))
          log('output', `${command} printed: ${output}`, { command, output });
        latest.set(command, output);
      });
  }

  get isQuoted(): boolean {
    return !this.hasSecrets;
  }
}
