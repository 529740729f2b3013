import type { Responder } from '../turn/responder.ts';
import { ProxyWaiter } from './proxy-waiter.ts';
import type { InternalCommandIds } from './internal-client.ts';
import type { WriteOutcome, WriteRequest } from './waiting-writes.ts';

/**
 * Renews many leases in one request. Each renewal is a separate command, which every version can apply. This saves the
 * per-request path from the client to the log and back, which costs several times as much as the command.
 */
export class Renewals {
  readonly #ids: InternalCommandIds;
  readonly #submit: (write: WriteRequest) => void;

  constructor(ids: InternalCommandIds, submit: (write: WriteRequest) => void) {
    this.#ids = ids;
    this.#submit = submit;
  }

  renew(leases: readonly string[], timeoutMs: number | null, responder: Responder): void {
    const ended: string[] = [];
    let remainingCount = leases.length;
    let timeout = false;
    const answerIfDone = (): void => {
      if (remainingCount === 0) responder.answer({ kind: 'renewed', ended, timeout });
    };
    answerIfDone();
    for (const lease of leases) {
      const tell = (outcome: WriteOutcome): void => {
        if (outcome.kind === 'error' && outcome.code === 'LEASE_NOT_FOUND') ended.push(lease);
        else if (outcome.kind !== 'lease' && outcome.kind !== 'leaseAt') timeout = true;
        remainingCount--;
        answerIfDone();
      };
      this.#submit({
        command: { kind: 'leaseKeepAlive', id: this.#ids.next(), lease },
        keys: [],
        retry: false,
        timeoutMs,
        waiter: new ProxyWaiter(responder.isOpen, tell),
      });
    }
  }
}
