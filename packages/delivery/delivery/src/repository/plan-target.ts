import type { CallOptions, Page } from '@skerry/client';
import { prefixesAbove, type ChangeRule } from '@skerry/delivery-records';
import { violationText } from '@skerry/protocol';
import { findClashes } from '../clashes.ts';
import { DeliveryError, type DeliveryErrorCode } from '../errors.ts';
import { plan } from '../plan.ts';
import type { Plan, PlanEntry, Problem } from '../plan-types.ts';
import { hashOf } from '../record.ts';
import { readRules } from '../rules.ts';
import { callOptionsOf, inTime, type Store } from '../store.ts';
import { checkFiles } from './check.ts';
import type { Checkout } from './checkout.ts';
import { findForeignValues } from './foreign-values.ts';
import type { Target } from './repository-types.ts';
import type { TargetPlan } from './run-types.ts';

export interface TargetOptions extends CallOptions {
  readonly checkout: Checkout | null;
  /** By default, the plan reads them. */
  readonly rules?: readonly ChangeRule[];
}

/** The errors of a plan that a stored record causes: a damaged one, one that keeps changing, and that of a nested prefix. */
const recordErrors: ReadonlySet<DeliveryErrorCode> = new Set(['BAD_RECORD', 'BUSY', 'BAD_PREFIX']);

/** Plans one target as a single directory is planned, and adds the checks of a repository. */
export async function planTarget(db: Store, target: Target, options: TargetOptions): Promise<TargetPlan> {
  const { prefix, files, prune, isExcluded, isUnmanaged, schemas } = target;
  const call = callOptionsOf(options);
  const isGenerated = (path: string): boolean => target.generated?.has(path) === true;
  const planned = await plan(db, files, {
    ...call,
    prefix,
    prune,
    isExcluded,
    isGenerated,
    privateKeys: target.privateKeys,
    generated: target.isDeclared,
    isUnmanaged,
    schemas,
    rules: options.rules ?? (await readRules(db, options)),
  }).catch((error: unknown) => {
    if (!(error instanceof DeliveryError)) throw error;
    if (recordErrors.has(error.code)) return error;
    throw new DeliveryError(error.code, `${prefix}: ${error.message}`, error.details);
  });
  if (planned instanceof DeliveryError)
    return unplanned(target, planned.message, await checkWithSecrets(db, target, call));
  const pathOf = (key: string): string => key.slice(prefix.length);
  const unusable = new Set(target.problems.map(({ key }) => key));
  // The key of a file that cannot be used is excluded, but its file is not gone.
  const entries = withSecrets(target, planned.entries).filter(
    ({ key, action }) => action !== 'orphan' || ![key, ...prefixesAbove(key)].some((each) => unusable.has(each)),
  );
  const own = await checkWithSecrets(db, target, call);
  const unparsable = new Set(own.filter(isSyntaxError).map(({ key }) => key));
  const stored = planned.problems.filter((problem) => !isSyntaxError(problem) || !unparsable.has(problem.key));
  const clashesIn = (some: Plan): Problem[] => findClashes(some).filter(({ key }) => !unusable.has(key));
  // A clash that is already stored, or involves a key that no apply wrote, is no mistake of this commit, so it stops only this target.
  const managed = { ...planned, unmanagedKeys: [] };
  const existing = clashesIn({ ...managed, entries: planned.entries.filter((entry) => entry.stored !== null) });
  const clashes = clashesIn(managed).filter(({ key }) => !existing.some((clash) => clash.key === key));
  const storedClashes = clashesIn(planned).flatMap(({ key, message }) =>
    clashes.some((clash) => clash.key === key) ? [] : message,
  );
  const hasChanges = planned.schemas !== undefined || entries.some(({ action }) => action !== 'orphan');
  const problems = [...target.problems, ...own, ...stored, ...clashes];
  const applied = planned.record?.commit;
  const whole = { ...planned, entries, problems };
  const order = applied === undefined ? 'unknown' : ((await options.checkout?.orderOf(applied)) ?? 'unknown');
  return {
    target,
    plan: whole,
    unknownKeys: (planned.unmanagedKeys ?? []).filter((key) => !target.isUnmanaged(pathOf(key))),
    order,
    ...(await findForeignValues({ target, plan: whole }, options.checkout)),
    storedProblems: hasChanges ? storedClashes : [],
    warnings: [
      ...(hasChanges ? [] : storedClashes),
      ...(target.warnings ?? []),
      ...storedViolations(target, whole, 'orphan'),
      ...(await unmanagedViolations(db, target, { plan: whole, call })),
    ],
  };
}

/** The result for a target whose stored state cannot be compared with its files. */
function unplanned(target: Target, cause: string, own: readonly Problem[]): TargetPlan {
  const { prefix } = target;
  const nothing = { entries: [], unchanged: new Map(), unmanaged: 0, record: null, recordVersion: null };
  const empty = { prefix, region: null, behind: false, ...nothing, problems: [...target.problems, ...own] };
  return { target, plan: empty, unknownKeys: [], order: 'unknown', storedProblems: [cause], warnings: [] };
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

/** A file that was renamed out of a secret pattern still has the secret value of its old key. */
function withSecrets(target: Target, entries: readonly PlanEntry[]): PlanEntry[] {
  const isSecret = ({ key, secret }: PlanEntry): boolean => secret || target.isSecret(key.slice(target.prefix.length));
  const hashes = new Set(
    entries.filter(isSecret).flatMap(({ stored }) => (stored?.value?.length ? hashOf(stored.value) : [])),
  );
  return entries.map((entry) => {
    const isCopy = hashes.size > 0 && entry.file !== null && hashes.has(hashOf(entry.file));
    return isCopy || isSecret(entry) ? { ...entry, secret: true } : entry;
  });
}

/** Describes the stored values of these entries that the new schemas would reject, if the apply leaves them in place. */
export function storedViolations(target: Target, { entries, schemas }: Plan, action: PlanEntry['action']): string[] {
  if (schemas === undefined) return [];
  return entries.flatMap(({ key, stored, secret, action: own }) =>
    own === action ? violationOf(target, { key, value: stored?.value ?? null, secret }) : [],
  );
}

/**
 * Like `storedViolations`, for the keys that no apply wrote. The plan did not ask the node whether they are secret, so
 * they are treated as secret.
 */
async function unmanagedViolations(
  db: Store,
  target: Target,
  { plan: planned, call }: { readonly plan: Plan; readonly call: CallOptions },
): Promise<string[]> {
  if (planned.unmanaged === 0 || !planned.schemas?.wanted.length) return [];
  const unmanaged = new Set(planned.unmanagedKeys);
  const violations: string[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: Page<Uint8Array> = await db.list(target.prefix, { ...call, as: 'bytes', after, limit: 1_000 });
    for (const { key, value = null } of inTime(page, target.prefix, call).entries)
      if (unmanaged.has(key)) violations.push(...violationOf(target, { key, value, secret: true }));
    after = page.next;
  }
  return violations;
}

function violationOf(
  target: Target,
  { key, value, secret }: { readonly key: string; readonly value: Uint8Array | null; readonly secret: boolean },
): string[] {
  const violations = value === null ? [] : target.check(key.slice(target.prefix.length), value, { secret });
  const first = violations.find(({ schema }) => schema !== '');
  return first === undefined ? [] : [`the stored value does not pass the new schema: ${violationText(key, first)}`];
}
