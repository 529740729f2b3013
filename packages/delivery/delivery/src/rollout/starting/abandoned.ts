import { shellWord } from '@skerry/base';
import { SkerryError, type Client, type TxnCompare } from '@skerry/client';
import { timeOfVersion } from '@skerry/delivery-records';
import type { Decisions } from '../../change-set.ts';
import type { Plan, PlanEntry } from '../../plan-types.ts';
import { explainForbidden } from '../../store.ts';
import { cleanUp } from '../ending/cleanup.ts';
import { longestRestartMs } from '../decisions/deadlines.ts';
import { writeAbort, type AbortCause } from '../ending/endings.ts';
import { findFailure } from '../decisions/evidence.ts';
import type { StartRecord } from '../records/formats.ts';
import { requireNoRollout } from '../records/guard.ts';
import { situationOf, type Reachable } from '../decisions/members.ts';
import { RolloutRefusal } from '../records/reasons.ts';
import type { RolloutRecords } from '../records/records.ts';
import { isUnattendedIn, reachableOf, summaryOf, type RolloutSummary } from '../status/status.ts';
import { RolloutStore, type RolloutClient, type RolloutOptions } from '../records/store.ts';

/* A rollout that cannot succeed, or that nobody attends to, must not block the next change of its prefix. */

/** The git commit that a run's files come from. */
export interface Head {
  readonly hash: string;
  /** True only if git proves that the commit with this hash is an ancestor, and not the commit itself. */
  readonly descendsFrom: (hash: string) => Promise<boolean>;
}

export interface TakeoverOptions {
  /** A rollout remembers this commit. A later commit that restores the stored values aborts the rollout. */
  readonly head?: Head | undefined;
  /** Aborts any open rollout of the prefix first, for emergencies. */
  readonly abortOpen?: boolean | undefined;
  /** Called after an open rollout was aborted to make way. */
  readonly onAborted?: (summary: RolloutSummary) => void;
}

interface WayOptions extends TakeoverOptions {
  /** The result of {@link restoredKeys}. */
  readonly restores?: (key: string) => boolean;
}

/** Returns a test of whether a run changes nothing, and its files agree with the stored state of a key. */
export function restoredKeys(
  { prefix, entries, schemas }: Plan,
  { drift, isExcluded }: Pick<Decisions, 'drift'> & { readonly isExcluded?: ((path: string) => boolean) | undefined },
): (key: string) => boolean {
  const stays = ({ action }: PlanEntry): boolean => action === 'orphan' || (action === 'drift' && drift === 'keep');
  if (schemas !== undefined || !entries.every(stays)) return () => false;
  return (key) => isExcluded?.(key.slice(prefix.length)) !== true && entries.every((entry) => entry.key !== key);
}

interface Way {
  /** A transaction condition that holds only while no further rollout has started. */
  readonly unchanged: TxnCompare;
  readonly aborted: StartRecord | null;
}

/** A direct apply also accepts a client with only some methods. Such a client cannot abort a rollout. */
function isRolloutClient(db: Pick<Client, 'get'>): db is RolloutClient {
  return 'entries' in db && 'runtime' in db;
}

/** Refuses if a rollout of the prefix is open, unless it is abandoned or reverted, or `abortOpen` is set. It then aborts that rollout. */
export async function makeWay(
  db: Pick<Client, 'get'>,
  prefix: string,
  options: RolloutOptions & WayOptions,
): Promise<Way> {
  try {
    return { unchanged: await requireNoRollout(db, prefix, options), aborted: null };
  } catch (error) {
    if (!(error instanceof RolloutRefusal) || !isRolloutClient(db)) throw error;
  }
  const store = new RolloutStore(db, prefix, options);
  const aborted = await abortOpen(store, options).catch((error: unknown) => explainForbidden(error, 'write', prefix));
  return { unchanged: await requireNoRollout(db, prefix, options), aborted };
}

async function abortOpen(store: RolloutStore, options: WayOptions): Promise<StartRecord | null> {
  const { abortOpen: isEmergency } = options;
  // The probe waits for other regions' writes, which may include a controller's heartbeat. `abortOpen` skips this wait.
  const reachable = isEmergency === true ? null : await store.probe();
  const nowMs = isEmergency === true ? 0 : await store.probedMs();
  const records = await store.read();
  const { open: start } = records;
  if (start === null) return null;
  const emergency = { code: 'abort-open', reason: 'a later apply was given --abort-open' } as const;
  const cause =
    abandonment(records, start, { reachable, nowMs }) ??
    (await reversion(records, start, options)) ??
    (isEmergency === true ? emergency : null);
  if (cause === null) {
    if (!isUnattendedIn(records, { id: start.id, reachable, nowMs })) return null;
    const seconds = Math.ceil((dueMsOf(records, start) - nowMs) / 1_000);
    throw new RolloutRefusal(
      'open',
      `a rollout of ${store.prefix} is open, and unattended; see skerry rollout status ${shellWord(store.prefix)}, pass --abort-open to abort it, or apply again after its deadline in ${seconds} s`,
    );
  }
  return (await takeOver(store, { records, start, cause }, options)) ? start : null;
}

