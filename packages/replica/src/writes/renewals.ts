import type { Asking } from '../turn/asking.ts';
import { OnBehalf } from './on-behalf.ts';
import type { OwnIds } from './own-client.ts';
import type { WriteEnd, WriteRequest } from './waiting-writes.ts';

/**
 * Renews many leases in one request. Each renewal is a separate command, which every version can apply. This saves the
 * per-request path from the client to the log and back, which costs several times as much as the command.
 */
export class Renewals {
  readonly #ids: OwnIds;
  readonly #submit: (write: WriteRequest) => void;

  constructor(ids: OwnIds, submit: (write: WriteRequest) => void) {
    this.#ids = ids;
    this.#submit = submit;
  }

  renew(leases: readonly string[], timeoutMs: number | null, asking: Asking): void {
    const ended: string[] = [];
    let left = leases.length;
    let timeout = false;
    const answerIfDone = (): void => {
      if (left === 0) asking.answer({ kind: 'renewed', ended, timeout });
    };
    answerIfDone();
    for (const lease of leases) {
      const tell = (end: WriteEnd): void => {
        if (end.kind === 'error' && end.code === 'LEASE_NOT_FOUND') ended.push(lease);
        else if (end.kind !== 'lease' && end.kind !== 'leaseAt') timeout = true;
        left--;
        answerIfDone();
      };
      this.#submit({
        command: { kind: 'leaseKeepAlive', id: this.#ids.next(), lease },
        keys: [],
        retry: false,
        timeoutMs,
        asker: new OnBehalf(asking.isOpen, tell),
      });
    }
  }
}
