import type { WriteOptions } from '../../shared/cluster/call-options.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';

/** Adds an absolute deadline, if there is one, to the options of a write or to a step of a transaction. */
export function withExpiresAt<Options extends object>(
  options: Options,
  expiresAtMs: number | undefined,
): Options & { readonly expiresAtMs?: number } {
  return expiresAtMs === undefined ? options : { ...options, expiresAtMs };
}

/**
 * Ends a value that took several writes. If its deadline passed between them, each later write started from nothing. The
 * hidden remainder is deleted, because an extension or a corrected clock would show it as if it were the whole value.
 */
export async function removeIfExpired(
  { db, checkOrigin }: ClientInvocation,
  key: string,
  call: WriteOptions,
): Promise<'written' | 'expired' | 'timeout'> {
  const { entries, timeout } = checkOrigin(await db.list(key, { ...call, limit: 1, keysOnly: true }));
  if (timeout) return 'timeout';
  if (entries[0]?.key === key) return 'written';
  return checkOrigin(await db.delete(key, call)).valid ? 'expired' : 'timeout';
}
