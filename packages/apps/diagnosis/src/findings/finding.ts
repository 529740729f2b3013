import { answers, type NodeFact } from '../cluster.ts';
import { type LinkView, majorityOf } from '../map.ts';
import { isServing, type Overview, regionsWithMajority } from '../overview.ts';
import type { NodeEvent } from '../status.ts';
import { countText, shortListText } from '../text.ts';

/** One root cause, as the current reports show it. In its texts, backticks enclose code. */
export interface Finding {
  /** Stays the same for as long as the cause lasts. */
  readonly id: string;
  /** `critical`: some calls fail or wait, or data is at risk. */
  readonly severity: 'critical' | 'warning';
  readonly title: string;
  /** The effect on applications. */
  readonly effect: string;
  readonly nextStep: string;
  /** Null if no node recorded the start. */
  readonly startedAtMs: number | null;
  /** True if the same reports appear briefly during a failover or a recovery, or before the real cause shows. */
  readonly mayBeTransient?: boolean;
  /** The region in which the fault lies. It is absent for a fault between regions, or of the whole cluster. */
  readonly region?: string;
  /** The ids of the nodes that are at fault. */
  readonly nodes?: readonly string[];
}

export const healStep = 'Heal the partition under “Try it” in the console, or run `skerry chaos heal`.';

/** The times at which responding nodes recorded the start of a fault that has not ended since. */
export function faultStarts(observers: readonly NodeFact[], kind: NodeEvent['kind'], subject = ''): number[] {
  return observers.filter(answers).flatMap(({ events }) => {
    const last = events.findLast(
      (event) => event.kind === 'started' || (event.kind === kind && event.subject === subject),
    );
    return last?.active === true ? [last.atMs] : [];
  });
}

/**
 * Returns the latest start time. A fault starts when its last observer notices it, because an earlier observer may have
 * had a problem of its own.
 */
export function latest(times: readonly number[]): number | null {
  return times.length === 0 ? null : Math.max(...times);
}

/** Returns when dead nodes stopped responding to their peers or to this page, whichever was earlier. */
export function downSince(nodes: readonly NodeFact[], recorded: readonly number[]): number | null {
  const seen = nodes.flatMap(({ status, silentSinceMs }) => (status === null ? [] : (silentSinceMs ?? [])));
  const times = [latest(recorded), latest(seen)].filter((time) => time !== null);
  return times.length === 0 ? null : Math.min(...times);
}

export function namesOf(named: readonly { readonly name: string }[]): string {
  return shortListText(named.map(({ name }) => name));
}

/** Joins sentences, and skips the parts that are false or empty. */
export function sentences(...parts: readonly (string | false)[]): string {
  return parts.filter((part) => part !== false && part !== '').join(' ');
}

/** Says where calls that need a majority of regions work, given all current faults. */
export function majorityEffect(overview: Overview): string {
  const serving = overview.regions.filter(isServing);
  if (overview.voting === null || overview.voting.voters.length === 1 || serving.length === 0) return '';
  const subject = "Calls with `regions: 'majority'`";
  const working = regionsWithMajority(overview);
  if (working.length === 0) return `${subject} are blocked everywhere.`;
  const blocked = serving.filter(({ name }) => !working.includes(name));
  return `${subject} work in ${shortListText(working)}${blocked.length === 0 ? '' : `, and are blocked in ${namesOf(blocked)}`}.`;
}

/** Clients collect votes directly from each region, so global locks depend on the regions and not on the links between them. */
export function globalLockEffect({ regions, voting }: Overview): string {
  if (voting === null || voting.voters.length < 2) return '';
  const serving = regions.filter(isServing).map(({ name }) => name);
  const count = voting.voters.filter(({ region, counts }) => counts && serving.includes(region)).length;
  return count >= majorityOf(voting.voters.length)
    ? 'Global locks work for clients that reach a majority of the regions.'
    : 'Global locks are unavailable.';
}

export function backlogEffect(links: readonly LinkView[]): string {
  const most = new Map<string, number>();
  for (const { from, unconfirmed } of links) most.set(from, Math.max(most.get(from) ?? 0, unconfirmed ?? 0));
  const waiting = [...most]
    .filter(([, count]) => count > 0)
    .map(([from, count]) => `${countText(count, 'write')} of ${from}`);
  return waiting.length === 0 ? '' : `Unconfirmed: ${shortListText(waiting)}.`;
}
