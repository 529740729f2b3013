import type { CallOptions, Response, TxnAction, TxnResponse } from '@skerry/client';
import { schemaKeys } from '@skerry/delivery-records';
import { apply, forget, type ApplyOptions, type ApplyResult } from '../apply.ts';
import { withBypassFallback } from '../bypass-fallback.ts';
import { DeliveryError } from '../errors.ts';
import { plan } from '../plan.ts';
import type { Plan, PlanEntry } from '../plan-types.ts';
import { applyRecordKey } from '../record.ts';
import { dropValues } from '../rollout/ending/cleanup.ts';
import { requireNoRollout } from '../rollout/records/guard.ts';
import { headcountOf } from '../rollout/decisions/headcount.ts';
import { listText, RolloutRefusal } from '../rollout/records/reasons.ts';
import { forgetInstances } from '../rollout/records/seen-marker.ts';
import { RolloutStore } from '../rollout/records/store.ts';
import { readOutsiders } from '../rollout/fleet/read-instances.ts';
import { catchUpWithRegions, unreachableText } from '../rollout/records/unreachable.ts';
import { bypassFor } from '../rules.ts';
import { bypassOptionOf, callOptionsOf, explainForbidden } from '../store.ts';
import { hidePrivateKeys } from '../worktree/generated.ts';
import { commitText, readCheckout } from './checkout.ts';
import { hasOtherManifest, mayLack } from './foreign-values.ts';
import type { RepositoryClient } from './plan-repository.ts';
import type { Repository } from './repository-types.ts';

/** The removal of an applied prefix. */
export interface Removal {
  /** It deletes the recorded keys and the schemas. Keys that no apply wrote stay. */
  readonly plan: Plan;
  /** The names of the instances that are still registered under the prefix, or read its keys from another prefix. */
  readonly instances: readonly string[];
  /** The regions whose applies and instances this region may not know. */
  readonly unreachable: readonly string[];
  readonly hasHadInstances: boolean;
}

export interface RemovalOptions extends CallOptions {
  readonly prefix: string;
  /** Removes the prefix although it was applied from a newer commit, another manifest or another git history. */
  readonly allowOlder?: boolean | undefined;
}

export interface RemoveOptions extends ApplyOptions {
  /** Removes the prefix although instances may still read it. */
  readonly force?: boolean | undefined;
}

/** Plans the removal of a prefix that the repository no longer has. Read the repository with `forRemoval`. */
export async function planRemoval(
  db: RepositoryClient,
  repository: Repository,
  options: RemovalOptions,
): Promise<Removal> {
  const { prefix } = options;
  if (repository.hasTarget(prefix))
    throw new DeliveryError(
      'BAD_PREFIX',
      `${prefix} is still a target, so the next apply would create it again; delete its directory or entry first`,
    );
  const planned = withHiddenValues(
    await plan(db, new Map(), { ...callOptionsOf(options), prefix, prune: true, schemas: [] }),
  );
  if (planned.record === null && planned.schemas === undefined)
    throw new DeliveryError('BAD_PREFIX', `${prefix} has no apply record, so there is nothing to remove`);
  if (options.allowOlder !== true) await requireOwnPrefix(repository, planned);
  return { plan: planned, ...(await readUsers(db, planned, options)) };
}

/** The manifest no longer names the directories of the prefix, so only the record knows which files were generated. */
function withHiddenValues(planned: Plan): Plan {
  const generated = new Set(planned.record?.generated?.map((path) => planned.prefix + path));
  const entries = planned.entries.map((entry): PlanEntry =>
    generated.has(entry.key) ? { ...entry, secret: true, generated: true } : entry,
  );
  return hidePrivateKeys({ ...planned, entries });
}

/** In an outdated checkout, on another branch and in another manifest, a newly added service looks like a deleted one. */
async function requireOwnPrefix(repository: Repository, planned: Plan): Promise<void> {
  const { prefix, record } = planned;
  if (record?.commit === undefined) return;
  const [checkout, commit] = [await readCheckout(repository), JSON.stringify(commitText(record.commit))];
  if (checkout === null)
    throw new DeliveryError(
      'NO_COMMIT',
      `${prefix} was applied from the commit ${commit}, but these files have no commit, so they may be older or incomplete. Run the command in a git checkout, or pass --allow-older`,
    );
  const order = await checkout.orderOf(record.commit);
  if (order === 'older')
    throw new DeliveryError(
      'OLDER_COMMIT',
      `${prefix} was applied from the newer commit ${commit}. Update the checkout, or pass --allow-older`,
    );
  if (await hasOtherManifest(planned, checkout))
    throw new DeliveryError(
      'OTHER_MANIFEST',
      `${prefix} was applied from the manifest ${record.manifest}. Name that manifest with --file, or pass --allow-older`,
    );
  if (!(await mayLack(checkout, record.commit))) return;
  // The manifest no longer names the directories of the prefix, so any file of the history counts.
  const values = planned.entries.flatMap(({ key, action, stored, generated }) =>
    action === 'delete' && stored?.value ? { key, value: stored.value, generated } : [],
  );
  // No history holds a generated value. If there are no others, only a common commit shows that this is the right repository.
  const tracked = values.filter(({ generated }) => generated !== true);
  const isRelated = ((await checkout.history?.basesWith(record.commit)) ?? []).length > 0;
  const sought = isRelated || tracked.length > 0 ? tracked : values;
  const unknown = (await checkout.history?.searchAnywhere(sought)) ?? [];
  const remedy =
    order === 'newer'
      ? 'Fetch the whole history with git fetch --unshallow'
      : isRelated
        ? 'Merge or rebase first'
        : 'Run the command in the repository and branch of that commit';
  if (unknown.length > 0)
    throw new DeliveryError(
      'DIVERGED',
      `${prefix} was applied from the commit ${commit}, which this history lacks, and no file here ever held the values of ${listText(unknown)}. ${remedy}, or pass --allow-older`,
    );
}

