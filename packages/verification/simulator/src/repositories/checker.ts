import type { Txn } from '@skerry/client';
import type { TargetResult } from '@skerry/delivery';
import { parseRecordKey, rolloutKeys, type RolloutStart } from '@skerry/delivery-records';
import type { Fleet } from '../fleet/fleet.ts';
import { openRollout, stateOf, type RegionState } from '../fleet/region-state.ts';
import { below, textOf, valuesText, type Changes } from '../fleet/values.ts';
import type { TargetShape } from './history.ts';
import type { Job } from './job.ts';
import type { Service } from './service.ts';

/** A rollout, as the transactions of all controllers and operators describe it. */
interface Attempt {
  readonly id: string;
  readonly prefix: string;
  readonly changes: Changes;
  /** The region in which it started. */
  readonly region: string;
  /** The commit that started it, and then any whose pipeline aborted it. */
  readonly commits: [number, ...number[]];
  /** The aborts that were sent, and not refused. */
  readonly aborts: Set<{ readonly code: string }>;
  /** Its change was promoted, or a command has accepted the risk of it since. */
  isPardoned: boolean;
}

const failureVerdicts: ReadonlySet<string> = new Set(['instance-failed', 'gate-failed']);

/**
 * Checks I30 against each transaction that a pipeline sends. It knows which instances really run, and what the pipeline's region had when
 * the pipeline began. It shares no decision with the product.
 */
export class RepositoryChecker {
  readonly attempts: Map<string, Attempt> = new Map();
  /** The prefixes whose instances have run for so long before the first fault that every region must remember them. */
  readonly seen: Set<string> = new Set();
  readonly #fleet: Fleet;
  readonly #services: readonly Service[];

  constructor(fleet: Fleet, services: readonly Service[]) {
    this.#fleet = fleet;
    this.#services = services;
  }

  /** Notes a transaction of a pipeline, or of an operator if `job` is null. Returns the function to call with its outcome. */
  sent({ then = [] }: Txn, job: Job | null): (isRefused: boolean) => void {
    const writes = new Map<string, string | null>();
    for (const action of then) {
      if ('set' in action) writes.set(action.set, textOf(action.value));
      else if ('delete' in action) writes.set(action.delete, null);
    }
    let [started, promoted]: (Attempt | undefined)[] = [];
    let forgetAbort = (): void => {};
    for (const [key, value] of writes) {
      const { prefix = '', name = '' } = parseRecordKey(key) ?? {};
      const [kind, id = '', event] = name.split('/');
      if (kind !== 'events' || value === null) continue;
      if (event === 'start' && job !== null) started = this.#begin(prefix, value, job);
      else if (event === 'promotion') promoted = this.attempts.get(id);
      else if (event === 'abort') forgetAbort = this.#abort(id, value, job);
    }
    if (promoted !== undefined) this.#pardon(promoted.prefix, promoted.changes);
    const problems = (job?.shape.targets ?? []).flatMap((target) => {
      const changes = started?.prefix === target.prefix ? started.changes : below(target.prefix, writes);
      if (job === null || changes.size === 0) return [];
      const verb =
        started !== undefined ? 'starts a rollout of' : promoted !== undefined ? 'promotes' : 'directly writes';
      const what = `${job.name} ${verb} ${valuesText(changes)} under ${target.prefix}`;
      this.#fleet.system.trace.line(what);
      const found = [
        foreignValue(changes, job),
        promoted === undefined ? this.#ignoredVerdict(target, changes, job) : null,
        started === undefined ? this.#skippedStages(target, { changes, promoted }, job) : null,
      ];
      return found.flatMap((problem) => (problem === null ? [] : [`${what}, but ${problem}`]));
    });
    return (isRefused) => {
      if (isRefused) forgetAbort();
      else for (const problem of problems) this.#fleet.violate('I30', problem);
    };
  }

  /** Checks the results of a pipeline that has ended. */
  ended(job: Job, results: readonly TargetResult[]): void {
    const after = stateOf(job.shape.world);
    for (const [at, { prefix, state, reason }] of results.entries()) {
      const earlier = results.slice(0, at).find((one) => !isDone(one));
      if (earlier !== undefined && state !== 'skipped' && state !== 'not-started')
        this.#fleet.violate('order', `${job.name} ran ${prefix}, although ${earlier.prefix} ended as ${earlier.state}`);
      const id = openRollout(job.before, prefix);
      const attempt = this.attempts.get(id ?? '');
      const startedBy = attempt?.commits[0] ?? Infinity;
      const hasFiles = (one: RegionState): boolean =>
        valuesText(below(prefix, one)) === valuesText(job.shape.revision.files);
      const isRevert = startedBy < job.shape.revision.number && hasFiles(job.before) && hasFiles(after);
      // Anti-entropy can bring the start of another region's rollout before its summary, which alone names the commit. The
      // pipeline then cannot tell a revert from an older commit, so it must refuse.
      const mayRefuse =
        attempt?.region !== job.shape.world.region && !job.before.has(rolloutKeys(prefix).summary(id ?? ''));
      const isLeft = state === 'unchanged' || (reason === 'open' && !mayRefuse);
      if (isRevert && isLeft && openRollout(after, prefix) === id)
        this.#fleet.violate('I30', `${job.name} left the rollout ${id} open, whose change its commit reverts`);
    }
  }

