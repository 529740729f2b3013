/** The outcome of testing one mutation. */
export type Result =
  | ({ readonly kind: 'caught' } & Failure)
  | { readonly kind: 'survived' }
  /** The mutation does not apply, or its detector could not be run, or fails without it too. */
  | { readonly kind: 'error'; readonly message: string };

export interface Failure {
  /** The violated invariants, or the title of the failed test. */
  readonly by: string;
  /** The first line of the failure message. */
  readonly message: string;
}

/** Failures of the test environment, and those of a mutation that uses a name which no longer exists. */
const unrelatedFailure =
  /\b(?:(?:Reference|Type|Syntax)Error|E(?:ADDRINUSE|MFILE|NOMEM|NOSPC))\b|(?:Test|Hook) timed out|Cannot find (?:module|package)|Failed to (?:load|resolve) (?:url|import)/;

/** Drops the failures that say nothing about a mutation, and throws if there are only such failures. */
export function realFailures<F extends Failure>(failures: readonly F[]): F[] {
  const real = failures.filter(({ message }) => !unrelatedFailure.test(message));
  const [first] = failures;
  if (first !== undefined && real.length === 0)
    throw new Error(`"${first.by}" failed for a reason that does not show the bug: ${first.message}`);
  return real;
}

export function firstLine(text: string): string {
  return (text.split('\n', 1)[0] ?? '').slice(0, 240);
}
