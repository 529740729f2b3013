import { SkerryError } from '@skerry/client';
import { servingRegion, type InstanceReport, type Trouble } from '@skerry/delivery-records';
import { backlogOf, isSwitching, noBacklog, type Backlog } from '../decisions/backlog.ts';
import { cleanUp } from '../ending/cleanup.ts';
import type { StartRecord } from '../records/formats.ts';
import { isReachable, situationOf, type Member, type Reachable, type Situation } from '../decisions/members.ts';
import { noProof, type Proof } from '../fleet/promotion-evidence.ts';
import { RolloutRefusal } from '../records/reasons.ts';
import type { RolloutRecords } from '../records/records.ts';
import { reachableOf, summaryOf, troubleOf, type RolloutSummary } from './status.ts';
import { sleep, type RolloutStore } from '../records/store.ts';

/** What became of the selected instances after an abort, by name. */
export interface Aftermath {
  /** The instances that have reported since the abort that they are healthy on stored values. */
  readonly returned: readonly string[];
  /** The instances that know of the abort, and wait for a slot to restart or are starting the stored version. */
  readonly returning: readonly string[];
  /** The instances that are unhealthy, or still run the candidate without being about to leave it. */
  readonly stuck: readonly { readonly name: string; readonly reason: string }[];
  /** The instances that have disappeared, are unreachable, or have not reported yet. */
  readonly unknown: readonly string[];
  /** The unreachable regions of selected instances, which may not have received the abort. */
  readonly cutOff: readonly string[];
}

export interface RolloutOutcome extends RolloutSummary, Proof, Aftermath, Pick<Trouble, 'vanished'> {
  readonly prefix: string;
  /** The number of instances that were selected, including those that stopped, and the number of other registered instances. */
  readonly selected: number;
  readonly unselected: number;
  /** The names of the selected instances that stopped cleanly. */
  readonly stopped: readonly string[];
  /** The regions that a stage left out because they were unreachable. */
  readonly leftOut: readonly string[];
  /** After a promotion, the instances that have yet to restart with the change. The command does not wait for them. */
  readonly backlog: Backlog;
}

interface Ending {
  readonly proof?: Proof | undefined;
  /** Records that a watch keeps up to date. They show when it is worth reading the whole fleet's reports again. */
  readonly followed?: RolloutRecords;
}

export function requireOpen(records: RolloutRecords): StartRecord {
  const { open, prefix, currentId } = records;
  if (open !== null) return open;
  const last = currentId === null ? null : summaryOf(records, currentId);
  const ended = last !== null && records.hasEnded(last.id) ? `; the last one was ${last.state}` : '';
  throw new RolloutRefusal('not-open', `no rollout of ${prefix} is open${ended}`);
}

/** Reports how a rollout ended, after giving its instances a moment to leave the candidate, and cleans up. */
export async function conclude(store: RolloutStore, start: StartRecord, ending: Ending = {}): Promise<RolloutOutcome> {
  const { id } = start;
  let [records, reachable]: [RolloutRecords, Reachable] = [await store.read(), null];
  if (records.open?.id !== id) {
    try {
      reachable = reachableOf(await store.regions());
      records = await settle(store, situationOf(records, start, reachable), ending.followed);
      await cleanUp(store);
    } catch (error) {
      // The rollout has ended, and the next one cleans up what is left.
      if (!(error instanceof SkerryError)) throw error;
    }
  }
  const summary = summaryOf(records, id);
  if (summary === null) throw new RolloutRefusal('lag', `the records of the rollout ${id} are not in this region`);
  const situation = situationOf(records, start, reachable);
  const selected = new Set(situation.members.map(({ process }) => process));
  // An instance that has registered again has received the change too.
  const departed = new Set(situation.members.filter(({ report }) => report === undefined).map(({ name }) => name));
  const isOther = ({ process, name }: InstanceReport): boolean => !selected.has(process) && !departed.has(name);
  const leftOut = new Set(start.stages.flatMap((_, index) => records.stage(id, index + 1)?.leftOut ?? []));
  const isAborted = summary.state === 'aborted';
  const { vanished } = troubleOf(records, reachable);
  return {
    ...summary,
    ...(vanished && !isAborted && { vanished }),
    ...(isAborted && summary.reason !== 'untested'
      ? noProof
      : (ending.proof ?? { ...noProof, untested: summary.untested })),
    ...(isAborted
      ? aftermathOf(situation)
      : { returned: onStoredValues(situation), returning: [], stuck: [], unknown: [], cutOff: [] }),
    prefix: store.prefix,
    selected: selected.size,
    unselected: records.instances.filter(isOther).length,
    stopped: namesOf(situation.members.filter(({ state }) => state === 'stopped')),
    leftOut: [...leftOut].sort(),
    backlog: summary.state === 'promoted' ? backlogOf(records.instances, reachable) : noBacklog,
  };
}

