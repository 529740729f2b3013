import { rolloutKeys, type ChangeRule, type Protection } from '@skerry/delivery-records';
import type { Compare, KeyInterval } from '@skerry/protocol';
import type { ClientRequest } from '@skerry/replica';
import { changesOfStart, checkPromotion, malformed } from './promotion.ts';
import type { RecordReader } from './record-reader.ts';
import { directWrite, frozen, notGlobal, protectedBy, type Covered, type ErrorAnswer } from './refusals.ts';
import type { BindingRules } from './rule-table.ts';
import { skippedStageRefusal, startRefusal } from './staging.ts';
import type { Target } from './targets.ts';

type Operation = ClientRequest['operation'];

/** A refusal, the conditions with which a promotion may run, or null if the operation may run as it is. */
export type Verdict = ErrorAnswer | { readonly kind: 'promotion'; readonly compares: readonly Compare[] } | null;

export interface Sources {
  readonly table: BindingRules;
  readonly reader: RecordReader;
}

/** Decides whether the rules in force allow an operation (I31). A freeze takes precedence over a global protection, and that over a protection by rollouts. */
export async function judge(operation: Operation, targets: readonly Target[], sources: Sources): Promise<Verdict> {
  const { table, reader } = sources;
  const written = coveredIn(
    table,
    targets.flatMap((one) => (one.kind === 'keys' ? one.interval : [])),
  );
  const starts = targets
    .filter((one) => one.kind === 'start')
    .map((start) => ({ start, covered: coveredIn(table, candidateKeys(start.prefix, start.value)) }));
  const outright = outrightRefusal([...written, ...starts.flatMap(({ covered }) => covered)]);
  if (outright !== null) return outright;
  for (const { start, covered } of starts) {
    const conflict = await startRefusal(start, protectionsIn(covered), reader);
    if (conflict !== null) return conflict;
  }
  const promotions = targets
    .filter((one) => one.kind === 'promotion')
    .filter((one) => table.covering(one.interval).length > 0);
  const [promotion] = promotions;
  if (promotion === undefined) {
    const direct = strictest(written);
    return direct === undefined
      ? evidenceRefusal(operation, targets, sources)
      : protectedBy(direct, directWrite(direct.rule));
  }
  if (promotions.length > 1 || isQuorumless(operation)) {
    const around = coveredIn(table, [promotion.interval]);
    const first = strictest(around);
    const objection = malformed('it must be a consistent write of one promotion');
    return first === undefined ? outrightRefusal(around) : protectedBy(first, objection);
  }
  const { prefix, id } = promotion;
  const start = await reader.get(rolloutKeys(prefix).start(id));
  const covered = [...written, ...coveredIn(table, candidateKeys(prefix, start?.value))];
  const refusal = outrightRefusal(covered) ?? (await evidenceRefusal(operation, targets, sources));
  const protection = strictest(covered);
  if (refusal !== null || protection === undefined) return refusal;
  const skipped = start && (await skippedStageRefusal({ ...promotion, start }, protectionsIn(covered), reader));
  if (skipped !== null) return skipped;
  const protectedKeys = written.map(({ interval }) => interval.key);
  const checked = { operation, prefix, id, start, protectedKeys, rule: protection.rule };
  const result = await checkPromotion(checked, reader, () => table.nowMs());
  return 'reason' in result ? protectedBy(protection, result) : { kind: 'promotion', compares: result };
}

/** The refusal of a frozen key, or of a protected key outside of a promotion. It needs no read. */
export function directRefusal(targets: readonly Target[], table: BindingRules): ErrorAnswer | null {
  const written = coveredIn(
    table,
    targets.flatMap((one) => (one.kind === 'keys' ? one.interval : [])),
  );
  const direct = targets.some(({ kind }) => kind === 'promotion') ? undefined : strictest(written);
  return outrightRefusal(written) ?? (direct === undefined ? null : protectedBy(direct, directWrite(direct.rule)));
}

export function isQuorumless(operation: Operation): boolean {
  return 'consistent' in operation && !operation.consistent;
}

/** No instance runs a key outside the prefix, and a verdict on one would reveal rules that the caller may not see. */
function candidateKeys(prefix: string, start: Uint8Array | null | undefined): KeyInterval[] {
  return changesOfStart(start).flatMap(({ key }) => (key.startsWith(prefix) ? { key } : []));
}

function coveredIn(table: BindingRules, intervals: readonly KeyInterval[]): Covered<ChangeRule>[] {
  return intervals.flatMap((interval) => table.covering(interval).map((rule) => ({ rule, interval })));
}

/** The refusal by a rule that no rollout satisfies: the freeze that ends last, or else a global protection. */
function outrightRefusal(covered: readonly Covered<ChangeRule>[]): ErrorAnswer | null {
  const freezes = covered.flatMap(({ rule, interval }) => (rule.kind === 'freeze' ? { rule, interval } : []));
  const [last] = freezes.sort((a, b) => b.rule.untilMs - a.rule.untilMs);
  if (last !== undefined) return frozen(last);
  for (const { rule, interval } of covered)
    if (rule.kind === 'global') return protectedBy({ rule, interval }, notGlobal);
  return null;
}

/** The protection that requires the longest rollout. */
function strictest(covered: readonly Covered<ChangeRule>[]): Covered<Protection> | undefined {
  return protectionsIn(covered).sort((a, b) => b.rule.minRolloutMs - a.rule.minRolloutMs)[0];
}

function protectionsIn(covered: readonly Covered<ChangeRule>[]): Covered<Protection>[] {
  return covered.flatMap(({ rule, interval }) => (rule.kind === 'protection' ? { rule, interval } : []));
}

/** Without its abort, promotion or failures, a rollout whose start still exists could be promoted, or promoted again. */
async function evidenceRefusal(
  operation: Operation,
  targets: readonly Target[],
  { table, reader }: Sources,
): Promise<ErrorAnswer | null> {
  const byStart = new Map(
    targets.flatMap((one) => (one.kind === 'evidence' ? [[rolloutKeys(one.prefix).start(one.id), one] as const] : [])),
  );
  for (const [start, { interval, id }] of byStart) {
    const protection = strictest(coveredIn(table, [interval]));
    // Without a quorum, the node cannot tell whether the start exists.
    if (protection === undefined || (!isQuorumless(operation) && (await reader.get(start)) === null)) continue;
    const why = `so the abort, promotion and failures of the rollout ${id} stay for as long as its start does`;
    return protectedBy(protection, { reason: 'evidence', why });
  }
  return null;
}
