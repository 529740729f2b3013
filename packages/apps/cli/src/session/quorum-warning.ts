import type { Client } from '@skerry/client';
import type { Terminal } from '../base/terminal.ts';
import { visible } from '../output/format.ts';

/** An ordinary election ends well within this time. */
export const quorumCheckMs = 5_000;

/**
 * Warns once if the command runs for long while its node has no quorum, because a blocking call would wait in silence.
 * Returns the function that ends the checks.
 */
export function warnWithoutQuorum(db: Pick<Client, 'status'>, terminal: Terminal): () => void {
  const ended = new AbortController();
  const { signal } = ended;
  const check = async (): Promise<void> => {
    const status = await db.status({ timeoutMs: quorumCheckMs, signal }).catch(() => null);
    if (signal.aborted || status === null || status.partitions.every(({ quorum }) => quorum)) return;
    stop();
    terminal.err(
      `Warning: ${visible(status.node)} has no quorum, so consistent calls wait until it has one; see skerry status\n`,
    );
  };
  const timer = setInterval(() => void check(), quorumCheckMs);
  const stop = (): void => {
    clearInterval(timer);
    ended.abort();
  };
  return stop;
}
