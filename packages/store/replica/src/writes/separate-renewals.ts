import type { Responder } from '../turn/responder.ts';
import { ProxyWaiter } from './proxy-waiter.ts';
import { renewedAnswer } from './renewals.ts';
import type { WriteOutcome } from './waiting-writes.ts';
import type { Writes } from './writes.ts';

/** Serves `renewLeases` below cluster version 0.7, with one command for each lease. */
export function renewSeparately(
  writes: Writes,
  { leases, timeoutMs }: { readonly leases: readonly string[]; readonly timeoutMs: number | null },
  responder: Responder,
): void {
  const outcomes: WriteOutcome[] = [];
  let remainingCount = leases.length;
  if (remainingCount === 0) return responder.answer(renewedAnswer(leases, outcomes));
  for (const [at, lease] of leases.entries()) {
    const tell = (outcome: WriteOutcome): void => {
      outcomes[at] = outcome;
      if (--remainingCount === 0) responder.answer(renewedAnswer(leases, outcomes));
    };
    writes.submit({
      command: { kind: 'leaseKeepAlive', id: writes.ownIds.next(), lease },
      keys: [],
      retry: false,
      timeoutMs,
      waiter: new ProxyWaiter(responder.isOpen, tell),
    });
  }
}
