import { setTimeout as pause } from 'node:timers/promises';
import { Backoff } from '@skerry/base';
import type { ClientRequest } from '@skerry/protocol';
import type { Logger } from 'pino';
import type { OpenRequests } from '@skerry/node';
import { cryptoRandom } from '../runtime/random.ts';

interface Preparation {
  readonly requests: Pick<OpenRequests, 'ask'>;
  readonly log: Logger;
  readonly signal: AbortSignal;
}

/** The operations that prepare a region for the front ends. Each is idempotent. */
const operations: readonly ClientRequest['operation'][] = [{ kind: 'setHistory', enabled: true }];

/** A node that has just started is not connected to its peers yet, so failures in this period are not logged. */
const quietMs = 10_000;

/** Sends each operation until it succeeds, which in a rolling upgrade takes until the last node is upgraded. Rejects when aborted. */
export async function prepareRegion({ requests, log, signal }: Preparation): Promise<void> {
  const backoff = new Backoff({ minMs: 50, maxMs: 2_000 }, cryptoRandom());
  const quietUntilMs = performance.now() + quietMs;
  let reported = '';
  for (const operation of operations) {
    for (;;) {
      const answer = await requests.ask({ operation, timeoutMs: null }, null).answer;
      if (answer.kind === 'historyStatus' && answer.partitions.length > 1)
        log.error(
          `the etcd and Consul APIs require one partition, but this region has ${answer.partitions.length}; remove etcdPort and consulPort, or restore a backup into a new cluster`,
        );
      if (answer.kind !== 'error') break;
      if (performance.now() > quietUntilMs && answer.detail !== reported) {
        reported = answer.detail;
        log.warn({ code: answer.code }, `the etcd and Consul APIs cannot serve yet: ${answer.detail}`);
      }
      await pause(backoff.nextMs(), null, { signal });
    }
  }
}