async function readUsers(
  db: RepositoryClient,
  { prefix, entries }: Plan,
  options: CallOptions,
): Promise<Omit<Removal, 'plan'>> {
  const store = new RolloutStore(db, prefix, options);
  const unreachable = await catchUpWithRegions(store);
  const changes = entries.map(({ key }) => ({ key, value: null, replaces: null }));
  const [records, outsiders] = await Promise.all([store.read(), readOutsiders(store, { id: '', changes })]);
  const names = [...records.instances, ...outsiders.map(({ report }) => report)].map(({ name }) => name);
  const hasHadInstances = headcountOf(records, undefined).expected > 0;
  return { instances: [...new Set(names)].sort(), unreachable, hasHadInstances };
}

/** Throws the refusal with which {@link removePrefix} protects the instances, whose configuration it would empty. */
export function requireUnused({ plan: { prefix }, instances, unreachable, hasHadInstances }: Removal): void {
  if (instances.length > 0)
    throw new RolloutRefusal(
      'instances-registered',
      `these instances still use ${prefix}, and would lose their configuration: ${listText(instances)}. Stop them, or pass --force`,
    );
  if (unreachable.length > 0 && hasHadInstances)
    throw new RolloutRefusal(
      'instances-registered',
      `${unreachableText(unreachable)}, and may have instances that still use ${prefix}. Wait for the region, or pass --force`,
    );
}

/** Deletes the recorded keys of a prefix, and then its schemas and its record. Running it again completes an interrupted removal. It refuses while instances are registered. */
export async function removePrefix(
  client: RepositoryClient,
  { plan: planned }: Removal,
  options: RemoveOptions = {},
): Promise<ApplyResult> {
  const db = withBypassFallback(client, options.bypass);
  const { schemas, ...keys } = planned;
  const { prefix } = planned;
  // An instance may have started since the plan.
  if (options.force !== true) requireUnused({ plan: planned, ...(await readUsers(db, planned, options)) });
  const store = new RolloutStore(db, prefix, options);
  const bypass = bypassOptionOf({ bypass: bypassFor(planned, options) });
  // This branch never runs. It refuses a token that could delete the keys, but not the schemas.
  if (schemas !== undefined)
    await store
      .write({ else: lastDeletes(prefix) }, bypass)
      .catch((error: unknown) => explainForbidden(error, 'write', prefix));
  const result = await apply(db, keys, { ...options, allowMassDelete: true });
  if (!result.valid) return result;
  await dropValues(store);
  const response: Response | TxnResponse | null =
    schemas === undefined
      ? await forget(db, prefix, options)
      : await forgetWithSchemas(db, prefix, { ...callOptionsOf(options), ...bypass });
  if (response === null || response.valid) return schemas === undefined ? result : { ...result, outcome: 'applied' };
  const { timeout, outcome = 'undecided', ticket, replicatedTo } = response;
  return {
    ...result,
    valid: false,
    timeout,
    outcome,
    ...(ticket !== undefined && { ticket }),
    ...(replicatedTo && { replicatedTo }),
  };
}

/** Like {@link forget}, but it also deletes the schemas. */
async function forgetWithSchemas(db: RepositoryClient, prefix: string, options: CallOptions): Promise<TxnResponse> {
  await requireNoRollout(db, prefix, options);
  await forgetInstances(db, prefix, callOptionsOf(options));
  // Some of these keys are usually absent, which must not make the call wait for other regions.
  return db.txn({ then: lastDeletes(prefix) }, { regions: 1, ...options });
}

/** The action `bypass` allows deleting schemas only in one transaction with the apply record. */
function lastDeletes(prefix: string): TxnAction[] {
  const { current, candidate, replaced } = schemaKeys(prefix);
  return [current, candidate, replaced, applyRecordKey(prefix)].map((key) => ({ delete: key }));
}
