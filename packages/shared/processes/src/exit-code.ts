/** The exit codes of every `skerry` command. See docs/reference/exit-reasons.md. */
export const exitCode = {
  valid: 0,
  /** Wrong usage, no connection, a typed error from the cluster. */
  failure: 1,
  /** Not found, a mismatch, a refusal. */
  refused: 2,
  timeout: 3,
  /** An import, export or restore skipped something, or an apply stopped halfway. */
  incomplete: 4,
} as const;

export type ExitCode = (typeof exitCode)[keyof typeof exitCode];

/** A failure that the user can act on. It is printed without a stack trace, and the command exits with `code`. */
export class CliError extends Error {
  override readonly name = 'CliError';
  readonly code: ExitCode;

  constructor(message: string, code: ExitCode = exitCode.failure) {
    super(message);
    this.code = code;
  }
}
