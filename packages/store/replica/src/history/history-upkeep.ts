import type { ReplicaContext } from '../group/replica-context.ts';
import type { Command } from '../state/command.ts';
import { StallBackoff } from '../node/timing/stall-backoff.ts';
import { needsUpkeep } from '../state/history/trimming.ts';

const retryMs = 1_000;
const backlogPauseMs = 10;

/** Runs on a partition's leader. Enables and disables history to match partition 0, and proposes trimming. */
export class HistoryUpkeep {
  readonly #replica: ReplicaContext;
  readonly #propose: (command: Command) => boolean;
  readonly #backoff = new StallBackoff();
  #nextMs = Number.NEGATIVE_INFINITY;
  /** The generation of the last proposed `historySwitch`. A newer switch does not wait for `#nextMs`. */
  #generation = 0;
  /** The limit in the last proposed command. A lower one does not wait either, because a full disk depends on it. */
  #proposedBytesMax = Number.POSITIVE_INFINITY;

  constructor(replica: ReplicaContext, propose: (command: Command) => boolean) {
    this.#replica = replica;
    this.#propose = propose;
  }

  /** Runs before the leader proposes a turn's writes, so that a new region records the history of its first writes. */
  proposeIfDue(): void {
    const { monoMs } = this.#replica.nodeContext.now;
    const command = this.#nextCommand();
    if (command === null) return this.#backoff.reset();
    const generation = command.kind === 'historySwitch' ? command.generation : this.#generation;
    const isUrgent = generation !== this.#generation || command.bytesMax < this.#proposedBytesMax;
    if (monoMs < this.#nextMs && !isUrgent) return;
    const work = JSON.stringify([command, firstDueInHistory(this.#replica, this.#replica.proposals.clusterMs())]);
    if (!this.#backoff.tryAttempt(work, monoMs) || !this.#propose(command)) return;
    this.#nextMs = monoMs + retryMs;
    this.#generation = generation;
    this.#proposedBytesMax = command.bytesMax;
  }

  /**
   * Called after a history command was applied. A backlog continues after a short pause, which leaves time for clients.
   * Chunks that expire in the meantime wait for the normal interval.
   */
  onApplied(): void {
    const { state, nodeContext } = this.#replica;
    if (firstDueInHistory(this.#replica, state.header.clusterMs) !== null)
      this.#nextMs = nodeContext.now.monoMs + backlogPauseMs;
  }

  /**
   * A delete moves the value into the history, which can take more pages than it frees. Before that uses up the reserve of a
   * full disk, the history stops growing, and drops its oldest changes instead.
   */
  #bytesMax(): number {
    const { state, nodeContext } = this.#replica;
    const { history, split } = state.header;
    const configured = Math.floor(
      nodeContext.options.limits.historyBytesMax / (split.modulus || nodeContext.slices.roots),
    );
    if (!history.isEnabled || nodeContext.store.durableSource.isReserveLow !== true) return configured;
    return history.bytesMax < configured ? history.bytesMax : Math.min(configured, history.bytes);
  }

  #nextCommand(): Extract<Command, { kind: 'historySwitch' | 'historyUpkeep' }> | null {
    const { state, nodeContext, proposals, regionState } = this.#replica;
    const current = state.header.history;
    const wanted = regionState.history;
    if (current.generation === 0 && wanted.generation === 0 && !regionState.wantsHistory) return null;
    const ageMs = nodeContext.options.limits.historyAgeMs;
    const bytesMax = this.#bytesMax();
    if (wanted.generation > current.generation)
      return { kind: 'historySwitch', generation: wanted.generation, isEnabled: wanted.isEnabled, bytesMax };
    if (current.generation === 0) return { kind: 'historySwitch', generation: 1, isEnabled: true, bytesMax };
    const isDue = current.bytesMax !== bytesMax || firstDueInHistory(this.#replica, proposals.clusterMs()) !== null;
    return isDue ? { kind: 'historyUpkeep', ageMs, bytesMax } : null;
  }
}

/** Null if no upkeep is due. Otherwise a text that changes whenever the upkeep makes progress. */
export function firstDueInHistory(
  { state, nodeContext }: Pick<ReplicaContext, 'state' | 'nodeContext'>,
  clusterMs: number,
): string | null {
  const meta = state.header.history;
  if (!needsUpkeep(meta, clusterMs - nodeContext.options.limits.historyAgeMs)) return null;
  return [meta.firstStored, state.values.history.floors.changeCount, meta.scrubsDone, meta.scrubbedTo].join();
}
