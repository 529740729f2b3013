import type { CallOptions } from '@skerry/client';
import { schemaKeys } from '@skerry/protocol';
import { apply, forget, type ApplyOptions, type ApplyResult } from '../apply.ts';
import { DeliveryError } from '../errors.ts';
import { plan } from '../plan.ts';
import type { Plan } from '../plan-types.ts';
import { dropValues } from '../rollout/cleanup.ts';
import { RolloutStore } from '../rollout/store.ts';
import { callOptionsOf } from '../store.ts';
import { commitText, readCheckout } from './checkout.ts';
import type { RepositoryClient } from './plan-repository.ts';
import type { Repository } from './repository-types.ts';

/** The removal of an applied prefix. */
export interface Removal {
  /** It deletes the recorded keys and the schemas. Keys that no apply wrote stay. */
  readonly plan: Plan;
  /** The names of the instances that are still registered under the prefix. */
  readonly instances: readonly string[];
}

export interface RemovalOptions extends CallOptions {
  readonly prefix: string;
  /** Removes the prefix although it was applied from a newer commit. */
  readonly allowOlder?: boolean | undefined;
}

/** Plans the removal of a prefix that the repository no longer has. */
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
  const planned = await plan(db, new Map(), { ...callOptionsOf(options), prefix, prune: true, schemas: [] });
  if (planned.record === null && planned.schemas === undefined)
    throw new DeliveryError('BAD_PREFIX', `${prefix} has no apply record, so there is nothing to remove`);
  const applied = options.allowOlder === true ? undefined : planned.record?.commit;
  // In an outdated checkout, a newly added service looks like a deleted one, and must not be removed.
  if (applied !== undefined && (await (await readCheckout(repository))?.orderOf(applied)) === 'older')
    throw new DeliveryError(
      'OLDER_COMMIT',
      `${prefix} was applied from the newer commit ${JSON.stringify(commitText(applied))}. Update the checkout, or pass --allow-older`,
    );
  const { instances } = await new RolloutStore(db, prefix, options).read();
  return { plan: planned, instances: [...new Set(instances.map(({ name }) => name))].sort() };
}

/** Deletes the recorded keys and the schemas of a prefix, and then its record. Running it again completes an interrupted removal. */
export async function removePrefix(
  db: RepositoryClient,
  { plan: planned }: Removal,
  options: ApplyOptions = {},
): Promise<ApplyResult> {
  const { prefix } = planned;
  const result = await apply(db, planned, { ...options, allowMassDelete: true });
  if (!result.valid) return result;
  const store = new RolloutStore(db, prefix, options);
  await dropValues(store);
  if (planned.schemas !== undefined) {
    const { candidate, replaced } = schemaKeys(prefix);
    await store.write({ then: [{ delete: candidate }, { delete: replaced }] });
  }
  const response = await forget(db, prefix, options);
  if (response === null || response.valid) return result;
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
