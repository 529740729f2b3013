import { randomHex, utf8Length } from '@skerry/base';
import type { TxnAction } from '@skerry/client';
import { candidateLimits, schemaKeys } from '@skerry/delivery-records';
import { messageBytesMax } from '@skerry/protocol';
import { changeSetOf, requireValidFiles, type Decisions } from '../../change-set.ts';
import { isCiphertextOnly } from '../../encrypted/change.ts';
import { markEncrypted } from '../../encrypted/mark-plan.ts';
import { DeliveryError } from '../../errors.ts';
import type { KeyChange, Plan, PlanRule, SchemaChange, StoredValue } from '../../plan-types.ts';
import { applyRecordKey, encodeRecord, fitRecord, hashOf, type Attribution } from '../../record.ts';
import { bindingRules, bypassFor, coverText, findProtection, requireChangeable } from '../../rules.ts';
import { bypassOptionOf, limitsOf, type Store } from '../../store.ts';
import { admit, commitHashOf, type Admission, type AdmissionOptions } from './admission.ts';
import { encodeValue, type StartRecord, type SummaryRecord, type UndoEntry } from '../records/formats.ts';
import { findGaps, hasGaps, reachableChanges, untestedFault, type Gaps } from '../decisions/gaps.ts';
import { requireFixedStages, requireNoNestedReaders, requireStagesReach } from '../decisions/fixed-stages.ts';
import { situationOf } from '../decisions/members.ts';
import { behindText, listText, RolloutRefusal } from '../records/reasons.ts';
import { candidateWrite, undoEntry } from '../ending/schemas.ts';
import { chooseStage, findUnreachableStage } from '../decisions/selection.ts';
import { settingsProblem, stageText, type RolloutSettings } from '../records/settings.ts';
import { RolloutStore, type RolloutClient, type RolloutOptions } from '../records/store.ts';
import { readChanged, readOutsiders, readSurvey } from '../fleet/read-instances.ts';
import { hashesOf, requireNoVerdict, type VerdictInput } from './verdicts.ts';

export interface StartOptions extends RolloutOptions, Decisions, AdmissionOptions {
  readonly settings: RolloutSettings;
  /** Explains the change in the rollout's status, and after the promotion in the history. */
  readonly message?: string | undefined;
  /** Called before the start if keys or instances will stay untested. */
  readonly onGaps?: (gaps: Gaps) => void;
}

/** What a promotion writes. */
interface Candidate {
  readonly changes: readonly (KeyChange & { readonly stored: StoredValue | null; readonly secret: boolean })[];
  readonly schemas: SchemaChange | undefined;
  /** The new apply record, and the version of the one that it replaces. */
  readonly record: Uint8Array;
  readonly recordVersion: string | null;
  readonly message: string | null;
  /** The summary repeats the attribution of the apply record, by which an undo recognizes that record. */
  readonly by: Attribution;
  /** The hash of the commit that carries the change. */
  readonly commit: string | undefined;
  /** The reason for starting despite a protection or a freeze. */
  readonly bypass: string | undefined;
}

/** The start keeps the replaced values for an undo, and both must fit into one transaction. */
export const replacedBytesMax: number = 2 * 1_024 * 1_024;

/**
 * Stores the candidate, and returns the ID of its rollout. No instance sees it until `runRollout` selects one. It refuses a change that
 * was rejected before or is frozen, and a prefix with fewer instances than expected.
 */
export async function startRollout(db: RolloutClient, plan: Plan, options: StartOptions): Promise<string> {
  const store = new RolloutStore(db, plan.prefix, options);
  requireRulesAllowRollout(db, plan, options);
  const problem = startProblem(store, plan, options);
  if (problem !== null) throw new RolloutRefusal('invalid', problem);
  const { changes } = candidateOf(db, plan, options);
  const admission = await admit(store, { plan, changes, settings: options.settings }, options);
  return startAdmitted(store, { plan, ...admission }, options);
}

