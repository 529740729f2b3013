import { expect, test } from 'vitest';
import { compatTable, type CompatMeta } from '../../infra/lib/compat-table.mjs';
import type { TestResult } from '../../infra/lib/report.mjs';

function result(status: TestResult['status'], meta: Pick<CompatMeta, 'scenario' | 'server' | 'detail'>): TestResult {
  return { name: 'test', status, meta: { compat: { client: 'tool', version: '1.2', needs: [], ...meta } } };
}

test('the table of clients has one row per scenario, with the result on each server', () => {
  const tests: TestResult[] = [
    result('passed', { scenario: 'locks', server: 'real' }),
    result('failed', { scenario: 'locks', server: 'skerry' }),
    result('skipped', { scenario: 'spans regions', server: 'skerry' }),
    result('passed', { scenario: 'is fast', server: 'both', detail: '1.1x' }),
    { name: 'other', status: 'passed', meta: {} },
  ];
  expect(compatTable([{ path: 'tool', durationMs: 0, hasFailed: true, tests }]).split('\n')).toEqual([
    '| client | version | scenario      | real server | Skerry        |',
    '| ------ | ------- | ------------- | ----------- | ------------- |',
    '| tool   | 1.2     | locks         | passed      | FAILED        |',
    '| tool   | 1.2     | spans regions | -           | skipped       |',
    '| tool   | 1.2     | is fast       | reference   | passed (1.1x) |',
  ]);
});
