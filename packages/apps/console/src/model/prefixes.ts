import type { Commit, PrefixOverview } from '@skerry/delivery';
import { hasTrouble } from '@skerry/delivery-records';

/* The order, totals and filter of the overview on the Rollouts page. */

export const groups = ['all', 'problems', 'open', 'other-commit'] as const;
export type Group = (typeof groups)[number];

export interface PrefixFilter {
  readonly group: Group;
  /** Each word must occur in the prefix or the commit's subject, or begin the commit's hash. */
  readonly text: string;
}

export interface PrefixRow extends PrefixOverview {
  readonly commit: Commit | null;
  readonly hasProblem: boolean;
  /** True if the prefix has a commit, and it is not the most common commit. */
  readonly isOnOtherCommit: boolean;
}

export interface PrefixTable {
  /** Problems come first, then open rollouts, then other commits. Equally urgent rows keep their order. */
  readonly rows: readonly PrefixRow[];
  /** The commit that the most prefixes are on. The later commit wins a tie. */
  readonly common: { readonly commit: Commit; readonly count: number } | null;
}

type Test = (overview: PrefixOverview) => boolean;

/** From the most to the least urgent. */
const problems: readonly Test[] = [
  ({ rollout }) => rollout.state === 'open' && (rollout.failure !== null || rollout.unattended),
  ({ unhealthy }) => unhealthy > 0,
  hasTrouble,
  ({ instances, expected }) => instances < expected,
  ({ rollout }) => rollout.state === 'aborted' && rollout.isUnresolved,
  ({ unknown, applied }) => unknown > 0 || applied === 'unreadable',
];

const members: Readonly<Record<Group, (row: PrefixRow) => boolean>> = {
  all: () => true,
  problems: ({ hasProblem }) => hasProblem,
  open: ({ rollout }) => rollout.state === 'open',
  'other-commit': ({ isOnOtherCommit }) => isOnOtherCommit,
};

export function tableOf(prefixes: readonly PrefixOverview[]): PrefixTable {
  const common = commonCommit(prefixes);
  const rows = prefixes.map((overview): PrefixRow => {
    const commit = commitOf(overview);
    const isOnOtherCommit = commit !== null && commit.hash !== common?.commit.hash;
    return { ...overview, commit, isOnOtherCommit, hasProblem: problems.some((test) => test(overview)) };
  });
  const order = [...problems, members.open, members['other-commit'], members.all];
  const ranked = rows.map((row) => ({ row, rank: order.findIndex((test) => test(row)) }));
  return { common, rows: ranked.sort((a, b) => a.rank - b.rank).map(({ row }) => row) };
}

function commitOf({ applied }: PrefixOverview): Commit | null {
  return applied === null || applied === 'unreadable' ? null : (applied.commit ?? null);
}

function commonCommit(prefixes: readonly PrefixOverview[]): PrefixTable['common'] {
  const counts = new Map<string, NonNullable<PrefixTable['common']>>();
  for (const commit of prefixes.map(commitOf))
    if (commit !== null) counts.set(commit.hash, { commit, count: (counts.get(commit.hash)?.count ?? 0) + 1 });
  return [...counts.values()].sort((a, b) => b.count - a.count || b.commit.timeMs - a.commit.timeMs)[0] ?? null;
}

export function filterRows(rows: readonly PrefixRow[], { group, text }: PrefixFilter): PrefixRow[] {
  const words = text.toLowerCase().match(/\S+/g) ?? [];
  const matches = ({ prefix, commit }: PrefixRow, word: string): boolean =>
    `${prefix} ${commit?.subject ?? ''}`.toLowerCase().includes(word) ||
    // A shorter word would match hashes by accident.
    (word.length >= 4 && commit?.hash.startsWith(word) === true);
  return rows.filter((row) => members[group](row) && words.every((word) => matches(row, word)));
}

/** Reads the filter from the query of an address. An unknown group shows all prefixes. */
export function filterIn(query: string): PrefixFilter {
  const fields = new URLSearchParams(query);
  return { group: groups.find((group) => group === fields.get('show')) ?? 'all', text: fields.get('filter') ?? '' };
}

export function queryOf({ group, text }: PrefixFilter): string {
  return String(new URLSearchParams({ ...(group !== 'all' && { show: group }), ...(text !== '' && { filter: text }) }));
}
