import { forEachLimited } from '@skerry/base';
import { SkerryError, type TxnAction } from '@skerry/client';
import type { ChangeSet } from '../change-set.ts';
import { DeliveryError } from '../errors.ts';
import { applyRecordKey, encodeRecord } from '../record.ts';
import { needsRollout } from '../rollout/starting/admission.ts';
import { readReach } from '../rollout/fleet/affected-instances.ts';
import { startProblem, type StartOptions } from '../rollout/starting/start.ts';
import { RolloutStore } from '../rollout/records/store.ts';
import { bypassFor } from '../rules.ts';
import { bypassOptionOf, explainForbidden, type Store } from '../store.ts';
import { olderCommitText, optionsFor, prepareTarget, settingsOf, skipOf } from './decisions.ts';
import { concurrentReads, type RepositoryClient } from './plan-repository.ts';
import type { RepositoryApplyOptions, RepositoryPlan, TargetPlan } from './run-types.ts';

/* Finds every reason to refuse a run before its first write, so that it does not stop between two environments. */

/** The transactions that would apply each target directly. A target that will be skipped, as for its drift, has none. */
export type PreparedTargets = ReadonlyMap<TargetPlan, readonly ChangeSet[]>;

/** Throws the {@link DeliveryError} with which `applyRepository` would refuse the whole plan, as far as that needs no request. */
export function prepareRepository(
  db: Pick<Store, 'limits'>,
  plan: RepositoryPlan,
  options: RepositoryApplyOptions = {},
): PreparedTargets {
  const late = options.allowOlder === true ? null : (plan.commitProblem ?? olderCommitText(plan));
  if (late !== null) throw new DeliveryError(plan.commitProblem === undefined ? 'OLDER_COMMIT' : 'NO_COMMIT', late);
  const prepared = new Map<TargetPlan, readonly ChangeSet[]>();
  const refusals: { readonly prefix: string; readonly error: DeliveryError }[] = [];
  for (const planned of plan.targets) {
    try {
      prepared.set(planned, prepareTarget(db, planned, { ...options, commit: plan.commit ?? undefined }));
    } catch (error) {
      if (!(error instanceof DeliveryError)) throw error;
      if (skipOf(error) !== null) prepared.set(planned, []);
      else refusals.push({ prefix: planned.target.prefix, error });
    }
  }
  const [first] = refusals;
  if (first === undefined) return prepared;
  const details = refusals.flatMap(({ prefix, error }) =>
    error.details.length > 0 ? error.details : `${prefix}: ${error.message}`,
  );
  const count = refusals.length === 1 ? first.prefix : `${refusals.length} targets`;
  throw new DeliveryError(first.error.code, `${count} cannot be applied`, [...new Set(details)]);
}

/** Rejects if the token lacks a right, or if a rollout is needed that cannot start. */
export async function preflight(
  db: RepositoryClient,
  prepared: PreparedTargets,
  options: RepositoryApplyOptions,
): Promise<void> {
  const writing = [...prepared].filter(([, parts]) => parts.length > 0);
  const [first] = writing;
  if (first !== undefined && options.skipSchema === true)
    await new RolloutStore(db, first[0].target.prefix, options).write(
      { else: [emptyRecord(first[1][0] as ChangeSet)] },
      { skipSchema: true },
    );
  const bytesOf = ([, [first]]: (typeof writing)[number]): number => first?.schemas?.value?.length ?? 0;
  await forEachLimited(writing, { ...concurrentReads, bytesOf, signal: options.signal }, async ([planned, parts]) => {
    const store = new RolloutStore(db, planned.target.prefix, options);
    await requireWritable(store, parts, bypassFor(planned.plan, options));
    const changes = parts.flatMap((part) => part.changes);
    const settings = settingsOf(planned, options);
    if (changes.length === 0 || settings === null) return;
    const staged = { plan: planned.plan, changes, settings };
    const obstacle = await findStartObstacle(store, planned, { ...options, settings });
    if (obstacle !== null && needsRollout(await readReach(store, staged), staged, options)) throw obstacle;
  });
}

/**
 * Tests the right to write without writing. The node authorizes and validates both branches of a transaction, and the
 * `else` branch of a transaction without conditions never runs.
 */
async function requireWritable(
  store: RolloutStore,
  [first]: readonly ChangeSet[],
  bypass: string | undefined,
): Promise<void> {
  if (first === undefined) return;
  const { prefix, schemas } = first;
  await store
    .write({ else: [emptyRecord(first)] }, bypassOptionOf({ bypass }))
    .catch((error: unknown) => explainForbidden(error, 'write', prefix));
  if (schemas === undefined) return;
  const write = schemas.value === null ? { delete: schemas.key } : { set: schemas.key, value: schemas.value };
  await store.write({ else: [write] });
}

function emptyRecord({ prefix, record }: ChangeSet): TxnAction {
  return { set: applyRecordKey(prefix), value: encodeRecord({ ...record, hashes: new Map() }) };
}

async function findStartObstacle(
  store: RolloutStore,
  planned: TargetPlan,
  options: RepositoryApplyOptions & Pick<StartOptions, 'settings'>,
): Promise<Error | null> {
  const { target, plan } = planned;
  const { settings } = options;
  const refusal = (problem: string): Error =>
    new DeliveryError('ROLLOUT', `${target.prefix} cannot be applied: ${problem}`);
  if ((options.regions ?? 1) !== 1)
    return refusal('a rollout cannot wait for regions; leave out --wait-regions, or pass --no-stages');
  if (settings.hasGate && options.gateOf === undefined)
    return refusal('its rollout has a gate, so the option gateOf is needed');
  const problem = startProblem(store, plan, optionsFor(planned, options));
  if (problem !== null) return refusal(problem);
  try {
    const watch = { cursor: '', ...(options.signal && { signal: options.signal }) };
    for await (const _ of store.db.watch(store.keys.probe, watch)) break;
    return null;
  } catch (error) {
    if (!(error instanceof SkerryError) || error.code !== 'FORBIDDEN') throw error;
    const detail = `a rollout needs "watch" on all of ${JSON.stringify(target.prefix)}; ${error.detail}`;
    return new SkerryError({ code: 'FORBIDDEN', detail });
  }
}
