import type { RegionId } from '@skerry/base';
import { majorityOf } from '../regions/voters/agreement.ts';
import type { Acceptance } from '../regions/voters/messenger.ts';
import { openProposalOf, type GlobalState } from '../state/global/global-state.ts';
import { compareRanks, type Era, type EvaluatedCall, type Proposal } from '../state/global/messages.ts';
import type { VoterSet } from '../state/regions/voter-record.ts';

export interface DecidedBatch {
  readonly first: number;
  readonly calls: readonly EvaluatedCall[];
}

/** Lets the region that has requested a batch commit it by itself, without waiting for the holder's commits. */
export class Learner {
  readonly #global: GlobalState;
  /** The last acceptance of each voter. */
  readonly #accepted: Map<RegionId, Acceptance['message']> = new Map();

  constructor(global: GlobalState) {
    this.#global = global;
  }

  onAccepted({ from, message }: Acceptance): void {
    this.#accepted.set(from, message);
  }

  /** Returns the open proposal once, if a majority has accepted it. A batch of several regions is left to the holder, or each would log it. */
  takeDecided(era: Era, set: VoterSet): DecidedBatch | null {
    const proposal = this.#accepted.size === 0 ? null : openProposalOf(this.#global.markOf(era));
    if (proposal === null || this.#countOf(era, proposal, set.version) < majorityOf(set)) return null;
    this.#accepted.clear();
    const calls = this.#global.callsOf(era);
    const areOwn = calls.flatMap(({ key, outcome }) =>
      outcome === null ? [] : [this.#global.open.isOpen(key, outcome.name)],
    );
    return areOwn.length > 0 && areOwn.every(Boolean) ? { first: proposal.first, calls } : null;
  }

  #countOf(era: Era, proposal: Proposal, setVersion: number): number {
    return [...this.#accepted.values()].filter(
      ({ version, mark }) => version === setVersion && mark.era === era && compareRanks(mark.proposal, proposal) === 0,
    ).length;
  }
}
