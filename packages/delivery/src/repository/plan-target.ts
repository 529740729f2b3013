import type { CallOptions } from '@skerry/client';
import { violationText } from '@skerry/protocol';
import { findClashes } from '../clashes.ts';
import { DeliveryError } from '../errors.ts';
import { plan } from '../plan.ts';
import type { Plan, PlanEntry, Problem } from '../plan-types.ts';
import { callOptionsOf, type Store } from '../store.ts';
import { checkFiles } from './check.ts';
import type { Checkout } from './checkout.ts';
import type { Target } from './repository-types.ts';
import type { TargetPlan } from './run-types.ts';

export interface TargetOptions extends CallOptions {
  readonly checkout: Pick<Checkout, 'orderOf'> | null;
}

/** Plans one target as a single directory is planned, and adds the checks of a repository. */
export async function planTarget(db: Store, target: Target, options: TargetOptions): Promise<TargetPlan> {
  const { prefix, files, prune, isExcluded, schemas } = target;
  const call = callOptionsOf(options);
  const planned = await plan(db, files, { ...call, prefix, prune, isExcluded, schemas }).catch((error: unknown) => {
    if (!(error instanceof DeliveryError) || error.message.includes(prefix)) throw error;
    throw new DeliveryError(error.code, `${prefix}: ${error.message}`, error.details);
  });
  const pathOf = (key: string): string => key.slice(prefix.length);
  const entries = planned.entries.map((entry) =>
    target.isSecret(pathOf(entry.key)) ? { ...entry, secret: true } : entry,
  );
  const own = await checkWithSecrets(db, target, call);
  const unparsable = new Set(own.filter(isSyntaxError).map(({ key }) => key));
  const stored = planned.problems.filter((problem) => !isSyntaxError(problem) || !unparsable.has(problem.key));
  const problems = [...target.problems, ...own, ...stored, ...findClashes(planned)];
  const applied = planned.record?.commit;
  const whole = { ...planned, entries, problems };
  return {
    target,
    plan: whole,
    unknownKeys: (planned.unmanagedKeys ?? []).filter((key) => !target.isUnmanaged(pathOf(key))),
    order: applied === undefined ? 'unknown' : ((await options.checkout?.orderOf(applied)) ?? 'unknown'),
    warnings: storedViolations(target, whole, 'orphan'),
  };
}

function isSyntaxError({ violation }: Problem): boolean {
  return violation?.rule === 'syntax';
}

/** An operator's schema can make a file secret, which only the node knows. */
async function checkWithSecrets(db: Store, target: Target, { regions: _, ...call }: CallOptions): Promise<Problem[]> {
  const problems = checkFiles(target);
  const keys = [...new Set(problems.map(({ key }) => key))];
  if (keys.length === 0) return problems;
  const results = await db.validate(
    keys.map((key) => ({ key, value: null })),
    call,
  );
  const secrets = new Set(keys.filter((_key, at) => results[at]?.secret !== false));
  return secrets.size === 0 ? problems : checkFiles(target, secrets);
}

/** Describes the stored values of these entries that the new schemas would reject, if the apply leaves them in place. */
export function storedViolations(target: Target, { entries, schemas }: Plan, action: PlanEntry['action']): string[] {
  if (schemas === undefined) return [];
  return entries.flatMap(({ key, stored, secret, action: own }) => {
    if (own !== action || stored?.value == null) return [];
    const violations = target.check(key.slice(target.prefix.length), stored.value, { secret });
    const first = violations.find(({ schema }) => schema !== '');
    return first === undefined ? [] : [`the stored value does not pass the new schema: ${violationText(key, first)}`];
  });
}
