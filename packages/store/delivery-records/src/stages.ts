import { isName } from '@skerry/base';

/** A number of instances, or a share of them. */
export type Amount = { readonly count: number } | { readonly percent: number };

/** An amount is the total that runs the candidate after the stage. A region adds its instances to the earlier stages. */
export type Stage = Amount | { readonly region: string };

export const stagesMax = 32;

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

/** Why no rollout can have these stages; null if one can. */
export function stagesProblem(stages: readonly Stage[]): string | null {
  if (stages.length === 0 || stages.length > stagesMax)
    return `a rollout has 1 to ${stagesMax} stages, not ${stages.length}`;
  const counts = stages.flatMap((stage) => ('count' in stage ? [stage.count] : []));
  const percents = stages.flatMap((stage) => ('percent' in stage ? [stage.percent] : []));
  if ([counts, percents].some((all) => all.some((amount, at) => amount <= (all[at - 1] ?? 0))))
    return 'each count or percentage is a total, so it must be larger than the one before, as in 1,25%,100%';
  return null;
}
