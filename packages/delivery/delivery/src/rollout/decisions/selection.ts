import { assertPresent, compareText, hashText } from '@skerry/base';
import { encodeIndexes, servingRegion, timeOfVersion, type InstanceReport } from '@skerry/delivery-records';
import type { Effects, Indexes } from './effects.ts';
import { tallyOf, toleratedIn, type Fault } from './evidence.ts';
import type { SelectionRecord, StageRecord } from '../records/formats.ts';
import {
  isLastStage,
  isReachable,
  isRetired,
  isWell,
  vacanciesOf,
  type Member,
  type Reachable,
  type Situation,
} from './members.ts';
import { listText } from '../records/reasons.ts';
import type { RolloutRecords } from '../records/records.ts';
import { amountOf } from '../records/settings.ts';

/** An instance that could be selected, and the changes that it would run. */
export interface Offer {
  readonly report: InstanceReport;
  readonly indexes: Indexes;
}

export interface Choices {
  /** The instances that the candidate affects, whether or not they can be selected. */
  readonly affected: readonly Offer[];
  /** The affected instances that a stage may add. */
  readonly eligible: readonly Offer[];
  /** The unselected, affected instances whose first health check has not passed yet. They usually become eligible soon. */
  readonly starting: readonly Offer[];
  /** The changes that no present member runs. Choosing an offer removes its changes. */
  readonly uncovered: Set<number>;
}

export function choicesOf({ records, start, reachable, members }: Situation, effects: Effects): Choices {
  const { instances } = records;
  const effectOf = effects.correctedBy(instances);
  const selected = new Set(members.map(({ process }) => process));
  const affected = instances
    .map((report) => ({ report, indexes: effects.reported(report) ?? effectOf(report) }))
    .filter(({ indexes }) => indexes.length > 0);
  const uncovered = new Set(start.changes.keys());
  const present = affected.filter(({ report }) => isReachable(report, reachable));
  const running = present.filter(({ report }) => selected.has(report.process));
  for (const indexes of new Set(running.map((offer) => offer.indexes))) cross(uncovered, indexes);
  const isFit = (report: InstanceReport): boolean => isWell(report) || start.includeUnhealthy === true;
  const free = present.filter(({ report }) => report.declines !== start.id && !selected.has(report.process));
  const starting = free.filter(({ report }) => report.state === 'baking' && !isWell(report));
  return { affected, eligible: free.filter(({ report }) => isFit(report)), starting, uncovered };
}

/** Chooses the instances of the next stage, or returns the reason why the rollout fails. */
export function chooseStage(situation: Situation, effects: Effects, number: number): StageRecord | Fault {
  const { start, members, reachable } = situation;
  const stage = assertPresent(start.stages[number - 1], 'the stage exists');
  const unreachable = findUnreachableStage(situation, number);
  if (unreachable !== null) return unreachable;
  const { affected, eligible, uncovered } = choicesOf(situation, effects);
  const running = members.filter(({ state }) => state === 'healthy' || state === 'pending').length;
  const total = running + eligible.length;
  const isInStage = ({ report }: Offer): boolean => !('region' in stage) || report.region === stage.region;
  const count = 'region' in stage ? Infinity : Math.max(0, amountOf(stage, total, Math.ceil) - running);
  const ranked = shuffled(eligible, start.id);
  const added: Offer[] = [];
  // An instance that keeps crashing leaves reports behind, and only the newest can be alive.
  const newest = new Map(
    newestFirst(affected, situation.records)
      .reverse()
      .map(({ report }) => [labelOf(report), report]),
  );
  const tierOf = ({ report }: Offer): number => (newest.get(labelOf(report)) !== report ? 2 : Number(isWell(report)));
  const tiers: Offer[][] = [[], [], []];
  for (const offer of ranked.filter(isInStage)) tiers[tierOf(offer)]?.push(offer);
  for (const offers of tiers.flatMap(byHealthCheck)) added.push(...pick(offers, uncovered, count - added.length));
  const isLast = number === start.stages.length;
  if (isLast) for (const offers of byHealthCheck(ranked)) added.push(...cover(offers, uncovered));
  const away = affected.filter(
    ({ report }) => !isReachable(report, reachable) && newest.get(labelOf(report)) === report,
  );
  const nobody =
    running + added.length > 0
      ? null
      : explainNobody(situation, effects, isLast ? affected : affected.filter(isInStage), number);
  if (nobody !== null) return { code: 'nobody-selected', reason: `stage ${number} selects nobody: ${nobody}` };
  return {
    number,
    processes: [...members.map(({ process }) => process), ...added.map(({ report }) => report.process)],
    total,
    leftOut: [...new Set(away.map(({ report }) => servingRegion(report)))].sort(),
    retired: members.filter(isRetired).map(({ process }) => process),
  };
}

