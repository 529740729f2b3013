import type { ChangeSet } from '../../change-set.ts';
import type { KeyChange, Plan } from '../../plan-types.ts';
import { hashOf } from '../../record.ts';
import { findFailure } from '../decisions/evidence.ts';
import { readAbort, type AbortRecord, type ValueHash } from '../records/formats.ts';
import { situationOf } from '../decisions/members.ts';
import { readKnownReach } from '../fleet/affected-instances.ts';
import { listText, RolloutRefusal, verdictCodes, type AbortReason } from '../records/reasons.ts';
import type { RolloutRecords } from '../records/records.ts';
import { RolloutStore, type RolloutClient, type RolloutOptions } from '../records/store.ts';

/* A change that was stopped usually stays in git, so each later run must remember why it was stopped (I30). */

/** The ending of an earlier rollout that had some of the planned values. Its reason and author are untrusted text. */
export interface EarlierVerdict {
  readonly id: string;
  readonly code: AbortReason;
  readonly reason: string;
  readonly author: string | null;
  /** The keys that the plan changes as that rollout did. */
  readonly keys: readonly string[];
  /** True if that rollout had the planned changes, apart from keys that no instance would run, so that a new one needs the option `retry`. */
  readonly blocks: boolean;
}

export interface VerdictInput {
  readonly changes: readonly Pick<KeyChange, 'key' | 'value'>[];
  /** The hash of the commit that carries the changes. */
  readonly commit: string | undefined;
  /** False of the keys that no instance would run. By default, every key counts. */
  readonly isRun?: (key: string) => boolean;
}

export function hashesOf(changes: VerdictInput['changes']): ValueHash[] {
  return changes.map(({ key, value }) => ({ key, hash: value && hashOf(value) }));
}

/** Returns the newest verdict first. A later promotion of a value ends the verdicts on it. */
export function findVerdicts(
  records: RolloutRecords,
  { changes, commit, isRun = () => true }: VerdictInput,
): EarlierVerdict[] {
  const planned = new Map(hashesOf(changes).map(({ key, hash }) => [key, hash]));
  const promoted = new Set<string>();
  const verdicts: EarlierVerdict[] = [];
  let hasCommitFailed = false;
  for (const id of records.summaryIds) {
    const { hashes = [], commit: started } = records.summary(id) ?? {};
    const shared = hashes.filter(({ key, hash }) => planned.get(key) === hash).map(({ key }) => key);
    if (records.promotion(id) !== null) {
      if (!records.stored.has(records.keys.undone(id))) for (const key of shared) promoted.add(key);
      continue;
    }
    const [ending, keys] = [endingOf(records, id), shared.filter((key) => !promoted.has(key))];
    if (ending?.code === undefined || !verdictCodes.includes(ending.code) || keys.length === 0) continue;
    const { code, author, instance } = ending;
    // A plan is posted in pull requests, and the output of an instance's check can quote a secret.
    const reason = code === 'instance-failed' ? `${instance?.name ?? 'an instance'} reported a failure` : ending.reason;
    const same = new Set(shared);
    const differing = [...planned.keys(), ...hashes.map(({ key }) => key)].filter((key) => !same.has(key));
    // If one of its values is gone, the verdict stands only for values that instances would still run.
    const isSame = !differing.some(isRun) && (shared.length === hashes.length || keys.some(isRun));
    // Running a commit again retries its failure, and with it the earlier failures that it had overruled.
    hasCommitFailed ||= isSame && code !== 'operator' && [started, ending.commit ?? started].includes(commit);
    verdicts.push({ id, code, reason, author, keys, blocks: isSame && (code === 'operator' || !hasCommitFailed) });
  }
  return verdicts;
}

/** Reads the verdicts on the changes of a plan, if its drift were overwritten. It needs `read` on the prefix. */
export async function earlierVerdicts(
  db: RolloutClient,
  plan: Plan,
  options: RolloutOptions & Pick<VerdictInput, 'commit'>,
): Promise<EarlierVerdict[]> {
  const changes = plan.entries.flatMap(({ key, action, file, stored }) =>
    action === 'orphan' ? [] : { key, value: file, version: stored?.version ?? null },
  );
  const store = new RolloutStore(db, plan.prefix, options);
  if (changes.length === 0 || (await store.get(store.keys.current)) === null) return [];
  const input = { changes, commit: options.commit };
  // A fleet has many reports, which matter only if there is a verdict.
  if (findVerdicts(await store.read({ withReports: false }), input).length === 0) return [];
  const { records, isRun } = await readKnownReach(store, { plan, changes, settings: {} });
  const verdicts = findVerdicts(records, { ...input, isRun });
  // A change that has failed twenty times is named once.
  const named = new Set<string>();
  return verdicts.filter(({ keys, blocks }) => {
    const label = JSON.stringify([keys, blocks]);
    return !named.has(label) && named.add(label);
  });
}

/** A verdict outranks a concurrent abort, and a failure counts before any controller has aborted its rollout. */
function endingOf(records: RolloutRecords, id: string): Omit<AbortRecord, 'timeMs'> | null {
  const [abort, start] = [records.abort(id), records.start(id)];
  for (const code of verdictCodes) {
    const verdict = abort?.code === code ? abort : readAbort(records.value(records.keys.verdict(id, code)));
    if (verdict !== null) return verdict;
  }
  if (abort !== null || start === null) return abort;
  const failure = findFailure(situationOf(records, start, null));
  return failure && { ...failure, author: null };
}

export function requireNoVerdict(
  records: RolloutRecords,
  { retry, ...input }: VerdictInput & { readonly retry?: boolean | undefined },
): void {
  const verdict = findVerdicts(records, input).find(({ blocks }) => blocks);
  if (verdict === undefined || retry === true) return;
  throw rejection(records.prefix, verdict, '--retry to roll it out again');
}

/** Refuses a direct apply of a change that a rollout has stopped. That rollout got its stages from a flag, a protection or a manifest. */
export function requireNotRejected(
  parts: readonly ChangeSet[],
  verdicts: readonly EarlierVerdict[],
  { noStages, retry }: { readonly noStages?: boolean | undefined; readonly retry?: boolean | undefined },
): void {
  const [first] = parts;
  if (first === undefined || noStages === true || retry === true) return;
  const isWritten = (key: string): boolean => parts.some(({ changes }) => changes.some((one) => one.key === key));
  const verdict = verdicts.find(({ blocks, keys }) => blocks && keys.some(isWritten));
  if (verdict !== undefined) throw rejection(first.prefix, verdict, '--no-stages to write it directly');
}

function rejection(prefix: string, verdict: EarlierVerdict, remedy: string): RolloutRefusal {
  return new RolloutRefusal(
    'rejected',
    `this change of ${prefix} was stopped before: ${causeText(verdict)}. Revert or fix it, or pass ${remedy}`,
  );
}

/** A sentence for a plan that repeats values of an earlier rollout. */
export function verdictWarning(verdict: EarlierVerdict): string {
  return `the change of ${listText(verdict.keys)} was stopped before: ${causeText(verdict)}`;
}

function causeText({ id, code, reason, author }: EarlierVerdict): string {
  const ending = code === 'operator' ? `was aborted by ${author ?? 'an operator'}` : 'failed';
  return `the rollout ${id} ${ending} (${reason})`;
}
