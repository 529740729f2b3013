import type { Answer } from '@skerry/api';
import type { Dot } from '@skerry/crdt';
import type { Responder } from '../node/responder.ts';
import { versionOf } from '../state/offline/public-ids.ts';
import { withSubject } from '../writes/answers.ts';
import type { QuorumlessReplica } from './quorumless.ts';

/**
 * Responds with the state of a quorum-less write's receipt. With `wait`, it responds once the write is decided or the
 * timeout expires.
 */
export function readReceipt(
  replica: QuorumlessReplica,
  { dot, dotText }: { readonly dot: Dot; readonly dotText: string },
  {
    wait,
    timeoutMs,
    responder,
  }: { readonly wait: boolean; readonly timeoutMs: number | null; readonly responder: Responder },
): void {
  const respond = (timeout: boolean): void => {
    const held = replica.pending.find(dot);
    const key = held?.write.key ?? replica.state.receipts.keyOf(dot);
    const answer = (given: Answer): void => responder.answer(withSubject(given, key));
    const record = replica.state.receipts.find(dot);
    if (record === null)
      return answer({ kind: 'receipt', state: held === null ? 'unknown' : 'accepted', version: null, timeout });
    const reason = record.reason === null ? {} : { reason: record.reason };
    answer({ kind: 'receipt', state: record.state, version: versionOf(record.stamp), timeout: false, ...reason });
  };
  // Checking the causal context is not enough: a re-seeded region adopts another region's context, which may lack the
  // dot.
  if (!wait || replica.context.has(dot) || replica.state.receipts.find(dot) !== null) return respond(false);
  replica.promotions.whenSettled(dotText, { run: () => respond(false), isOpen: responder.isOpen });
  const { nodeContext } = replica;
  if (timeoutMs !== null)
    nodeContext.atDeadline(nodeContext.now.monoMs + timeoutMs, responder.isOpen, () => respond(true));
}
