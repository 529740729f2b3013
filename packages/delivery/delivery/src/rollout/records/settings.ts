import { stagesProblem, type Amount, type Stage } from '@skerry/delivery-records';

export {
  amountOf,
  parseAmount,
  parseStage,
  stagesMax,
  stageText,
  type Amount,
  type Stage,
} from '@skerry/delivery-records';

/** The settings of a rollout. They are stored in its start record, so that any controller can continue the rollout. */
export interface RolloutSettings {
  readonly stages: readonly Stage[];
  readonly bakeMs: number;
  /** How long a stage waits for each instance from its selection, and for its gate. */
  readonly deadlineMs: number;
  /** How many of the selected instances may disappear. */
  readonly tolerate: Amount;
  /** The gate itself is never stored, because another machine would then run a command from the store. */
  readonly hasGate: boolean;
  readonly hold: boolean;
  /**
   * What happens if a changed key or an instance that would run it stays untested. The default is `refuse`, and `warn` only names them.
   * A stored start without this field means `warn`.
   */
  readonly untested?: 'warn' | 'refuse';
  /** Selects unhealthy instances first, which must then recover within the deadline. The default is false. */
  readonly includeUnhealthy?: boolean;
  /** How many instances must be registered at the start. The default is 1 if the prefix has had an instance, and otherwise 0. */
  readonly minInstances?: number;
}

export const bakeMsDefault = 60_000;
/** The default deadline is the bake time plus this. */
export const deadlineMarginMs = 60_000;
/** The stages of a change that has none of its own, but that a protection allows only as a rollout. */
export const protectedStages: readonly Stage[] = [{ count: 1 }, { percent: 100 }];

/** Why a rollout cannot run with these settings; null if it can. */
export function settingsProblem({ stages, bakeMs, deadlineMs }: RolloutSettings): string | null {
  const tooShort = `the deadline (${deadlineMs} ms) must be longer than the bake time (${bakeMs} ms)`;
  return stagesProblem(stages) ?? (deadlineMs > bakeMs ? null : tooShort);
}
