import type { Replica } from '../replica.ts';
import { messageCommand } from '../state/commands/global.ts';
import type { VoterView } from '../voters/voter-view.ts';
import { majorityTimeMaxMs, majorityTimeMs } from './majority.ts';

/** The horizon rises this many times in one retention, and lags by one such step. By default, that is an hour. */
const stepsPerRetention = 24;
/** One command drops this many outcomes in a few milliseconds. */
const dropCountMax = 512;

export function horizonStepMs({ nodeContext }: Replica): number {
  return Math.ceil(nodeContext.options.timing.sessionIdleMs / stepsPerRetention);
}

/** The time at which the oldest outcome was decided, plus the cluster time since. It follows no jump of a clock. Zero without outcomes. */
function elapsedToMs({ state, proposals }: Replica): number {
  const oldest = state.values.global.outcomes.oldest();
  return oldest === null ? 0 : oldest.timeMs + proposals.clusterMs() - oldest.datedMs;
}

/** The time that new outcomes must not precede, or null without a majority. A bare majority has only the time of its slowest clock. */
export function decisionTimeMs(replica: Replica, view: VoterView): number | null {
  const majorityMs = majorityTimeMs(replica, view);
  const elapsedMs = Math.floor(elapsedToMs(replica));
  return majorityMs === null ? null : Math.max(majorityMs, Math.min(elapsedMs, majorityTimeMaxMs(replica, view)));
}

/** For each replica: its oldest outcome, the offset of a majority's clocks from cluster time, and since when both have held. */
const anchors: WeakMap<Replica, { readonly oldestMs: number; readonly offsetMs: number; readonly sinceMs: number }> =
  new WeakMap();

/** How long this node has seen a majority's clocks advance in step with cluster time, while this outcome was the oldest. */
function steadyMs(replica: Replica, oldestMs: number, majorityMs: number): number {
  const clusterMs = replica.proposals.clusterMs();
  const offsetMs = majorityMs - clusterMs;
  const known = anchors.get(replica);
  if (known?.oldestMs === oldestMs && Math.abs(known.offsetMs - offsetMs) < horizonStepMs(replica))
    return clusterMs - known.sinceMs;
  anchors.set(replica, { oldestMs, offsetMs, sinceMs: clusterMs });
  return 0;
}

/**
 * Proposes the next step that removes old outcomes (I26), if one is due. Call it on the leader, and not again until its command can
 * have been applied. Returns true if it has proposed one.
 */
export function expireOutcomes(replica: Replica, view: VoterView): boolean {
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
  // Cluster time keeps the horizon right if all clocks jump. Steady clocks overrule it, because they may have been behind before.
  const nowMs =
    steadyMs(replica, oldest.timeMs, majorityMs) >= keepMs ? majorityMs : Math.min(majorityMs, elapsedToMs(replica));
  const arrivalsMs = Math.floor(nowMs - stepMs);
  const outcomesMs = arrivalsMs - keepMs;
  if (outcomesMs < oldest.timeMs || outcomesMs < outcomes.horizon.outcomesMs + stepMs) return false;
  proposals.proposeOwn(messageCommand({ kind: 'horizon', horizon: { outcomesMs, arrivalsMs } }));
  return true;
}
