import type { Client } from '@skerry/client';

/**
 * A watch omits forbidden keys, and sends its state again when the rules change. Each state is therefore followed by a watch of each
 * prefix as a single key, which fails unless one rule covers all of it. Missing rights then never look like missing keys.
 */
export async function requireRights(
  client: Pick<Client, 'watch'>,
  prefixes: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  for (const prefix of prefixes) {
    const probe = client.watch(prefix, { fromNow: true, as: 'bytes', signal });
    await probe.next();
    await probe.return();
  }
}
