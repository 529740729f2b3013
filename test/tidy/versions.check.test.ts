import { previousRelease } from '@skerry/replica';
import { expect, test } from 'vitest';
import { codeOnly, isShipped, readFiles, report, sourceExtensions, type Finding, type SourceFile } from './source.ts';

/** A call of `isAtLeast` on a cluster version, and a comparison of a release or a cluster version with a number. */
const comparisons = [
  /\bisAtLeast\([^,]*(?:[vV]ersion|cluster)\w*, (\d+)\)/g,
  /\b(?:\w*[cC]lusterVersion|\w*[rR]elease|lineage)(?:\(\))? (?:[<>]=?|[!=]==) (\d+)\b/g,
  /\b(\d+) (?:[<>]=?|[!=]==) [\w.#]*(?:[cC]lusterVersion|[rR]elease|lineage)\b/g,
];

/** Every partition is at the floor, so only the replay of old logs may depend on that version or an older one. Release 0 means unknown. */
function olderVersionFindings({ path, text }: SourceFile): Finding[] {
  if (!isShipped(path) || path.includes('/replica/src/state/legacy/')) return [];
  return codeOnly(text)
    .split('\n')
    .flatMap((line, at) =>
      comparisons
        .flatMap((pattern) => [...line.matchAll(pattern)])
        .filter(([, number]) => number !== '0' && Number(number) <= previousRelease)
        .map(([found]) => ({
          path,
          line: at + 1,
          message: `${found}: delete the check, or name it in state/legacy/replay-rules.ts`,
        })),
    );
}

test('no code outside state/legacy compares a version with the floor or an older number', () => {
  expect(report(readFiles('packages', sourceExtensions).flatMap(olderVersionFindings))).toBe('');
});

test.each([
  ['isAtLeast(header.clusterVersion, 7)', 1],
  ['access.clusterVersion() < 4', 1],
  ['6 <= versions.cluster.release', 1],
  [`isAtLeast(header.clusterVersion, ${previousRelease + 1})`, 0],
  ['isAtLeast(revision, 0)', 0],
])('in %s, that rule finds %i', (text, count) => {
  expect(olderVersionFindings({ path: 'packages/store/replica/src/a.ts', text })).toHaveLength(count);
  expect(olderVersionFindings({ path: 'packages/store/replica/src/state/legacy/a.ts', text })).toEqual([]);
});
