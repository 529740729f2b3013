import type { RegionStatus } from '@skerry/protocol';
import { lagMsMax } from '../cluster/lag.ts';
import { lagMs } from './figures.ts';

/** With more regions than this, a table is too long to check row by row, so commands add a summary. */
export const fewRegionsMax = 4;

const namesMax = 6;

export const conditions = ['down', 'indirect', 'lagging', 'evicted'] as const;
export type Condition = (typeof conditions)[number];

/** Everything that distinguishes the region from one that is up, linked directly and current. */
export function conditionsOf(status: RegionStatus): Condition[] {
  const { state, indirect, unconfirmed } = status;
  if (state !== 'up') return state === 'self' ? [] : [state];
  const isLagging = Math.max(lagMs(status), unconfirmed?.oldestMs ?? 0) > lagMsMax;
  return [...(indirect === undefined ? [] : ['indirect' as const]), ...(isLagging ? ['lagging' as const] : [])];
}

export function regionsWith(regions: readonly RegionStatus[], condition: Condition): RegionStatus[] {
  return regions.filter((status) => conditionsOf(status).includes(condition));
}

export function upCount(regions: readonly RegionStatus[]): number {
  return regions.filter(({ state }) => state === 'self' || state === 'up').length;
}

/** The first `max` names, and the number of the others. */
export function shortList(names: readonly string[], max: number = namesMax): string {
  return names.length <= max ? names.join(', ') : `${names.slice(0, max).join(', ')} and ${names.length - max} more`;
}

/** One line that counts the regions, and one for each condition that some have. `voters` is null if they are unknown. */
export function regionSummary(regions: readonly RegionStatus[], voters: readonly string[] | null): string {
  const lines = conditions.flatMap((condition) => {
    const found = regionsWith(regions, condition);
    if (found.length === 0) return [];
    const names = condition === 'indirect' ? byRoute(found) : found.map(({ region }) => region).join(', ');
    return [`${found.length} ${condition}: ${names}`];
  });
  const heading = `${upCount(regions)} of ${regions.length} regions are up`;
  const isEveryVoter = voters?.length === regions.length;
  const voting =
    voters === null ? [] : [`${voters.length} voting: ${isEveryVoter ? 'all' : voters.join(', ') || 'none yet'}`];
  return [
    lines.length === 0 ? `${heading}, reachable without a relay and not lagging.` : `${heading}.`,
    ...[...lines, ...voting].map((line) => `  ${line}`),
    '',
  ].join('\n');
}

/** Groups the regions by their relays, because all spokes of a hub share one route. */
function byRoute(regions: readonly RegionStatus[]): string {
  const routes = new Map<string, string[]>();
  for (const { region, indirect } of regions) {
    const via = indirect?.via.join(', ') ?? '';
    routes.set(via, [...(routes.get(via) ?? []), region]);
  }
  return Array.from(routes, ([via, names]) => `${shortList(names)} (via ${via})`).join('; ');
}
