import { SkerryError } from '@skerry/client';
import { coverText, findFreeze } from '../../rules.ts';
import { expiryMs } from '../decisions/deadlines.ts';
import { Stop, writeAbort, writePromotion } from '../ending/endings.ts';
import { findFailure, tallyOf, toleratedIn } from '../decisions/evidence.ts';
import { readHold, type StartRecord } from '../records/formats.ts';
import { ungatedKeys, untestedFault } from '../decisions/gaps.ts';
import { headcountOf, headcountText, missingCount } from '../decisions/headcount.ts';
import { situationOf, type Situation } from '../decisions/members.ts';
import { StageObserver } from './observer.ts';
import { findObstacle, obstacleReason } from '../decisions/obstacles.ts';
import { conclude, requireOpen, type RolloutOutcome } from '../status/outcome.ts';
import { readProof } from '../fleet/promotion-evidence.ts';
import { listText, RolloutRefusal } from '../records/reasons.ts';
import type { RolloutRecords } from '../records/records.ts';
import { readCandidateRules } from './rule-watch.ts';
import { chooseAdditions } from '../decisions/selection.ts';
import type { RolloutSettings } from '../records/settings.ts';
import { reachableOf } from '../status/status.ts';
import { RolloutStore, type RolloutClient, type RolloutOptions } from '../records/store.ts';
import { readChanged } from '../fleet/read-instances.ts';

/* An operator's commands. Each rejects with the code `ROLLOUT` if the state of the prefix does not allow it. */

export interface CommandOptions extends RolloutOptions {
  /** Refuses unless this rollout is the open one, so that a button never acts on a rollout that its user has not seen. */
  readonly id?: string;
}

export interface PromoteOptions extends CommandOptions {
  /** Promotes without checking the instances. It never erases a hotfix, and obeys protections and freezes. */
  readonly force?: boolean;
  /** Replaces the setting that the rollout was started with. */
  readonly untested?: RolloutSettings['untested'];
  /** By default, instances that have stopped are replaced, and the call waits for the bake. If this is false, it refuses instead. */
  readonly replace?: boolean;
  /** Called with the names of the instances that the call selects. */
  readonly onAdded?: (names: readonly string[]) => void;
}

const remedy = 'resume or abort the rollout, or pass --force';

function requireNamed(records: RolloutRecords, { id }: CommandOptions): StartRecord {
  const start = requireOpen(records);
  if (id !== undefined && id !== start.id)
    throw new RolloutRefusal('not-open', `the rollout ${id} has ended, and another one is open`);
  return start;
}

/** Aborts the open rollout. It needs only the caller's region. */
export async function abortRollout(
  db: RolloutClient,
  prefix: string,
  options: CommandOptions & { readonly reason?: string } = {},
): Promise<RolloutOutcome> {
  const store = new RolloutStore(db, prefix, options);
  const records = await store.read();
  const start = requireNamed(records, options);
  const instance = findFailure(situationOf(records, start, null))?.instance;
  await writeAbort(store, start.id, {
    code: 'operator',
    reason: options.reason ?? 'an operator aborted the rollout',
    stage: records.lastStage(start)?.number ?? 0,
    ...(instance !== undefined && { instance }),
  });
  return conclude(store, start);
}

/** Promotes the open rollout if its last stage passes now, for which its instances must confirm their health again. */
export async function promoteRollout(
  db: RolloutClient,
  prefix: string,
  options: PromoteOptions = {},
): Promise<RolloutOutcome> {
  const store = new RolloutStore(db, prefix, options);
  const start = requireNamed(await store.read({ withReports: false }), options);
  const isForced = options.force === true;
  for (;;) {
    const present = await readPromotable(store, start, isForced);
    const situation = isForced ? present : await confirm(store, present, options);
    const proof = await readProof(store, situation);
    const { keys: untested } = proof.gaps;
    const fault = isForced ? null : untestedFault(options.untested ?? start.untested, proof.gaps);
    if (fault !== null)
      throw new RolloutRefusal(fault.code, `${fault.reason}; abort the rollout, or pass --untested warn`);
    const written = await writePromotion(store, situation, {
      ...(isForced && { forced: true }),
      ...(untested.length > 0 && { untested }),
    });
    if (written === 'promoted') return conclude(store, start, { proof });
    if (written !== 'changed') throw new RolloutRefusal(written.kind, obstacleReason(written));
  }
}

