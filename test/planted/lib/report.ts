import type { Result } from './result.ts';

/** Results by the name of the mutation. */
export type Results = ReadonlyMap<string, Result>;

export function describeResult(result: Result): string {
  switch (result.kind) {
    case 'caught':
      return `caught by "${result.by}": ${result.message}`;
    case 'survived':
      return 'SURVIVED';
    case 'error':
      return `ERROR: ${result.message}`;
  }
}

/** The totals, and the next command for each mutation that was not caught. */
export function summaryOf(results: Results): string {
  const named = (kind: Result['kind']): string[] =>
    [...results].filter(([, result]) => result.kind === kind).map(([name]) => name);
  const [caught, survived, errors] = [named('caught'), named('survived'), named('error')];
  return [
    ...survived.map((name) => `Survived: npm run planted -- --find ${name}`),
    ...errors.map((name) => `Not tested: npm run planted -- ${name}`),
    `${caught.length} caught, ${survived.length} survived, ${errors.length} not tested`,
  ].join('\n');
}

export function exitCodeOf(results: Results): number {
  return [...results.values()].every(({ kind }) => kind === 'caught') ? 0 : 1;
}