/** A stage can name a region that is down, as long as one of its instances has failed over. */
export function findUnreachableStage({ records, start, reachable }: Situation, number: number): Fault | null {
  const stage = start.stages[number - 1];
  if (stage === undefined || !('region' in stage) || reachable?.has(stage.region) !== false) return null;
  if (records.instances.some((report) => report.region === stage.region && isReachable(report, reachable))) return null;
  const reason = `stage ${number} names the region ${stage.region}, which is unknown or unreachable. Wait for the region, or pass other --stages`;
  return { code: 'region-unreachable', reason };
}

/** Returns null if the stage needs no instance, because the change has no effect on any that it could have chosen. */
function explainNobody(
  situation: Situation,
  effects: Effects,
  affected: readonly Offer[],
  number: number,
): string | null {
  const { records, start, reachable } = situation;
  const { instances, prefix } = records;
  const stage = start.stages[number - 1];
  if (affected.length > 0) {
    const stateOf = (report: InstanceReport): string => {
      if (!isReachable(report, reachable)) return `unreachable in ${servingRegion(report)}`;
      if (report.state === 'unhealthy') return 'unhealthy';
      return isWell(report) ? 'outside the stage' : 'not healthy yet';
    };
    const described = affected.map(({ report }) => [report.name, stateOf(report)]);
    const hint = described.some(([, state]) => state === 'unhealthy')
      ? '. To test a fix on unhealthy instances, pass --include-unhealthy'
      : affected.some(({ report }) => !isReachable(report, reachable))
        ? '. Wait for the region, or pass --no-stages to apply the change untested'
        : '';
    const names = listText(described.map(([name, state]) => `${name} (${state})`).sort());
    return `no instance of ${prefix} that would run the change is healthy and reachable: ${names}${hint}`;
  }
  if (start.mayBeEmpty === true) return null;
  if (instances.length === 0) return `no instance is registered under ${prefix}`;
  if (!instances.some((report) => effects.readsChange(report))) return `no instance of ${prefix} reads a changed key`;
  const isEmptyRegion =
    stage !== undefined && 'region' in stage && instances.every(({ region }) => region !== stage.region);
  return isEmptyRegion ? `no instance of ${prefix} is registered in ${stage.region}` : null;
}

/**
 * Chooses the instances that join the current stage: a replacement for each member that has retired, and in the last stage one for each
 * change that nobody runs. The newest come first, because a deployment is about to stop the others.
 */
export function chooseAdditions(situation: Situation, effects: Effects): Map<string, SelectionRecord> {
  const { records, start } = situation;
  const additions = new Map<string, SelectionRecord>();
  // The candidate may have crashed the members that vanished. It reaches no further instance unless their stop notices arrive.
  const vanished = situation.members.filter(({ state }) => state === 'vanished');
  if (vanished.length > toleratedIn(start, tallyOf(situation.members).selected + 1)) return additions;
  const vacancies = vacanciesOf(situation);
  if (vacancies.length === 0 && (!isLastStage(situation) || isCovered(situation, effects))) return additions;
  const { eligible, uncovered } = choicesOf(situation, effects);
  let ranked = newestFirst(eligible, records);
  const add = (offer: Offer, replaces?: string): void => {
    additions.set(offer.report.process, {
      ...selectionOf(situation, offer),
      ...(replaces !== undefined && { replaces }),
    });
    ranked = ranked.filter((other) => other !== offer);
  };
  // A stage that names a region must not spread beyond it.
  const begun = start.stages.slice(0, records.lastStage(start)?.number);
  const isNamed = ({ region }: Member): boolean => begun.some((stage) => 'region' in stage && stage.region === region);
  for (const vacancy of vacancies) {
    const offers = isNamed(vacancy) ? ranked.filter(({ report }) => report.region === vacancy.region) : ranked;
    const preferred = byHealthCheck(offers).find(({ length }) => length > 0) ?? [];
    for (const offer of pick(preferred, uncovered, 1)) add(offer, vacancy.process);
  }
  if (isLastStage(situation))
    for (const offers of byHealthCheck(ranked)) for (const offer of cover(offers, uncovered)) add(offer);
  return additions;
}

