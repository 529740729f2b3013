import { compareText } from '@skerry/base';
import type { InstanceReport } from '@skerry/delivery-records';
import type { Effects, Indexes } from './effects.ts';
import type { Fault } from './evidence.ts';
import { isReachable, type Member, type Situation } from './members.ts';
import { listText } from '../records/reasons.ts';
import { choicesOf } from './selection.ts';
import type { RolloutSettings } from '../records/settings.ts';

/** An instance that would run a change which it has not tested. */
export interface UntestedInstance {
  readonly name: string;
  readonly region: string | null;
  /** The prefix under which it registered. */
  readonly prefix: string;
  /**
   * `gone`: it was selected, and has stopped or disappeared. `not-selected`: it has not baked the candidate. `unchecked`: neither a health
   * check nor a gate would notice that its service is down.
   */
  readonly why: 'other-prefix' | 'unchecked' | 'unreachable' | 'unhealthy' | 'gone' | 'not-selected';
}

/** What a rollout does not test (I25). */
export interface Gaps {
  /** The changed keys that an instance would run, and that none has confirmed. */
  readonly keys: readonly string[];
  /** The instances that would run those keys, and all affected instances that are unchecked or registered under another prefix. */
  readonly instances: readonly UntestedInstance[];
}

/** The report of an instance that is registered under another prefix, and reads a changed key. No stage can select it. */
export interface Outsider {
  readonly prefix: string;
  readonly report: InstanceReport;
}

export interface Survey {
  readonly effects: Effects;
  readonly outsiders: readonly Outsider[];
}

export const noGaps: Gaps = { keys: [], instances: [] };

/** The changes that the healthy members have run. */
export function confirmedChanges({ members }: Situation, effects: Effects): Set<number> {
  return changesRunBy(
    members.filter(({ state }) => state === 'healthy'),
    effects,
  );
}

/** Returns the confirmed keys that the gate did not cover, because the instances that run them joined after it ran. */
export function ungatedKeys(situation: Situation, effects: Effects, gated: Indexes): string[] {
  const confirmed = confirmedChanges(situation, effects);
  return situation.start.changes
    .filter((_, index) => confirmed.has(index) && !gated.includes(index))
    .map(({ key }) => key);
}

/** The changes that members run at present, whether or not they have baked. */
export function runningChanges({ members, start }: Situation, effects: Effects): Set<number> {
  return changesRunBy(
    members.filter(({ state, report }) => state !== 'lost' && report?.rollout === start.id),
    effects,
  );
}

function changesRunBy(members: readonly Member[], effects: Effects): Set<number> {
  const reports = members.flatMap(({ report }) => report ?? []);
  return new Set([...new Set(reports.map((report) => effects.reported(report) ?? effects.predicted(report)))].flat());
}

/** The changes that the members run, or that a later stage can give to an instance. */
export function reachableChanges(situation: Situation, effects: Effects): Set<number> {
  const { eligible, starting, uncovered } = choicesOf(situation, effects);
  const covered = [...situation.start.changes.keys()].filter((index) => !uncovered.has(index));
  return new Set([covered, ...new Set([...eligible, ...starting].map(({ indexes }) => indexes))].flat());
}

export function keysOutside({ start }: Situation, indexes: ReadonlySet<number>): string[] {
  return start.changes.filter((_, index) => !indexes.has(index)).map(({ key }) => key);
}

export function findGaps(situation: Situation, survey: Survey, tested: ReadonlySet<number>): Gaps {
  const missing = new Set<number>();
  const instances: UntestedInstance[] = [];
  for (const { indexes, instance } of exposures(situation, survey)) {
    const untested = indexes.filter((index) => !tested.has(index));
    for (const index of untested) missing.add(index);
    if ((cannotTest(instance) ? indexes : untested).length > 0) instances.push(instance);
  }
  const keys = situation.start.changes.filter((_, index) => missing.has(index)).map(({ key }) => key);
  return { keys, instances: instances.sort((a, b) => compareText(a.name, b.name)) };
}

function cannotTest({ why }: UntestedInstance): boolean {
  return why === 'other-prefix' || why === 'unchecked';
}

interface Exposure {
  readonly instance: UntestedInstance;
  readonly indexes: Indexes;
}

/** Yields every instance that would run a change. This includes vanished members, which the change may have crashed. */
function* exposures(situation: Situation, { effects, outsiders }: Survey): Generator<Exposure> {
  const { records, members } = situation;
  const { prefix, instances } = records;
  const corrected = effects.correctedBy(instances);
  for (const report of instances) {
    const { name, region, reads } = report;
    // Within the prefix, the token sees every override. A report that disagrees comes from a region that lags.
    const isVisible = reads.every(({ key }) => key.startsWith(prefix));
    yield {
      instance: { name, region, prefix, why: whyOf(report, situation) },
      indexes: isVisible ? effects.predicted(report) : corrected(report),
    };
  }
  for (const { name, region, report, selection } of members) {
    if (report === undefined && selection !== undefined)
      yield { instance: { name, region, prefix, why: 'gone' }, indexes: effects.decode(selection.runs) };
  }
  for (const { prefix: other, report } of outsiders) {
    const { name, region } = report;
    yield { instance: { name, region, prefix: other, why: 'other-prefix' }, indexes: effects.predicted(report) };
  }
}

function whyOf(report: InstanceReport, { start, reachable }: Situation): UntestedInstance['why'] {
  if (!isReachable(report, reachable)) return 'unreachable';
  if (report.state === 'unhealthy') return 'unhealthy';
  return report.hasCheck === true || start.hasGate ? 'not-selected' : 'unchecked';
}

export function hasGaps({ keys, instances }: Gaps): boolean {
  return keys.length > 0 || instances.length > 0;
}

const whyTexts = {
  unreachable: 'unreachable',
  unhealthy: 'unhealthy',
  gone: 'gone',
  unchecked: 'no health check',
  'not-selected': 'has not baked it',
};

/** One sentence each for the untested keys, the unchecked instances, and those under other prefixes. Names in them are untrusted text. */
export function describeGaps({ keys, instances }: Gaps): string[] {
  const textOf = ({ name, region, prefix, why }: UntestedInstance): string =>
    `${name} (${region === null ? '' : `${region}, `}${why === 'other-prefix' ? `registered under ${prefix}` : whyTexts[why]})`;
  const namesOf = (test: (instance: UntestedInstance) => boolean): string =>
    listText([...new Set(instances.filter(test).map(textOf))]);
  const own = namesOf((instance) => !cannotTest(instance));
  const unchecked = namesOf(({ why }) => why === 'unchecked');
  const others = namesOf(({ why }) => why === 'other-prefix');
  return [
    ...(keys.length === 0 ? [] : [`untested: ${listText(keys)}${own === '' ? '' : `, which would reach ${own}`}`]),
    ...(unchecked === ''
      ? []
      : [`without a health check or a --gate, would pass even if the service is down: ${unchecked}`]),
    ...(others === '' ? [] : [`cannot be selected, and would get the change untested: ${others}`]),
  ];
}

/** Null unless the setting refuses these gaps. */
export function untestedFault(setting: RolloutSettings['untested'], gaps: Gaps): Fault | null {
  if (setting !== 'refuse' || !hasGaps(gaps)) return null;
  return {
    code: 'untested',
    reason: `the change is not tested everywhere, and --untested is refuse (${describeGaps(gaps).join('; ')})`,
  };
}
