import type { RolloutSettings } from '@skerry/delivery';
import { rolloutKeys, type RolloutKeys } from '@skerry/protocol';
import type { Life, Trial } from './life.ts';
import { prefix } from './values.ts';

export const keys: RolloutKeys = rolloutKeys(prefix);

/**
 * What is known of one rollout from the writes of its controllers and instances. A write counts from when it is sent until it is
 * refused, because an instance can see it before its sender has a response.
 */
export interface Rollout extends Trial {
  readonly id: string;
  readonly settings: RolloutSettings & { readonly tolerate: { readonly count: number } };
  /** Marks the values that no other rollout introduces. */
  readonly tag: string;
  readonly selected: Set<string>;
  /** The processes of each stage, in every form that a controller has sent. */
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

/** Each process that has sent a report, with the life to which it belongs. */
export type Registrations = ReadonlyMap<string, Life>;

export function selectedLives({ selected }: Rollout, registrations: Registrations): Life[] {
  return [...new Set([...selected].flatMap((process) => registrations.get(process) ?? []))];
}