/** True if a single member runs every change. This is the usual case, and saves examining the whole fleet. */
export function isCovered({ start, members }: Situation, effects: Effects): boolean {
  return members.some(({ state, report }) => {
    if (report === undefined || (state !== 'healthy' && state !== 'pending')) return false;
    return effects.reported(report)?.length === start.changes.length;
  });
}

export function selectionOf({ records, start }: Situation, { report, indexes }: Offer): SelectionRecord {
  return {
    id: start.id,
    stage: records.lastStage(start)?.number ?? 0,
    name: report.name.slice(0, 256),
    region: report.region,
    ...(indexes.length < start.changes.length && { runs: encodeIndexes(indexes) }),
    ...(!isWell(report) && start.includeUnhealthy === true && { unhealthy: true }),
  };
}

/** Groups offers by how well they can test a change: first those with a health check, and then the others. */
function byHealthCheck(offers: readonly Offer[]): Offer[][] {
  return [true, false].map((hasCheck) => offers.filter(({ report }) => (report.hasCheck === true) === hasCheck));
}

/** Takes `count` offers: first those that run uncovered changes, and then the others in their order. */
function pick(offers: readonly Offer[], uncovered: Set<number>, count: number): Offer[] {
  const chosen = new Set(cover(offers, uncovered, count));
  for (const offer of offers) {
    if (chosen.size >= count) break;
    chosen.add(offer);
  }
  return [...chosen];
}

/** Takes the offer that runs the most uncovered changes, again and again. Among equal ones, the first wins. */
function cover(offers: readonly Offer[], uncovered: Set<number>, countMax = Infinity): Offer[] {
  const chosen: Offer[] = [];
  if (uncovered.size === 0) return chosen;
  const distinct = new Map<Indexes, Offer>();
  for (const offer of offers) if (!distinct.has(offer.indexes)) distinct.set(offer.indexes, offer);
  while (chosen.length < countMax) {
    const [best] = [...distinct.values()]
      .map((offer) => ({ offer, gain: offer.indexes.filter((index) => uncovered.has(index)).length }))
      .sort((a, b) => b.gain - a.gain);
    if (best === undefined || best.gain === 0) break;
    chosen.push(best.offer);
    cross(uncovered, best.offer.indexes);
  }
  return chosen;
}

function cross(uncovered: Set<number>, indexes: Indexes): void {
  for (const index of indexes) uncovered.delete(index);
}

/** The order depends only on the rollout, so that concurrent controllers choose the same instances. */
function shuffled(offers: readonly Offer[], id: string): Offer[] {
  return rankedBy(offers, ({ process }) => hashText(`${id}/${process}`));
}

function newestFirst(offers: readonly Offer[], records: RolloutRecords): Offer[] {
  const writtenMs = (process: string): number => timeOfVersion(records.version(records.keys.report(process)) ?? '');
  return rankedBy(offers, ({ sinceMs, process }) => -(sinceMs ?? writtenMs(process)));
}

function rankedBy(offers: readonly Offer[], rankOf: (report: InstanceReport) => number): Offer[] {
  return offers
    .map((offer) => ({ offer, rank: rankOf(offer.report) }))
    .sort((a, b) => a.rank - b.rank || compareText(a.offer.report.process, b.offer.report.process))
    .map(({ offer }) => offer);
}

function labelOf({ name, region }: InstanceReport): string {
  return `${region}\n${name}`;
}

/** The reachable instances that share their name and region with another one. */
export function namesakesOf(records: RolloutRecords, reachable: Reachable): InstanceReport[] {
  const instances = records.instances.filter((report) => isReachable(report, reachable));
  const counts = new Map<string, number>();
  for (const report of instances) counts.set(labelOf(report), (counts.get(labelOf(report)) ?? 0) + 1);
  return instances.filter((report) => counts.get(labelOf(report)) !== 1);
}
