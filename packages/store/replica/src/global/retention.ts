import type { Replica } from '../replica.ts';
import { messageCommand } from '../state/global/commands.ts';
import type { VoterView } from '../regions/voters/voter-view.ts';
import { majorityTimeMs } from './majority.ts';

/** The horizon rises this many times in one retention, and lags by one such step. By default, that is an hour. */
const stepsPerRetention = 24;
/** One command drops this many outcomes in a few milliseconds. */
const dropCountMax = 512;

export function horizonStepMs({ nodeContext }: Replica): number {
  return Math.ceil(nodeContext.options.timing.sessionIdleMs / stepsPerRetention);
}

/** Removes old outcomes on a partition's leader. */
export class Retention {
  readonly #replica: Replica;
  /** The oldest outcome, the offset of a majority's clocks from cluster time, and the cluster time since which both have held. */
  #anchor: { readonly oldestMs: number; readonly offsetMs: number; readonly sinceMs: number } | null = null;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  /**
   * Proposes the next step that removes old outcomes (I26), if one is due. Do not call it again until its command can
   * have been applied. Returns true if it has proposed one.
   */
  expireOutcomes(view: VoterView): boolean {
    const replica = this.#replica;
    const { state, proposals, nodeContext } = replica;
    const { outcomes } = state.values.global;
    const oldest = outcomes.oldest();
    if (oldest === null) return false;
    if (oldest.timeMs <= outcomes.horizon.outcomesMs) {
      proposals.proposeOwn({ kind: 'dropOutcomes', limit: dropCountMax });
      return true;
    }
    const { sessionIdleMs: keepMs } = nodeContext.options.timing;
    const stepMs = horizonStepMs(replica);
    const majorityMs = majorityTimeMs(replica, view);
    if (majorityMs === null) return false;
    // The time at which the oldest outcome was decided, plus the cluster time since. It follows no jump of a clock.
    const elapsedToMs = oldest.timeMs + proposals.clusterMs() - oldest.datedMs;
    // Cluster time keeps the horizon right if all clocks jump. Steady clocks overrule it, because they may have been behind before.
    const nowMs = this.#steadyMs(oldest.timeMs, majorityMs) >= keepMs ? majorityMs : Math.min(majorityMs, elapsedToMs);
    const arrivalsMs = Math.floor(nowMs - stepMs);
    const outcomesMs = arrivalsMs - keepMs;
    if (outcomesMs < oldest.timeMs || outcomesMs < outcomes.horizon.outcomesMs + stepMs) return false;
    proposals.proposeOwn(messageCommand({ kind: 'horizon', horizon: { outcomesMs, arrivalsMs } }));
    return true;
  }

  /** How long this leader has seen a majority's clocks advance in step with cluster time, while this outcome was the oldest. */
  #steadyMs(oldestMs: number, majorityMs: number): number {
    const clusterMs = this.#replica.proposals.clusterMs();
    const offsetMs = majorityMs - clusterMs;
    const known = this.#anchor;
    if (known?.oldestMs === oldestMs && Math.abs(known.offsetMs - offsetMs) < horizonStepMs(this.#replica))
      return clusterMs - known.sinceMs;
    this.#anchor = { oldestMs, offsetMs, sinceMs: clusterMs };
    return 0;
  }
}