/** Aborts a rollout to make way for another change. Returns false if the rollout had ended already. */
export async function takeOver(
  store: RolloutStore,
  {
    records,
    start,
    cause,
  }: { readonly records: RolloutRecords; readonly start: StartRecord; readonly cause: AbortCause },
  { onAborted }: TakeoverOptions,
): Promise<boolean> {
  if (!(await writeAbort(store, start.id, { ...cause, stage: records.lastStage(start)?.number ?? 0 }))) return false;
  const summary = summaryOf(await store.read({ withReports: false }), start.id);
  if (summary !== null) onAborted?.(summary);
  return true;
}

/** Aborts the open rollout only if the run's commit has reverted it. */
export async function abortReverted(store: RolloutStore, options: WayOptions): Promise<void> {
  if ((await store.get(store.keys.current)) === null) return;
  const records = await store.read({ withReports: false });
  const { open: start } = records;
  const cause = start && (await reversion(records, start, options));
  if (start !== null && cause !== null && (await takeOver(store, { records, start, cause }, options)))
    await tidyUp(store.db, store.prefix, store.options);
}

/** A promotion would store a change that git no longer has. Returns null unless the run's commit has reverted the rollout. */
async function reversion(
  records: RolloutRecords,
  { id, changes }: StartRecord,
  { head, restores }: WayOptions,
): Promise<AbortCause | null> {
  const commit = records.summary(id)?.commit;
  if (head === undefined || commit === undefined || !changes.every(({ key }) => restores?.(key) === true)) return null;
  const reason = `the commit ${head.hash.slice(0, 7)} has reverted its change`;
  return (await head.descendsFrom(commit)) ? { code: 'reverted', reason } : null;
}

/** Why the next apply aborts the open rollout; null if it does not. */
export function abandonment(
  records: RolloutRecords,
  start: StartRecord,
  { reachable, nowMs }: { readonly reachable: Reachable; readonly nowMs: number },
): AbortCause | null {
  const failure = findFailure(situationOf(records, start, reachable));
  if (failure !== null) return failure;
  if (nowMs < dueMsOf(records, start) || !isUnattendedIn(records, { id: start.id, reachable, nowMs })) return null;
  return { code: 'unattended', reason: 'its controller had stopped, and its deadline had passed' };
}

/** The deadline runs from the last step of a controller, and includes the time for a restart. */
function dueMsOf(records: RolloutRecords, start: StartRecord): number {
  const { keys } = records;
  const steps = [
    keys.start(start.id),
    keys.stage(start.id, records.lastStage(start)?.number ?? 0),
    ...[...records.selected(start)].map((process) => keys.selection(process)),
  ];
  const lastMs = steps.reduce((latest, key) => Math.max(latest, timeOfVersion(records.version(key) ?? '')), 0);
  return lastMs + start.deadlineMs + longestRestartMs(records.instances);
}

/** Rejects as an apply would because of an open rollout, but writes nothing. */
export async function checkWay(
  db: RolloutClient,
  prefix: string,
  options: RolloutOptions & WayOptions = {},
): Promise<void> {
  try {
    await requireNoRollout(db, prefix, options);
  } catch (error) {
    if (!(error instanceof RolloutRefusal)) throw error;
    const store = new RolloutStore(db, prefix, options);
    const [records, regions] = await Promise.all([store.read(), store.regions()]);
    const known = { reachable: reachableOf(regions), nowMs: store.attribution().timeMs };
    const { open } = records;
    if (open !== null && (abandonment(records, open, known) ?? (await reversion(records, open, options))) === null)
      throw error;
  }
}

/** Cleans up after an apply that has aborted a rollout. If that fails, the next rollout makes up for it. */
export async function tidyUp(db: Pick<Client, 'get'>, prefix: string, options: RolloutOptions): Promise<void> {
  try {
    if (isRolloutClient(db)) await cleanUp(new RolloutStore(db, prefix, options));
  } catch (error) {
    if (!(error instanceof SkerryError)) throw error;
  }
}
