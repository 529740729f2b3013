import type { Commit, RepositoryPlan, TargetCheck, TargetPlan } from '@skerry/delivery';
import type { PrefixSchema } from '@skerry/delivery-records';
import { markedPlanJson } from '../../plan/plan-output.ts';
import { countsOf, invalidCount, timeOf, type OutputOptions } from '../../plan/plan-wording.ts';
import { schemaChangesOf } from './schema-changes.ts';
import { isChanged, printableTargets, sourceOf } from './targets.ts';

/** All selected targets, including the unchanged ones. */
export function repositoryPlanJson(plan: RepositoryPlan, options: OutputOptions): object {
  const { targets, commit, abandoned, abandonedUnderRules, unreachable = [], warnings } = plan;
  const totals = {
    targets: targets.length,
    changedTargets: targets.filter(isChanged).length,
    ...countsOf(targets.map((each) => each.plan)),
    invalid: targets.reduce((sum, each) => sum + invalidCount(each.plan), 0),
    schemas: targets.flatMap(schemaChangesOf).length,
    unknownKeys: targets.flatMap(({ unknownKeys }) => unknownKeys).length,
  };
  const listed = printableTargets(targets, options).map((each) => targetJson(each, options));
  return {
    commit: commitJson(commit),
    totals,
    targets: listed,
    abandoned,
    ...(abandonedUnderRules && { abandonedUnderRules }),
    unreachable,
    warnings,
  };
}

function targetJson(each: TargetPlan, options: OutputOptions): object {
  const { target, plan, unknownKeys, order, warnings, skip = null, verdicts = [] } = each;
  const schemas = schemaChangesOf(each).map(({ pattern, action, source = null, from, to }) => ({
    pattern,
    action,
    source,
    from: schemaJson(from),
    to: schemaJson(to),
  }));
  return {
    ...markedPlanJson(plan, options, (entry) => ({ source: sourceOf(each, entry) ?? null })),
    variables: target.variables,
    schemas,
    unknownKeys,
    warnings,
    lastCommit: commitJson(plan.record?.commit ?? null),
    order,
    skip,
    verdicts,
  };
}

function schemaJson(side: PrefixSchema | null): object | null {
  return side && { format: side.format, secret: side.secret, schema: side.schema };
}

function commitJson(commit: Commit | null): object | null {
  return (
    commit && { hash: commit.hash, subject: commit.subject, time: timeOf(commit.timeMs), modified: commit.modified }
  );
}

/** The result of `plan --offline`. */
export function repositoryCheckJson(checks: readonly TargetCheck[]): object {
  const targets = checks.map(({ target: { prefix, variables, files }, problems, warnings = [] }) => ({
    prefix,
    variables,
    files: files.size,
    problems,
    ...(warnings.length > 0 && { warnings }),
  }));
  const totals = {
    targets: targets.length,
    files: targets.reduce((sum, { files }) => sum + files, 0),
    invalid: targets.reduce((sum, target) => sum + invalidCount(target), 0),
  };
  return { offline: true, totals, targets };
}