/** Refuses if the rollout has ended, or a hotfix prevents its promotion. */
async function readPromotable(store: RolloutStore, start: StartRecord, isForced: boolean): Promise<Situation> {
  const reachable = isForced ? reachableOf(await store.regions()) : await store.probe();
  const stored = await readChanged(store, start);
  const records = await store.read();
  requireNamed(records, { id: start.id });
  const obstacle = findObstacle(records, start, stored);
  if (obstacle?.kind === 'hotfix') throw new RolloutRefusal('hotfix', `${obstacleReason(obstacle)}; abort the rollout`);
  return situationOf(records, start, reachable);
}

/** Does what a controller does before its promotion, but leaves the rollout open if that fails. */
async function confirm(
  store: RolloutStore,
  situation: Situation,
  { replace, onAdded }: PromoteOptions,
): Promise<Situation> {
  const { start } = situation;
  const refusal = findShortfall(situation);
  if (refusal !== null) throw refusal;
  await requireUnfrozen(store, start);
  const observer = new StageObserver(store, start, {
    callMs: expiryMs,
    onStage: () => {},
    onTally: () => {},
    onAdditions: (names) => {
      if (replace !== false) return onAdded?.(names);
      const problem = `instances have stopped or started since the last stage, so ${listText(names)} must bake first`;
      throw new RolloutRefusal('incomplete', `${problem}; skerry rollout promote does that`);
    },
  });
  try {
    const evidence = await observer.gather();
    const { selected, stopped } = evidence.verdict.tally;
    if (selected === 0 && stopped > 0 && chooseAdditions(evidence, evidence.effects).size === 0)
      throw new RolloutRefusal(
        'incomplete',
        `all selected instances have stopped, and none can take their place; ${remedy}`,
      );
    const confirmed = await observer.awaitConfirmed();
    const { records, effects } = confirmed;
    const ungated = ungatedKeys(
      confirmed,
      effects,
      effects.decode(readHold(records.value(records.keys.held(start.id)))?.gated),
    );
    if (ungated.length === 0) return confirmed;
    throw new RolloutRefusal(
      'incomplete',
      `no instance ran ${listText(ungated)} when the gate passed, so it must run again; ${remedy}`,
    );
  } catch (error) {
    if (!(error instanceof Stop)) throw error;
    if (error.abort.code === 'superseded') requireNamed(await store.read({ withReports: false }), { id: start.id });
    throw new RolloutRefusal(error.abort.code, `${error.message}; ${remedy}`);
  } finally {
    observer.feed.close();
  }
}

/** Rejects as the node would reject the promotion, but before the candidate can reach a further instance. */
async function requireUnfrozen(store: RolloutStore, start: StartRecord): Promise<void> {
  const freeze = findFreeze(await readCandidateRules(store, start), store.attribution().timeMs);
  if (freeze?.rule.kind !== 'freeze') return;
  const { name: rule, message, untilMs } = freeze.rule;
  throw new SkerryError({
    code: 'FROZEN',
    detail: `${coverText(freeze)}. Promote the rollout after that, abort it, or pass --bypass REASON`,
    details: { rule, untilMs, ...(message !== null && { message }) },
  });
}

/** Returns the refusal if the current records already rule out a promotion, and otherwise null. */
function findShortfall(situation: Situation): RolloutRefusal | null {
  const { records, start, members } = situation;
  const { healthy, selected, pending, gone } = tallyOf(members);
  const stage = records.lastStage(start)?.number ?? 0;
  const failure = findFailure(situation);
  const incomplete = (problem: string): RolloutRefusal => new RolloutRefusal('incomplete', `${problem}; ${remedy}`);
  if (failure !== null) return new RolloutRefusal(failure.code, `${failure.reason}; abort the rollout`);
  if (stage < start.stages.length) return incomplete(`the rollout is in stage ${stage} of ${start.stages.length}`);
  const headcount = headcountOf(records, start.minInstances);
  if (members.length === 0 && missingCount(headcount) > 0)
    return new RolloutRefusal(
      'missing-instances',
      `no instance has run the change, and ${records.prefix} ${headcountText(headcount)}; start the instances, or pass --force`,
    );
  const isHeld = records.stored.has(records.keys.held(start.id));
  if (pending > 0 && !isHeld) return incomplete(`only ${healthy} of ${selected} selected instances are healthy`);
  if (members.some(({ state }) => state === 'lost') && gone > toleratedIn(start, selected))
    return new RolloutRefusal(
      'region-lost',
      `${gone} of ${selected} selected instances are gone or unreachable; ${remedy}`,
    );
  return start.hasGate && !isHeld ? incomplete('the gate of the last stage has not passed') : null;
}
