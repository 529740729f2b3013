import { isName } from '@skerry/base';

/** A number of instances, or a share of them. */
export type Amount = { readonly count: number } | { readonly percent: number };

/** An amount is the total that runs the candidate after the stage. A region adds its instances to the earlier stages. */
export type Stage = Amount | { readonly region: string };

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
  /** What happens if a changed key or an instance that would run it stays untested. The default is `warn`, which only names them. */
  readonly untested?: 'warn' | 'refuse';
  /** Selects unhealthy instances first, which must then recover within the deadline. The default is false. */
  readonly includeUnhealthy?: boolean;
  /** How many instances must be registered at the start. The default is 1 if the prefix has had an instance, and otherwise 0. */
  readonly minInstances?: number;
}

export const bakeMsDefault = 60_000;
/** The default deadline is the bake time plus this. */
export const deadlineMarginMs = 60_000;
export const stagesMax = 32;
/** The stages of a change that has none of its own, but that a protection allows only as a rollout. */
export const protectedStages: readonly Stage[] = [{ count: 1 }, { percent: 100 }];

/** Parses `3` or `2.5%`. Returns null for any other text. */
export function parseAmount(text: string): Amount | null {
  if (/^\d{1,9}$/.test(text)) return { count: Number(text) };
  const percent = /^\d{1,3}(\.\d{1,3})?%$/.test(text) ? Number.parseFloat(text) : Infinity;
  return percent <= 100 ? { percent } : null;
}

/** Parses `3`, `10%` or `region:north`. Returns null for any other text, and for a stage of zero instances. */
export function parseStage(text: string): Stage | null {
  const region = /^region:(.*)$/s.exec(text)?.[1];
  if (region !== undefined) return isName(region) ? { region } : null;
  const amount = parseAmount(text);
  return amount !== null && amountOf(amount, 1, Math.ceil) > 0 ? amount : null;
}

export function stageText(stage: Stage): string {
  if ('region' in stage) return `region:${stage.region}`;
  return 'count' in stage ? String(stage.count) : `${stage.percent}%`;
}

export function amountOf(amount: Amount, total: number, round: (share: number) => number): number {
  // Integer arithmetic keeps 1.1% of 3,000 from becoming 33.00000000000001, which would round up to 34.
  return 'count' in amount ? amount.count : round((Math.round(amount.percent * 1_000) * total) / 100_000);
}

/** Why a rollout cannot run with these settings; null if it can. */
export function settingsProblem({ stages, bakeMs, deadlineMs }: RolloutSettings): string | null {
  if (stages.length === 0 || stages.length > stagesMax)
    return `a rollout has 1 to ${stagesMax} stages, not ${stages.length}`;
  const counts = stages.flatMap((stage) => ('count' in stage ? [stage.count] : []));
  const percents = stages.flatMap((stage) => ('percent' in stage ? [stage.percent] : []));
  if ([counts, percents].some((all) => all.some((amount, at) => amount <= (all[at - 1] ?? 0))))
    return 'each count or percentage is a total, so it must be larger than the one before, as in 1,25%,100%';
  return deadlineMs > bakeMs
    ? null
    : `the deadline (${deadlineMs} ms) must be longer than the bake time (${bakeMs} ms)`;
}
