import type { SkerryError } from '@skerry/client';

/** Tests for a `SkerryError` by name, because the class is only loaded with the client library. */
export function isTypedError(error: unknown): error is SkerryError {
  return error instanceof Error && error.name === 'SkerryError';
}
