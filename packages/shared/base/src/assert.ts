/**
 * A broken invariant, which always indicates a bug in Skerry and never an operational failure. It crashes the node, and
 * its message includes the values involved.
 */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/** The values involved in a broken invariant. They are appended to the error message. */
export type AssertDetails = Readonly<Record<string, string | number | boolean | null | undefined>>;

/**
 * Throws {@link InvariantError} unless `condition` holds. Use it for conditions that only a bug can make false.
 * Operational failures are typed errors from the error table in `@skerry/api`.
 */
export function assert(condition: boolean, message: string, details?: AssertDetails): asserts condition {
  if (condition) return;
  throw new InvariantError(details === undefined ? message : `${message} ${formatDetails(details)}`);
}

/** Returns `value`, which must not be null or undefined. */
export function assertPresent<T>(value: T | null | undefined, message: string, details?: AssertDetails): T {
  assert(value !== null && value !== undefined, message, details);
  return value;
}

/** The default branch of an exhaustive switch over a discriminated union. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable: ${JSON.stringify(value)}`);
}

function formatDetails(details: AssertDetails): string {
  return Object.entries(details)
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(' ');
}

/** The message of anything that was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
