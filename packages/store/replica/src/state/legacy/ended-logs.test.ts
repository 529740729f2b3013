import { replicaId, type ReplicaId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { fullyReplicatedLogs } from './merge-rule.ts';

type Log = readonly [
  name: number,
  applied: number,
  common: number,
  endedAt: readonly (readonly [log: number, sequence: number])[] | null,
];

/**
 * The IDs of the fully replicated logs, given each log's position in this region and the position that all regions have
 * reached.
 */
function whole(...logs: readonly Log[]): ReplicaId[] {
  const positions = (of: readonly (readonly [number, number])[]): Map<ReplicaId, number> =>
    new Map(of.map(([log, sequence]) => [replicaId(log), sequence] as const));
  const origins = new Map(
    logs.map(([name, applied, , endedAt]) => [
      replicaId(name),
      { applied, endedAt: endedAt === null ? null : positions(endedAt) },
    ]),
  );
  return [...fullyReplicatedLogs(origins, positions(logs.map(([name, , common]) => [name, common] as const)))];
}

describe('the set of ended, fully replicated region logs', () => {
  it.each<[string, readonly Log[], readonly number[]]>([
    ['excludes a log that is still active', [[1, 5, 5, null]], []],
    ['includes an ended log that all regions have applied', [[1, 5, 5, []]], [1]],
    ['excludes a log of which some region lacks entries that are applied here', [[1, 5, 4, []]], []],
    // prettier-ignore
    ['includes a log whose remaining entries all regions have through another log', [[1, 5, 5, [[2, 7]]], [2, 9, 7, null]], [1]],
    // prettier-ignore
    ['excludes a log whose remaining entries have not reached every region', [[1, 5, 5, [[2, 7]]], [2, 9, 6, null]], []],
    // prettier-ignore
    ['excludes a log whose remaining entries are in an unknown log', [[1, 5, 5, [[2, 1]]]], []],
    // prettier-ignore
    ['includes a log whose end position counts its own offered entries, which no region applies', [[1, 5, 5, [[1, 6], [2, 7]]], [2, 7, 7, null]], [1]],
    // prettier-ignore
    ['includes two ended logs that each took the remaining entries of the other', [[1, 5, 5, [[2, 7]]], [2, 6, 6, [[1, 8]]]], [1, 2]],
    // prettier-ignore
    ['excludes a chain of dependent logs whose last log is not fully replicated', [[1, 5, 5, [[2, 7]]], [2, 6, 6, [[3, 8]]], [3, 8, 7, null]], []],
  ])('%s', (_, logs, names) => {
    expect(whole(...logs)).toEqual(names);
  });
});