/** The part of {@link startRollout} that follows the admission. */
export async function startAdmitted(
  store: RolloutStore,
  { plan, reach, unchanged }: Admission & { readonly plan: Plan },
  options: StartOptions,
): Promise<string> {
  const { prefix, db } = store;
  const { settings } = options;
  const candidate = candidateOf(db, plan, options);
  const { changes, schemas, recordVersion, commit } = candidate;
  const isProtected = findProtection(plan, options) !== null;
  const mayBeEmpty = !reach.isAffected && (settings.hold || settings.minInstances === 0 || isProtected);
  const id = randomHex(db.runtime.random, 8);
  const start = startOf(candidate, { ...settings, id, region: plan.region, ...(mayBeEmpty && { mayBeEmpty }) });
  const problem = sizeProblem(candidate, start);
  if (problem !== null) throw new RolloutRefusal('invalid', problem);
  const rules = bindingRules(plan, options);
  await checkStages(store, start, { ...options, changes, commit, isRun: reach.isRun, rules, plan });
  const record = applyRecordKey(prefix);
  // This `else` branch never runs, but the node still refuses it if the prefix is nested with another managed prefix.
  // The rollout then fails now, instead of at its promotion.
  if (recordVersion === null) await store.write({ else: [{ set: record, value: candidate.record }] });
  const conditions = [unchanged, { key: record, version: recordVersion }];
  for (const { key, version } of changes) conditions.push({ key, version });
  if (schemas !== undefined) conditions.push({ key: schemaKeys(prefix).current, version: schemas.version });
  if (!(await store.write({ if: conditions, then: writesOf(store, candidate, start) }, bypassOptionOf(candidate))))
    throw new RolloutRefusal(
      'changed',
      `${prefix} changed after it was planned, or another rollout started; run the command again`,
    );
  return start.id;
}

/** Why a plan is too large for a rollout, or its settings are wrong; null if neither is the case. */
export function startProblem(store: RolloutStore, plan: Plan, options: StartOptions): string | null {
  const candidate = candidateOf(store.db, plan, options);
  return settingsProblem(options.settings) ?? sizeProblem(candidate, draftOf(candidate, plan, options));
}

/** Refuses a plan that no rollout may change, or that is protected and has other stages than the fixed ones, or is too large. It needs no request. */
export function requireRulesAllowRollout(db: Pick<Store, 'limits'>, plan: Plan, options: StartOptions): void {
  requireValidFiles(plan, options);
  requireChangeable(plan, options);
  const protection = findProtection(plan, options);
  if (protection === null) return;
  const remedy = 'Change --stages or --bake, or the manifest. In an emergency, pass --bypass REASON';
  requireFixedStages(bindingRules(plan, options), options.settings, remedy);
  const candidate = candidateOf(db, plan, options);
  const excess = limitProblem(candidate, draftOf(candidate, plan, options));
  if (excess !== null)
    throw new DeliveryError(
      'PROTECTED',
      `${coverText(protection)}, which allows only rollouts, but ${excess}. Split the change, or pass --no-stages --bypass REASON`,
    );
}

/** A start record of the same size as the real one. */
function draftOf(candidate: Candidate, { region }: Plan, { settings }: StartOptions): StartRecord {
  return startOf(candidate, { ...settings, id: '0'.repeat(16), region });
}

function candidateOf(db: Pick<Store, 'limits'>, plan: Plan, options: StartOptions): Candidate {
  const { author = null, message = null, wallClock = Date.now } = options;
  const by = { author, timeMs: wallClock(), message };
  const changeSet = changeSetOf(plan, options, by);
  if (changeSet === null || changeSet.changes.length === 0)
    throw new RolloutRefusal('invalid', 'the plan changes no key, so there is nothing to roll out');
  const entries = new Map(markEncrypted(plan).entries.map((entry) => [entry.key, entry]));
  const changes = changeSet.changes.map((change) => {
    const { stored = null, secret = true } = entries.get(change.key) ?? {};
    const values = { key: change.key, from: stored?.value ?? null, to: change.value };
    return { ...change, stored, secret: secret && !isCiphertextOnly(values) };
  });
  const { record, recordVersion } = changeSet;
  const encoded = encodeRecord(fitRecord(record, limitsOf(db).valueBytesMax));
  return {
    changes,
    schemas: plan.schemas,
    record: encoded,
    recordVersion,
    message,
    by,
    commit: commitHashOf(options),
    bypass: bypassFor(plan, options),
  };
}

function startOf(
  { changes, schemas, recordVersion, message }: Candidate,
  rest: RolloutSettings & Pick<StartRecord, 'id' | 'region' | 'mayBeEmpty'>,
): StartRecord {
  const encoded = changes.map(({ key, value, version, flags, secret }) => ({
    key,
    ...encodeValue(value),
    replaces: version,
    ...(flags !== undefined && { flags }),
    ...(secret && { secret }),
  }));
  const replacesSchemas = schemas && { schemas: { replaces: schemas.version } };
  const { untested = 'refuse' } = rest;
  return { ...rest, untested, changes: encoded, ...replacesSchemas, recordVersion, message, hasHeartbeat: true };
}

