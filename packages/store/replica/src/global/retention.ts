import type { Replica } from '../replica.ts';
import { messageCommand } from '../state/commands/global.ts';
import type { VoterView } from '../voters/voter-view.ts';
import { majorityTimeMs } from './majority.ts';

/** The horizon rises this many times in one retention, and lags by one such step. By default, that is an hour. */
const stepsPerRetention = 24;
/** One command drops this many outcomes in a few milliseconds. */
const dropCountMax = 512;

export function horizonStepMs({ nodeContext }: Replica): number {
  return Math.ceil(nodeContext.options.timing.sessionIdleMs / stepsPerRetention);
}

/** For each replica: the offset of a majority's clocks from cluster time, and since when it has had that offset. */
const offsets: WeakMap<Replica, { readonly offsetMs: number; readonly sinceMs: number }> = new WeakMap();

/** How long a majority's clocks have advanced in step with cluster time, as far as this node has seen. */
function steadyMs(replica: Replica, majorityMs: number): number {
  const clusterMs = replica.proposals.clusterMs();
  const offsetMs = majorityMs - clusterMs;
  const known = offsets.get(replica);
  if (known !== undefined && Math.abs(known.offsetMs - offsetMs) < horizonStepMs(replica))
    return clusterMs - known.sinceMs;
  offsets.set(replica, { offsetMs, sinceMs: clusterMs });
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
  // Cluster time follows no wall clock. So the horizon stays right even if all clocks jump, as those of a sole region can.
  const elapsedToMs = oldest.timeMs + proposals.clusterMs() - oldest.datedMs;
  const majorityMs = majorityTimeMs(replica, view);
  if (majorityMs === null) return false;
  // That bound is too low if the clocks were behind when the outcome was decided, so steady clocks overrule it.
  const nowMs = steadyMs(replica, majorityMs) >= keepMs ? majorityMs : Math.min(majorityMs, elapsedToMs);
  const arrivalsMs = Math.floor(nowMs - stepMs);
  const outcomesMs = arrivalsMs - keepMs;
  if (outcomesMs < oldest.timeMs || outcomesMs < outcomes.horizon.outcomesMs + stepMs) return false;
  proposals.proposeOwn(messageCommand({ kind: 'horizon', horizon: { outcomesMs, arrivalsMs } }));
  return true;
}
