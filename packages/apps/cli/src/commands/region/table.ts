import type { RegionId } from '@skerry/base';
import type { Voters } from '@skerry/client';
import type { RegionStatus } from '@skerry/protocol';
import { formatTable } from '../../shared/output/format.ts';
import { behind, lagMs, seconds } from '../../shared/regions/figures.ts';
import { conditions, conditionsOf, regionsWith, shortList, upCount } from '../../shared/regions/summary.ts';
import { voterCell } from './voters.ts';

/** The status of all regions as the region `from` sees it, or the reason why that view is unavailable. */
export interface View {
  readonly from: RegionId;
  readonly regions: readonly RegionStatus[];
  readonly problem: string | null;
}

/** One row for each region's view, instead of one for each pair of regions. */
export function viewTable(views: readonly View[], voters: Voters | null): string {
  return formatTable(views, [
    { heading: 'FROM', cell: ({ from }) => from },
    { heading: 'VOTER', cell: ({ from }) => voterCell(voters, from) },
    {
      heading: 'UP',
      cell: ({ regions, problem }) => (problem === null ? `${upCount(regions)}/${regions.length}` : '?'),
    },
    ...conditions.map((condition) => ({
      heading: condition.toUpperCase(),
      cell: ({ regions, problem }: View): string | null => {
        const names = regionsWith(regions, condition).map(({ region }) => region);
        return problem === null ? shortList(names, 2) || null : '?';
      },
    })),
  ]);
}

interface Row {
  readonly from: RegionId;
  /** Null if only `problem` is known. */
  readonly status: RegionStatus | null;
  readonly problem: string | null;
}

export function regionTable(
  views: readonly View[],
  { isAll, voters }: { readonly isAll: boolean; readonly voters: Voters | null },
): string {
  const rows = views.flatMap(({ from, regions, problem }): Row[] => {
    if (problem !== null) return [{ from, status: null, problem }];
    const shown = isAll ? regions.filter(({ state }) => state !== 'self') : regions;
    return shown.map((status) => ({ from, status, problem }));
  });
  const ofOther = (row: Row, cell: (status: RegionStatus) => string | number | null): string | number | null =>
    row.status === null || row.status.state === 'self' ? null : cell(row.status);
  return formatTable(rows, [
    ...(isAll ? [{ heading: 'FROM', cell: ({ from }: Row) => from }] : []),
    { heading: 'REGION', cell: ({ status }) => status?.region ?? null },
    { heading: 'STATE', cell: ({ status, problem }) => (status === null ? problem : stateText(status)) },
    { heading: 'NODES', cell: ({ status }) => status?.nodes.length ?? null, alignRight: true },
    { heading: 'BEHIND', cell: (row) => ofOther(row, unlessUnknown(behind)), alignRight: true },
    {
      heading: 'LAG',
      cell: (row) =>
        ofOther(
          row,
          unlessUnknown((status) => seconds(lagMs(status))),
        ),
      alignRight: true,
    },
    {
      heading: 'UNCONFIRMED',
      cell: (row) => ofOther(row, (status) => status.unconfirmed?.writes ?? '?'),
      alignRight: true,
    },
    { heading: 'OLDEST', cell: (row) => ofOther(row, oldest), alignRight: true },
    { heading: 'CLOCK', cell: (row) => ofOther(row, clock), alignRight: true },
    { heading: 'VOTER', cell: ({ status }) => (status === null ? null : voterCell(voters, status.region)) },
    ...(rows.some(({ status }) => status?.indirect !== undefined)
      ? [{ heading: 'VIA', cell: ({ status }: Row) => status?.indirect?.via.join(',') ?? null }]
      : []),
  ]);
}

/**
 * Wraps a cell so that it shows `?` for a region that is not up and has no known backlog. That region may have written
 * more since the last contact.
 */
function unlessUnknown(cell: (status: RegionStatus) => string | number): (status: RegionStatus) => string | number {
  return (status) => (status.state !== 'up' && behind(status) === 0 ? '?' : cell(status));
}

function stateText(status: RegionStatus): string {
  const marks = status.state === 'up' ? conditionsOf(status) : [];
  return marks.length === 0 ? status.state : `up (${marks.join(', ')})`;
}

function oldest({ unconfirmed }: RegionStatus): string {
  const oldestMs = unconfirmed?.oldestMs ?? null;
  return oldestMs === null ? '?' : seconds(oldestMs);
}

function clock({ clockOffsetMs }: RegionStatus): string {
  return clockOffsetMs === null ? '?' : `${clockOffsetMs > 0 ? '+' : ''}${seconds(clockOffsetMs)}`;
}
