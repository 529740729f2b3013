import type { NodeId } from '@skerry/base';
import type { Answer, WelcomeMessage } from '@skerry/protocol';
import { Attraction } from './attraction.ts';
import { Restlessness } from './restlessness.ts';
import type { Traits } from './traits.ts';

/** Stay with the node that is connected, or go over to any other one, or to the one that is named. */
type Verdict = { readonly go: 'stay' } | { readonly go: 'any' } | { readonly go: 'to'; readonly node: NodeId };

/** Whether the node that is connected is the right one: it gets calls done, and is no detour to who carries them out. */
export class NodeChoice {
  readonly #restlessness: Restlessness;
  readonly #attraction = new Attraction();

  constructor(stallMs: number) {
    this.#restlessness = new Restlessness(stallMs);
  }

  /** When to look for another node on behalf of a call that was sent at `sentMs`; always in the future. */
  dueMs(sentMs: number, nowMs: number): number {
    return this.#restlessness.dueMs(sentMs, nowMs);
  }

  isStalled(sentMs: number, nowMs: number): boolean {
    return this.#restlessness.isStalled(sentMs, nowMs);
  }

  /** Calls stall. True: go over to any other node now. */
  leaves(nowMs: number): boolean {
    return this.#restlessness.tries(nowMs);
  }

  /** What an answer says of the node. */
  judge(
    { patient, byLeader, partition }: Traits,
    answer: Answer,
    {
      welcome,
      nowMs,
      group,
    }: { readonly welcome: WelcomeMessage | null; readonly nowMs: number; readonly group: number },
  ): Verdict {
    if (!patient && 'timeout' in answer) {
      // A node that answers consistent calls only with timeouts may be cut off from the quorum that others have.
      if (answer.timeout) return this.leaves(nowMs) ? { go: 'any' } : stay;
      this.#restlessness.calm();
    }
    if (!byLeader || partition === null || !this.#attraction.note(group) || welcome === null) return stay;
    const node = this.#attraction.target(welcome.leaders, welcome.node, nowMs);
    return node === null ? stay : { go: 'to', node };
  }
}

const stay: Verdict = { go: 'stay' };