  #begin(prefix: string, value: string, { shape }: Job): Attempt {
    const { id, changes } = JSON.parse(value) as RolloutStart;
    const attempt: Attempt = {
      id,
      prefix,
      changes: below(prefix, new Map(changes.map((change) => [change.key, change.value]))),
      region: shape.world.region,
      commits: [shape.revision.number],
      aborts: new Set(),
      isPardoned: false,
    };
    this.attempts.set(id, attempt);
    return attempt;
  }

  /** Returns the function that takes the abort back. */
  #abort(id: string, value: string, job: Job | null): () => void {
    const abort = JSON.parse(value) as { code: string };
    this.#fleet.system.trace.line(`${job?.name ?? 'an operator'} sends an abort of ${id}: ${abort.code}`);
    this.attempts.get(id)?.aborts.add(abort);
    if (job !== null) this.attempts.get(id)?.commits.push(job.shape.revision.number);
    return () => void this.attempts.get(id)?.aborts.delete(abort);
  }

  #attemptsOf(prefix: string, changes: Changes): Attempt[] {
    return [...this.attempts.values()].filter(
      (one) => one.prefix === prefix && valuesText(one.changes) === valuesText(changes),
    );
  }

  #pardon(prefix: string, changes: Changes): void {
    for (const attempt of this.#attemptsOf(prefix, changes)) attempt.isPardoned ||= attempt.aborts.size > 0;
  }

  #ignoredVerdict({ prefix }: TargetShape, changes: Changes, { shape, before }: Job): string | null {
    if (shape.flag === 'retry' || shape.flag === 'no-stages') this.#pardon(prefix, changes);
    const keys = rolloutKeys(prefix);
    const attempts = this.#attemptsOf(prefix, changes);
    const isSameCommit = attempts.some(
      ({ aborts, commits }) => aborts.size > 0 && commits.includes(shape.revision.number),
    );
    const verdict = attempts.find(({ id, aborts, isPardoned }) => {
      if (isPardoned || !before.has(keys.abort(id)) || !before.has(keys.summary(id))) return false;
      const binding = [...aborts].filter(
        ({ code }) => code === 'operator' || (failureVerdicts.has(code) && !isSameCommit),
      );
      // Of several concurrent aborts, the job's region may have only some.
      return (
        binding.length === aborts.size ||
        binding.some(({ code }) => before.has(keys.controller(`verdict/${id}/${code}`)))
      );
    });
    return verdict === undefined
      ? null
      : `the rollout ${verdict.id} of that change ended with ${[...verdict.aborts].map(({ code }) => code).join(', ')}`;
  }

  #skippedStages(
    { prefix, rollout }: TargetShape,
    { changes, promoted }: { readonly changes: Changes; readonly promoted: Attempt | undefined },
    { shape, before, registered, listedReports }: Job,
  ): string | null {
    const keys = rolloutKeys(prefix);
    const reportsIn = (all: Iterable<string>): string[] => [...all].filter((key) => key.startsWith(keys.report('')));
    const now = stateOf(shape.world);
    // A report can expire, or be deleted by an eviction, before the pipeline counts the instances.
    const isFirst = below(prefix, before).size === 0 && !reportsIn(before.keys()).some((key) => now.has(key));
    if (shape.flag === 'no-stages' || isFirst) return null;
    if (rollout.hold === true) return 'the target has hold';
    if (promoted !== undefined && this.#services.some(({ candidates }) => candidates.has(promoted.id))) return null;
    const expected = rollout.minInstances ?? Number(this.seen.has(prefix) || before.has(keys.seen));
    // An eviction deletes the reports of a region, so its instances are not registered until they have noticed that.
    const isDeleted = ({ shape: { world } }: Service, key: string): boolean =>
      this.#fleet.system.evicted.has(world.region) && (!listedReports.has(key) || !now.has(key));
    // A target that expects no instance need not wait for a region whose reports it lacks.
    const reader = [...registered].find(
      ([service, key]) =>
        service.shape.prefix === prefix &&
        service.reportKey === key &&
        !isDeleted(service, key) &&
        (expected > 0 || before.has(key)) &&
        [...changes.keys()].some((path) => path.startsWith(`${service.shape.layer}/`)),
    )?.[0];
    if (reader !== undefined) return `${reader.shape.name} in ${reader.shape.world.region} runs that change untested`;
    const count = reportsIn(listedReports).length;
    return count < expected ? `the target expects ${expected} instances, and the pipeline has seen ${count}` : null;
  }
}

function foreignValue(changes: Changes, { shape: { revision } }: Job): string | null {
  const [path] = [...changes].find(([name, value]) => value !== (revision.files.get(name) ?? null)) ?? [];
  return path === undefined ? null : `its commit has ${revision.files.get(path) ?? 'no file'} for ${path}`;
}

/** True if the target has the files of the commit. */
export function isDone({ state }: TargetResult): boolean {
  return state === 'unchanged' || state === 'applied' || state === 'promoted';
}
