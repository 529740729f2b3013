import { writeFileSync } from 'node:fs';
import type { Reporter, SerializedError, TestCase, TestModule } from 'vitest/node';
import type { FileResult, TestResult } from '../../infra/lib/report.mjs';

/** Writes the report that the tiers read. Vitest's JSON report lacks skip reasons and hook times, and passes expected failures. */
export class ReportWriter implements Reporter {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]): void {
    const withErrors = new Set(unhandledErrors.map((error) => error['VITEST_TEST_PATH']));
    const results = modules.map((module) => fileResultOf(module, withErrors.has(module.moduleId)));
    writeFileSync(this.#file, JSON.stringify(results));
  }
}

function fileResultOf(module: TestModule, hasUnhandledError: boolean): FileResult {
  const { collectDuration, duration } = module.diagnostic();
  return {
    path: module.relativeModuleId,
    hasFailed: hasUnhandledError || module.state() === 'failed',
    durationMs: collectDuration + duration,
    tests: [...module.children.allTests()].map(testResultOf),
  };
}

function testResultOf(test: TestCase): TestResult {
  const result = test.result();
  const base = { name: test.fullName, meta: test.meta() };
  if (result.state === 'failed') return { ...base, status: 'failed' };
  if (result.state === 'skipped') return { ...base, status: 'skipped', note: result.note ?? null };
  if (result.state === 'pending') return { ...base, status: 'skipped', note: 'did not finish' };
  if (test.options.fails === true) return { ...base, status: 'skipped', note: 'expected failure' };
  return { ...base, status: 'passed' };
}
