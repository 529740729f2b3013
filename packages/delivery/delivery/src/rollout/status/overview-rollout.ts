import { isUnattended, readCurrentRollout, recordKey, timeOfVersion } from '@skerry/delivery-records';
import { controllerKeys, readAbort, readSummary, type ControllerKeys } from '../records/formats.ts';
import { listPage, outdated, type Source, type Versions } from './overview-sources.ts';

/* The last rollout of a prefix. The names and versions of its records tell most of its state, so no candidate or earlier value is read. */

export interface OpenState {
  readonly state: 'open';
  readonly id: string;
  readonly held: boolean;
  readonly unattended: boolean;
  /** The latest stage that has begun, from 1. Null before the first. */
  readonly stage: number | null;
  /** Null if the rollout's summary has not arrived. */
  readonly summary: { readonly message: string | null; readonly stageCount: number } | null;
}

export interface EndedState {
  readonly state: 'promoted' | 'aborted' | 'undone';
  readonly id: string;
  /** The version of the record that put it in this state. */
  readonly version: string;
  /** Why it was aborted. Absent until the abort has been read. */
  readonly reason?: string | null;
}

export type LastRollout = OpenState | EndedState | { readonly state: 'none' };

/** The versions of one transaction differ between partitions, but rarely by more than this. */
const transactionMsMax = 1_000;

function endingOf(versions: Versions, id: string): EndedState | null {
  const [promotion, abort] = [versions.get(`events/${id}/promotion`), versions.get(`events/${id}/abort`)];
  const undone = versions.get(`controller/undone/${id}`);
  // A promotion stands although an abort was concurrent.
  if (promotion !== undefined)
    return { id, state: undone === undefined ? 'promoted' : 'undone', version: undone ?? promotion };
  return abort === undefined ? null : { id, state: 'aborted', version: abort };
}

/** The last rollout, if the keys alone tell it. Null if a rollout may be open, which {@link readLastRollout} then decides. */
export function lastRolloutIn(versions: Versions): LastRollout | null {
  let newest = { id: '', version: '' };
  for (const [name, version] of versions) {
    const [, started] = /^events\/([^/]+)\/start$/.exec(name) ?? [];
    if (started !== undefined && endingOf(versions, started) === null) return null;
    // The summary is written together with `current`.
    const [, id] = /^controller\/summary\/([^/]+)$/.exec(name) ?? [];
    if (id !== undefined && version > newest.version) newest = { id, version };
  }
  const current = versions.get('current');
  if (current === undefined) return { state: 'none' };
  // A purge can rewrite the summary of any rollout, which then only looks like the newest.
  return timeOfVersion(newest.version) - timeOfVersion(current) > transactionMsMax
    ? null
    : endingOf(versions, newest.id);
}

export interface RolloutContext {
  /** The result of the previous read, whose unchanging parts are not read again. */
  readonly known: LastRollout | null;
  readonly hasHeartbeat: (id: string) => boolean;
  readonly isReachable: (region: string) => boolean;
  readonly nowMs: number;
}

/** Rejects with `FORBIDDEN` if the token may not read the prefix. */
export async function readLastRollout(source: Source, prefix: string, context: RolloutContext): Promise<LastRollout> {
  const keys = controllerKeys(prefix);
  const id = readCurrentRollout((await get(source, keys.current))?.value ?? null)?.id;
  if (id === undefined) return { state: 'none' };
  // A controller writes its heartbeat before its attendance record, and ends the rollout before it drops the heartbeat.
  // Reading in the order below therefore never mistakes a starting or finishing controller for a dead one.
  const attendance = await get(source, keys.attendance(id));
  const hasHeartbeat =
    context.hasHeartbeat(id) ||
    (await listPage(source, keys.heartbeat(id, ''), { limit: 1, keysOnly: true })).entries.length > 0;
  const versions = await listVersions(source, prefix);
  const ending = endingOf(versions, id);
  if (ending?.state === 'aborted') return { ...ending, reason: await readAbortReason(source, keys, id) };
  if (ending !== null) return ending;
  if (!versions.has(`events/${id}/start`)) return { state: 'none' };
  // The value of the start is not read, because it holds up to 512 KiB.
  const recordOf = (key: string): { value: Uint8Array | null; version: string } | undefined => {
    const version = versions.get(key.slice(recordKey('rollout', prefix).length));
    return version === undefined ? undefined : { value: null, version };
  };
  const unattended = isUnattended(id, {
    ...context,
    keys,
    hasHeartbeat,
    get: (key) => (key === keys.attendance(id) ? attendance : recordOf(key)),
  });
  const under = `controller/stage/${id}/`;
  const stages = [...versions.keys()].flatMap((name) =>
    name.startsWith(under) ? Number(name.slice(under.length)) : [],
  );
  const { known } = context;
  const summary = (known?.state === 'open' && known.id === id && known.summary) || (await readBrief(source, keys, id));
  const held = recordOf(keys.held(id)) !== undefined;
  return { state: 'open', id, held, unattended, stage: Math.max(0, ...stages) || null, summary };
}

/** Lists the versions of a prefix's rollout records. It stops at the selections, which sort last and grow with the fleet. */
async function listVersions(source: Source, prefix: string): Promise<Versions> {
  const [under, versions] = [recordKey('rollout', prefix), new Map<string, string>()];
  for (let after: string | null = ''; after !== null && after < `${under}selection/`;) {
    const page = await listPage(source, under, { after, limit: 256, keysOnly: true });
    for (const { key, version } of page.entries) versions.set(key.slice(under.length), version);
    after = page.next;
  }
  return versions;
}

async function readBrief(source: Source, keys: ControllerKeys, id: string): Promise<OpenState['summary']> {
  const summary = readSummary((await get(source, keys.summary(id)))?.value ?? null);
  return summary && { message: summary.message, stageCount: summary.stages.length };
}

async function readAbortReason(source: Source, keys: ControllerKeys, id: string): Promise<string | null> {
  const abort = readAbort((await get(source, keys.abort(id)))?.value ?? null);
  return abort?.instance === undefined ? (abort?.reason ?? null) : `${abort.instance.name}: ${abort.instance.reason}`;
}

async function get(
  { db, call }: Source,
  key: string,
): Promise<{ readonly value: Uint8Array | null; readonly version: string } | undefined> {
  const { value, version, timeout } = await db.get(key, { ...call, as: 'bytes' });
  if (timeout) throw outdated();
  return version === null ? undefined : { value, version };
}
