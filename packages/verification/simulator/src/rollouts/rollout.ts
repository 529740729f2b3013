import type { RolloutSettings } from '@skerry/delivery';
import { rolloutKeys, type RolloutKeys } from '@skerry/delivery-records';
import type { Life, Trial } from './life.ts';

export const prefix = 'app/';
export const keys: RolloutKeys = rolloutKeys(prefix);

/**
 * The checker's record of one rollout, built from the writes of its controllers and instances. A write counts from when
 * it is sent until it is refused, because an instance can see it before its sender has a response.
 */
export interface Rollout extends Trial {
  readonly id: string;
  readonly settings: RolloutSettings & { readonly tolerate: { readonly count: number } };
  /** The tag that marks the values of this rollout and of no other. */
  readonly tag: string;
  readonly selected: Set<string>;
  /** The processes of each stage, in every version of the stage's record that a controller has sent. */
  readonly stages: Map<number, (readonly string[])[]>;
  /** The processes that have reported healthy on the candidate. */
  readonly healthy: Set<string>;
  /** The processes that have reported that they run none of its changes. */
  readonly unaffected: Set<string>;
  /** The instances that have sent a failure. */
  readonly failed: Set<string>;
  /** When an abort or a promotion was last sent; infinite before that. */
  endMs: number;
  promotions: number;
  aborts: number;
}

/** Maps each process ID that has sent a report to the record of its application process. */
export type Registrations = ReadonlyMap<string, Life>;

export function selectedLives({ selected }: Rollout, registrations: Registrations): Life[] {
  return [...new Set([...selected].flatMap((process) => registrations.get(process) ?? []))];
}
