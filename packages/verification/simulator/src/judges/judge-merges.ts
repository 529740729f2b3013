import type { RegionId } from '@skerry/base';
import { judgeKey, type PlainWrite, type Shown } from '@skerry/checkers';
import { parseFields } from '@skerry/protocol';
import type { ListEntry, ValueView } from '@skerry/replica';
import { wordOf } from '../clients/caller.ts';
import type { Journal, Update } from '../clients/journal.ts';
import { deletedSuffix } from '../clients/updates.ts';
import type { RunViolation } from '../violation.ts';

export interface Conflict {
  /** The region in which the conflict was recorded. */
  readonly region: RegionId;
  readonly key: string;
  readonly loser: string | null;
  readonly reason: string;
}

/** The final contents of the nodes. */
export interface Held {
  readonly lists: readonly { readonly node: string; readonly found: readonly ListEntry[] }[];
  readonly conflicts: readonly Conflict[];
}

/** Returns true for the keys that `clients/updates.ts` uses for types other than register. */
export function isTyped(key: string): boolean {
  return /^(multiRegister|counter|set|map|flag|document)-/.test(key);
}

/**
 * Checks I9 for all types except register, at the end of a run. All nodes must hold the same value, and it must match
 * the reference model's merge of the writes that clients made.
 */
export function checkMerges(journal: Journal, { lists, conflicts }: Held): RunViolation[] {
  const violations: RunViolation[] = [];
  const writes = new Map<string, PlainWrite[]>();
  for (const update of journal.updates) {
    if (update.outcome !== 'noEffect') writes.set(update.key, [...(writes.get(update.key) ?? []), plainOf(update)]);
  }
  const shownBy = lists.map(({ node, found }) => ({
    node,
    shown: new Map(found.filter(({ key }) => isTyped(key)).map((entry) => [entry.key, entry] as const)),
  }));
  const keys = new Set([...writes.keys(), ...shownBy.flatMap(({ shown }) => [...shown.keys()])]);
  for (const key of [...keys].sort()) {
    const views = new Map(shownBy.map(({ node, shown }) => [describe(shown.get(key)), node] as const));
    if (views.size > 1)
      violations.push({
        invariant: 'I9',
        message: `${key} is ${[...views].map(([view, node]) => `${view} on ${node}`).join(', ')}`,
      });
    if (key.endsWith(deletedSuffix)) continue;
    const mine = writes.get(key) ?? [];
    const type = mine[0]?.action.type;
    if (type === undefined) {
      violations.push({ invariant: 'I9', message: `${key} exists, but no client wrote it` });
      continue;
    }
    // A full multi-value register drops the oldest siblings, into the ledger.
    const isFull = conflicts.some((conflict) => conflict.key === key && conflict.reason === 'siblingLimit');
    // Skip a counter if a delete that was since forgotten discarded part of its sum. The ledger has its earlier state.
    if (type === 'counter' && conflicts.some((conflict) => conflict.key === key && conflict.reason === 'overwrote'))
      continue;
    for (const problem of judgeKey(
      { type, before: null, writes: mine, isolations: [] },
      shownOf(shownBy[0]?.shown.get(key)?.view),
    )) {
      if (!isFull || !problem.includes('is missing'))
        violations.push({ invariant: type === 'counter' ? 'I7' : 'I9', message: `${key}: ${problem}` });
    }
  }
  return violations;
}

function plainOf({
  key,
  action,
  region,
  consistent,
  invokedAt,
  acknowledgedAt,
  outcome,
  forsaken,
  receipt,
}: Update): PlainWrite {
  const isApplied = outcome === 'applied' && !forsaken && receipt?.state !== 'rejected';
  return {
    key,
    action,
    region,
    session: region,
    pinned: false,
    consistent,
    fromMs: invokedAt,
    isApplied,
    version: null,
    // A quorum-less write takes effect at its promotion, which may be at any later time.
    toMs: isApplied && consistent && acknowledgedAt !== null ? acknowledgedAt : Number.POSITIVE_INFINITY,
  };
}

function shownOf(view: ValueView | undefined): Shown | null {
  switch (view?.type) {
    case undefined:
    case 'register':
      return null;
    case 'boundedCounter':
    case 'counter':
      return { type: 'counter', total: BigInt(view.total) };
    case 'set':
      return { type: 'set', elements: new Set(view.elements.map(wordOf)) };
    case 'map':
      return { type: 'map', fields: new Map(Object.entries(parseFields(view.fields) as Record<string, string>)) };
    case 'flag':
      return { type: 'flag', enabled: view.enabled };
    case 'multiRegister':
      return { type: 'multi', values: new Set(view.values.map(wordOf)) };
    case 'document':
      return { type: 'multi', values: new Set(view.chunks.map(wordOf)) };
  }
}

function describe(entry: ListEntry | undefined): string {
  if (entry === undefined) return 'nothing';
  // Omit the causal context, because nodes may have compacted it differently.
  return `${entry.version} ${JSON.stringify(entry.view, (name, value: unknown) => (name === 'context' ? null : value instanceof Uint8Array ? wordOf(value) : value))}`;
}
