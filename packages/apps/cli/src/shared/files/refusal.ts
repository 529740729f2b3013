import type { SkerryError } from '@skerry/client';
import { isTypedError } from '../base/typed-error.ts';

/** Errors that concern only one key, so the import can continue with the others. */
const perKeyErrorCodes: ReadonlySet<SkerryError['code']> = new Set<SkerryError['code']>([
  'BAD_REQUEST',
  'KEY_EMPTY',
  'KEY_TOO_LONG',
  'KEY_NOT_UTF8',
  'VALUE_TOO_LARGE',
  'LIMIT_EXCEEDED',
  'WRONG_TYPE',
]);

/** Returns why the cluster rejected this key, or null if the error concerns the entire import. */
export function refusalOf(error: unknown): { readonly reason: string; readonly kind: string } | null {
  if (isTypedError(error) && error.code === 'SCHEMA_VIOLATION' && error.definite) {
    // The detail names the key, so a summary by kind lists each violation.
    const reason = `${error.code}: ${error.detail}`;
    return { reason, kind: reason };
  }
  if (!isTypedError(error) || !perKeyErrorCodes.has(error.code)) return null;
  const { code, message } = error;
  const { bytesMax, setting } = error.details;
  if (bytesMax === undefined) return { reason: message, kind: message };
  // Drop the size, so that all oversized values are counted under one reason, which names the limit and its setting.
  const remedy = setting === undefined ? '' : `; to allow more, raise ${setting}`;
  return { reason: message, kind: `${code}: too large, the limit is ${bytesMax} bytes${remedy}` };
}

/** False if the write that failed with `error` is known to have had no effect. */
export function mayHaveApplied(error: unknown): boolean {
  return !isTypedError(error) || !error.definite;
}
