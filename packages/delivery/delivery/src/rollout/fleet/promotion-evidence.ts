import { confirmedChanges, findGaps, keysOutside, noGaps, type Gaps } from '../decisions/gaps.ts';
import type { Situation } from '../decisions/members.ts';
import type { RolloutStore } from '../records/store.ts';
import { readChanged, readOutsiders, readSurvey } from './read-instances.ts';

/** The evidence on which a rollout is promoted or held. */
export interface Proof {
  /** The number of instances that had baked the candidate, and were healthy at the end. */
  readonly healthy: number;
  /** The changed keys that no healthy instance ran. Unlike `gaps`, this includes keys that no instance would run. */
  readonly untested: readonly string[];
  readonly gaps: Gaps;
  /** The names of the healthy instances that have no health check, so that only their schema, check and reload were tested. */
  readonly unchecked: readonly string[];
}

export const noProof: Proof = { healthy: 0, untested: [], gaps: noGaps, unchecked: [] };

export async function readProof(store: RolloutStore, situation: Situation): Promise<Proof> {
  const { records, start, members } = situation;
  const [stored, outsiders] = await Promise.all([readChanged(store, start), readOutsiders(store, start)]);
  const survey = await readSurvey(store, { records, start, stored, outsiders });
  const confirmed = confirmedChanges(situation, survey.effects);
  const healthy = members.filter(({ state }) => state === 'healthy');
  return {
    healthy: healthy.length,
    untested: keysOutside(situation, confirmed),
    gaps: findGaps(situation, survey, confirmed),
    unchecked: healthy.flatMap(({ name, report }) => (report?.hasCheck === true ? [] : [name])).sort(),
  };
}
