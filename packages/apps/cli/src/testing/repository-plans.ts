import type {
  Plan,
  PlanEntry,
  RepositoryPlan,
  RolloutOutcome,
  Target,
  TargetPlan,
  TargetResult,
  TargetState,
} from '@skerry/delivery';

/* Builders of the plans and results that the output of the repository commands takes. */

export interface ChangeInput extends Partial<Pick<PlanEntry, 'action' | 'secret' | 'changedBy'>> {
  readonly path: string;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  /** The default is the path below a directory of the target's own. */
  readonly source?: string;
}

export interface TargetInput extends Partial<Pick<TargetPlan, 'unknownKeys' | 'warnings'>> {
  readonly plan?: Partial<Plan>;
  readonly target?: Partial<Target>;
}

export function targetPlan(prefix: string, changes: readonly ChangeInput[] = [], input: TargetInput = {}): TargetPlan {
  const entries = changes.map(({ path, from, to, action, secret = false, changedBy = null }): PlanEntry => ({
    key: prefix + path,
    action: action ?? (from === undefined ? 'create' : to === undefined ? 'delete' : 'update'),
    stored: from === undefined ? null : { value: Buffer.from(from), version: '1' },
    file: to === undefined ? null : Buffer.from(to),
    secret,
    changedBy,
  }));
  const present = changes.filter(({ to }) => to !== undefined);
  const target: Target = {
    prefix,
    entry: 0,
    variables: {},
    files: new Map(present.map(({ path, to = '' }) => [path, Buffer.from(to)])),
    sources: new Map(present.map(({ path, source }) => [path, source ?? `files/${prefix}${path}`])),
    directories: [],
    prune: true,
    schemas: [],
    rollout: {},
    problems: [],
    executables: [],
    isExcluded: () => false,
    isUnmanaged: () => false,
    isSecret: () => false,
    check: () => [],
    ...input.target,
  };
  const plan: Plan = {
    prefix,
    region: null,
    behind: false,
    entries,
    unchanged: new Map(),
    unmanaged: 0,
    problems: [],
    record: null,
    recordVersion: null,
    ...input.plan,
  };
  return { target, plan, order: 'unknown', unknownKeys: input.unknownKeys ?? [], warnings: input.warnings ?? [] };
}

export function repositoryPlan(targets: readonly TargetPlan[], rest: Partial<RepositoryPlan> = {}): RepositoryPlan {
  return { targets, commit: null, abandoned: [], warnings: [], ...rest };
}

export function targetResult(prefix: string, state: TargetState, rest: Partial<TargetResult> = {}): TargetResult {
  return { prefix, state, reason: null, message: null, written: 0, schemasChanged: false, rollout: null, ...rest };
}

/** By default, a promotion of one key that two instances ran. */
export function rolloutOutcome(prefix: string, rest: Partial<RolloutOutcome> = {}): RolloutOutcome {
  return {
    prefix,
    id: 'r1',
    state: 'promoted',
    reason: 'passed',
    author: null,
    message: null,
    timeMs: 0,
    stages: ['1', '100%'],
    stage: null,
    keyCount: 1,
    abort: null,
    promotion: null,
    failure: null,
    hasChanges: true,
    canUndo: false,
    healthy: 2,
    untested: [],
    gaps: { keys: [], instances: [] },
    unchecked: [],
    returned: [],
    returning: [],
    stuck: [],
    unknown: [],
    cutOff: [],
    selected: 2,
    unselected: 0,
    stopped: [],
    leftOut: [],
    backlog: { count: 0, groups: [] },
    ...rest,
  };
}

/** The result of a rollout whose first instance failed. */
export function abortedResult(prefix: string, name: string, reason: string): TargetResult {
  const rollout = rolloutOutcome(prefix, {
    state: 'aborted',
    reason: 'instance-failed',
    stage: 1,
    healthy: 0,
    selected: 1,
    unselected: 1,
    returned: [name],
    failure: { name, process: 'p', region: 'north', reason, afterMs: 2_000 },
  });
  return targetResult(prefix, 'failed', { reason: 'instance-failed', rollout });
}

export function times<Item>(count: number, itemAt: (index: number) => Item): Item[] {
  return Array.from({ length: count }, (_, index) => itemAt(index));
}