/** Waits until the instances have reported the end, or for a while. Returns the latest records. */
async function settle(
  store: RolloutStore,
  first: Situation,
  followed: RolloutRecords | undefined,
): Promise<RolloutRecords> {
  const { start, reachable } = first;
  const isPromoted = first.records.promotion(start.id) !== null;
  // A return includes a reload and a health check. A promotion only changes the reports.
  const checksMax = isPromoted ? 10 : 50;
  const isSettled = (records: RolloutRecords): boolean => {
    if (isPromoted) return records.instances.every((report) => knowsOfPromotion(report, records, start));
    return fatesOf(situationOf(withRoster(records, first.records), start, reachable)).every(({ isFinal }) => isFinal);
  };
  let { records } = first;
  for (let check = 1; check <= checksMax && !isSettled(records); check++) {
    await sleep(store.db, store.waits.settleCheckMs, store.options.signal);
    const isWorthReading = followed === undefined ? check <= 5 || check % 5 === 0 : isSettled(followed);
    if (isWorthReading || (check === checksMax && !isPromoted)) records = withRoster(await store.read(), records);
  }
  return records;
}

/** An instance with a budget must have reported since the promotion, so that the outcome can say whether it has yet to restart. */
function knowsOfPromotion(report: InstanceReport, records: RolloutRecords, { id }: StartRecord): boolean {
  const { keys } = records;
  if (report.maxUnavailable === undefined) return report.rollout !== id;
  const isLater = (records.version(keys.report(report.process)) ?? '') > (records.version(keys.promotion(id)) ?? '');
  if (report.waiting !== undefined && report.forCandidate !== true) return true;
  return isLater && report.rollout !== id;
}

/**
 * Copies the stages, selections and stop notices that `records` lacks from `earlier`. A cleanup by another process may
 * have deleted them, and they identify the selected instances.
 */
function withRoster(records: RolloutRecords, earlier: RolloutRecords): RolloutRecords {
  if (records === earlier) return records;
  const { keys } = records;
  const kinds = [keys.controller('stage/'), keys.selection(''), keys.stopped('')];
  for (const [key, stored] of earlier.stored)
    if (!records.stored.has(key) && kinds.some((under) => key.startsWith(under))) records.take(key, stored);
  return records;
}

/** The state of one selected instance after an abort. `isFinal` is true if the command does not wait for it to change. */
type Fate = { readonly name: string; readonly isFinal: boolean } & (
  | { readonly kind: 'returned' | 'returning' | 'unknown' }
  | { readonly kind: 'stuck'; readonly reason: string }
);

function fatesOf({ records, start, members, reachable }: Situation): Fate[] {
  const { successors } = records;
  const fateOf = ({ name, process, report: own }: Member): Fate => {
    const report = own ?? successors.get(process);
    if (report === undefined || !isReachable(report, reachable)) return { name, kind: 'unknown', isFinal: true };
    const { state, rollout, declines } = report;
    // A report proves a return only if it declines this rollout, or comes from a later registration. Any other report
    // may predate the candidate, whose reload can hang or kill the process.
    const isCurrent = declines === start.id || own === undefined;
    // A return that takes turns with other restarts can last for minutes.
    if (isCurrent && (rollout === start.id || state === 'baking') && isSwitching(report))
      return { name, kind: 'returning', isFinal: true };
    if (rollout === start.id) return { name, kind: 'stuck', reason: 'it still runs the change', isFinal: false };
    if (isCurrent && state === 'baking' && report.restartMs !== undefined)
      return { name, kind: 'returning', isFinal: false };
    if (!isCurrent || state === 'baking') return { name, kind: 'unknown', isFinal: false };
    if (state === 'healthy') return { name, kind: 'returned', isFinal: true };
    return { name, kind: 'stuck', reason: report.reason ?? 'it is unhealthy', isFinal: true };
  };
  return members.filter(({ state }) => state !== 'stopped').map(fateOf);
}

export function aftermathOf(situation: Situation): Aftermath {
  const fates = fatesOf(situation);
  const lost = situation.members.flatMap(({ report }) =>
    report && !isReachable(report, situation.reachable) ? [report] : [],
  );
  return {
    returned: namesOf(fates.filter(({ kind }) => kind === 'returned')),
    returning: namesOf(fates.filter(({ kind }) => kind === 'returning')),
    stuck: fates.flatMap((fate) => (fate.kind === 'stuck' ? [{ name: fate.name, reason: fate.reason }] : [])),
    unknown: namesOf(fates.filter(({ kind }) => kind === 'unknown')),
    cutOff: [...new Set(lost.map(servingRegion))].sort(),
  };
}

function onStoredValues({ members }: Situation): string[] {
  return namesOf(
    members.filter(({ report }) => report?.rollout === null && report.state === 'healthy' && !isSwitching(report)),
  );
}

function namesOf(named: readonly { readonly name: string }[]): string[] {
  return named.map(({ name }) => name).sort();
}
