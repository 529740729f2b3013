import { equalBytes } from '@skerry/base';
import type { ChangeSet } from '../../change-set.ts';
import type { Plan } from '../../plan-types.ts';
import { haveSameSchemas } from '../../schema-change.ts';
import { expiryMs } from '../decisions/deadlines.ts';
import { findFailure } from '../decisions/evidence.ts';
import { decodeValue, type StartRecord } from '../records/formats.ts';
import { situationOf } from '../decisions/members.ts';
import type { RolloutRecords } from '../records/records.ts';
import { readCandidateSchemas } from '../ending/schemas.ts';
import { isUnattendedIn, reachableOf } from '../status/status.ts';
import { sleep, type RolloutStore } from '../records/store.ts';

/* An apply that runs again continues the rollout that an earlier run of the same change left behind. */

/** `attended`: a controller runs it, or was killed so recently that its heartbeat has not expired. */
export interface OwnRollout {
  readonly records: RolloutRecords;
  readonly start: StartRecord;
  readonly state: 'attended' | 'unattended' | 'held';
}

export interface PlannedChange {
  readonly plan: Plan;
  readonly changeSet: ChangeSet;
}

/** Finds the open rollout if its candidate equals the plan, and no instance has failed on it. */
export async function findOwnRollout(store: RolloutStore, planned: PlannedChange): Promise<OwnRollout | null> {
  if ((await store.get(store.keys.current)) === null) return null;
  const records = await store.read({ withReports: false });
  const { open: start } = records;
  if (start === null || !(await equalsPlan(store, start, planned))) return null;
  const { id } = start;
  const reachable = reachableOf(await store.regions());
  if (findFailure(situationOf(records, start, reachable)) !== null) return null;
  if (records.stored.has(records.keys.held(id))) return { records, start, state: 'held' };
  const isUnattended = isUnattendedIn(records, { id, reachable, nowMs: store.attribution().timeMs });
  return { records, start, state: isUnattended ? 'unattended' : 'attended' };
}

/** Waits for as long as the heartbeat of a killed controller can last. Resolves to the state at the end of the wait. */
export async function awaitUnattended(store: RolloutStore, planned: PlannedChange): Promise<OwnRollout | null> {
  const { pollMs } = store.waits;
  for (let waitedMs = pollMs; ; waitedMs += pollMs) {
    await sleep(store.db, pollMs, store.options.signal);
    const own = await findOwnRollout(store, planned);
    if (own?.state !== 'attended' || waitedMs >= expiryMs) return own;
  }
}

async function equalsPlan(
  store: RolloutStore,
  start: StartRecord,
  { plan, changeSet }: PlannedChange,
): Promise<boolean> {
  const changes = new Map(changeSet.changes.map((change) => [change.key, change]));
  if (start.recordVersion !== changeSet.recordVersion || start.changes.length !== changes.size) return false;
  const hasSameKeys = start.changes.every((change) => {
    const [planned, value] = [changes.get(change.key), decodeValue(change)];
    if (planned?.version !== change.replaces) return false;
    return value === null || planned.value === null ? value === planned.value : equalBytes(value, planned.value);
  });
  if (!hasSameKeys || start.schemas?.replaces !== plan.schemas?.version) return false;
  if (plan.schemas === undefined) return true;
  const schemas = await readCandidateSchemas(store, start.id);
  return schemas !== null && haveSameSchemas(schemas, plan.schemas.wanted);
}
