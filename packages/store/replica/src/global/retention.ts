import type { Replica } from '../replica.ts';
import { messageCommand } from '../state/global/commands.ts';
import type { VoterView } from '../regions/voters/voter-view.ts';
import { majorityTimeMs } from './majority.ts';
import type { OutcomeAge } from '../state/global/outcomes.ts';

/** The horizon rises this many times in one retention, and lags by one such step. By default, that is an hour. */
const stepsPerRetention = 24;
/** One command drops this many outcomes in a few milliseconds. */
const dropCountMax = 512;

/** Under pressure, the plain outcomes are still kept for this long, so that a retry after a failover finds its outcome. */
export const plainKeepMsMin = 300_000;
const plainStepMsMin = 5_000;

/** The size of the outcomes without an idempotency key. */
export function plainOutcomeBytes(replicas: readonly Replica[]): number {
  return replicas.reduce((sum, { state }) => sum + state.values.global.outcomes.plainBytes, 0);
}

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
  expireOutcomes(view: VoterView, replicas: readonly Replica[]): boolean {
    const replica = this.#replica;
    const { state, proposals, nodeContext } = replica;
    const { outcomes } = state.values.global;
    const [keyed, plain] = [outcomes.oldest(false), outcomes.oldest(true)];
    const oldest = plain !== null && plain.timeMs < (keyed?.timeMs ?? Infinity) ? plain : keyed;
    if (oldest === null) return false;
    if (oldest.timeMs <= outcomes.horizonMs(false) || (plain !== null && plain.timeMs <= outcomes.horizonMs(true))) {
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
    if (outcomesMs < oldest.timeMs || outcomesMs < outcomes.horizon.outcomesMs + stepMs)
      return plain !== null && this.#isOverShare(replicas) && this.#dropEarly(plain, majorityMs);
    proposals.proposeOwn(messageCommand({ kind: 'horizon', horizon: { outcomesMs, arrivalsMs } }));
    return true;
  }

  /** True if the node's plain outcomes take half of their budget, and this partition has at least its share of them. */
  #isOverShare(replicas: readonly Replica[]): boolean {
    const { state, nodeContext } = this.#replica;
    const bytes = plainOutcomeBytes(replicas);
    const isLarge = 2 * replicas.length * state.values.global.outcomes.plainBytes >= bytes;
    return isLarge && 2 * bytes >= nodeContext.options.limits.globalOutcomeBytesMax;
  }

  /** Raises the horizon of the plain outcomes over the oldest sixteenth of their time. Like the other horizon, it follows no jump of a clock. */
  #dropEarly(oldest: OutcomeAge, majorityMs: number): boolean {
    const { state, proposals } = this.#replica;
    const { outcomes } = state.values.global;
    const nowMs = Math.min(majorityMs, oldest.timeMs + proposals.clusterMs() - oldest.datedMs);
    const wantedMs = oldest.timeMs + Math.max(plainStepMsMin, (nowMs - oldest.timeMs) / 16);
    const plainMs = Math.floor(Math.min(wantedMs, nowMs - plainKeepMsMin));
    if (plainMs < oldest.timeMs || plainMs < outcomes.horizonMs(true) + plainStepMsMin) return false;
    proposals.proposeOwn(messageCommand({ kind: 'horizon', horizon: { ...outcomes.horizon, plainMs } }));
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
