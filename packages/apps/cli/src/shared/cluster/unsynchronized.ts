import type { Client } from '@skerry/client';
import type { RegionStatus } from '@skerry/protocol';
import type { Terminal } from '../base/terminal.ts';

/** Why the connected region refuses conditions and reads that find nothing, or null if it is synchronized. */
export function whyUnsynchronized(regions: readonly RegionStatus[]): string | null {
  const own = regions.find(({ synchronized }) => synchronized === false);
  if (own === undefined) return null;
  return `${own.region} started empty and has not caught up, so it cannot tell which keys exist. Use another region or wait; if no other region has data, run skerry region declare-first`;
}

/** Adds that reason to a command's timeout. Such a region announces no leaders, so other timeouts need no further request. */
export async function explainIfUnsynchronized(db: Client, terminal: Terminal): Promise<void> {
  if (db.hasLeader('')) return;
  const why = whyUnsynchronized(await db.regions({ timeoutMs: 1_000 }).catch(() => []));
  if (why !== null) terminal.err(`${why}\n`);
}