function sizeProblem(candidate: Candidate, start: StartRecord): string | null {
  const { changes, message } = candidate;
  if (utf8Length(message ?? '') > messageBytesMax) return `the message is longer than ${messageBytesMax} bytes`;
  const excess = limitProblem(candidate, start);
  if (excess !== null) return `${excess}; split the change, or apply it without stages`;
  const other = changes.find(({ stored }) => stored?.value === null);
  return other === undefined ? null : `${other.key} is not a register, so a rollout cannot replace it; delete it first`;
}

/** Names the limit of a rollout that the candidate exceeds, or returns null. */
function limitProblem({ changes }: Candidate, start: StartRecord): string | null {
  const { keysMax, bytesMax } = candidateLimits;
  if (changes.length > keysMax) return `a rollout changes at most ${keysMax} keys, not ${changes.length}`;
  const bytes = utf8Length(JSON.stringify(start));
  if (bytes > bytesMax) return `the candidate takes ${bytes} bytes, and the limit is ${bytesMax}`;
  const replaced = changes.reduce((sum, { stored }) => sum + (stored?.value?.length ?? 0), 0);
  if (replaced <= replacedBytesMax) return null;
  return `the candidate replaces ${replaced} bytes, and a rollout keeps at most ${replacedBytesMax} for an undo`;
}

/** Refuses a rollout whose stages cannot run, and names what it will leave untested. */
async function checkStages(
  store: RolloutStore,
  start: StartRecord,
  {
    onGaps,
    rules,
    plan,
    ...verdicts
  }: Pick<StartOptions, 'onGaps' | 'retry'> &
    VerdictInput & { readonly rules: readonly PlanRule[]; readonly plan: Plan },
): Promise<void> {
  const reachable = await store.probe();
  const records = await store.read();
  // The probe may have delivered an abort from another region.
  requireNoVerdict(records, verdicts);
  const situation = situationOf(records, start, reachable);
  for (const index of start.stages.keys()) {
    const fault = findUnreachableStage(situation, index + 1);
    if (fault !== null) throw new RolloutRefusal(fault.code, fault.reason);
  }
  const [stored, outsiders] = await Promise.all([readChanged(store, start), readOutsiders(store, start)]);
  const survey = await readSurvey(store, { records, start, stored, outsiders });
  const gaps = findGaps(situation, survey, reachableChanges(situation, survey.effects));
  const first = chooseStage(situation, survey.effects, 1);
  if (hasGaps(gaps)) onGaps?.(gaps);
  if ('code' in first) {
    if (plan.behind) throw new RolloutRefusal(first.code, `${first.reason}. Note that ${behindText}`);
    const others = gaps.instances.filter(({ why }) => why === 'other-prefix');
    const names = listText(others.map(({ name, prefix }) => `${name} (under ${prefix})`));
    const cause =
      others.length === 0
        ? ''
        : `. Only instances that register under ${store.prefix} can be selected, and these do not: ${names}`;
    throw new RolloutRefusal(first.code, first.reason + cause);
  }
  requireStagesReach(rules, gaps);
  requireNoNestedReaders(rules, store.prefix, outsiders);
  const fault = untestedFault(start.untested, gaps);
  if (fault !== null)
    throw new RolloutRefusal(fault.code, `${fault.reason}; repair those instances, or pass --untested warn`);
}

function writesOf(
  store: RolloutStore,
  { changes, schemas, record, by, commit, bypass }: Candidate,
  start: StartRecord,
): TxnAction[] {
  const { keys, prefix } = store;
  const { id, stages } = start;
  const summary: SummaryRecord = {
    ...by,
    region: start.region ?? store.region,
    stages: stages.map(stageText),
    keyCount: changes.length,
    commit,
    bypass,
    hashes: hashesOf(changes),
  };
  const undo = changes.map(({ key, value, stored }): UndoEntry => ({
    key,
    hash: value && hashOf(value),
    existed: stored !== null,
    ...(stored?.flags !== undefined && { flags: stored.flags }),
  }));
  if (schemas !== undefined) undo.push(undoEntry(prefix, schemas));
  return [
    { set: keys.start(id), value: JSON.stringify(start) },
    { set: keys.summary(id), value: JSON.stringify(summary) },
    { set: schemas ? keys.applyRecordWithSchemas(id) : keys.applyRecord(id), value: record },
    ...(schemas ? [candidateWrite(prefix, id, schemas)] : []),
    { set: keys.undo(id), value: JSON.stringify(undo) },
    ...changes.flatMap(({ stored }, index) =>
      stored?.value ? [{ set: keys.replaced(id, index), value: stored.value }] : [],
    ),
    { set: keys.current, value: JSON.stringify({ id }) },
  ];
}
