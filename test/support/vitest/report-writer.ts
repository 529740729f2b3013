import { writeFileSync } from 'node:fs';
import type { Reporter, SerializedError, TestCase, TestModule } from 'vitest/node';
import type { Failure, FileResult, TestResult } from '../../../infra/lib/report.mjs';

/** Writes the report that the tiers read. Vitest's JSON report lacks skip reasons and hook times, and passes expected failures. */
export class ReportWriter implements Reporter {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]): void {
    const errorsOf = ({ moduleId }: TestModule): SerializedError[] =>
      unhandledErrors.filter((error) => error['VITEST_TEST_PATH'] === moduleId);
    const results = modules.map((module) => fileResultOf(module, errorsOf(module)));
    writeFileSync(this.#file, JSON.stringify(results));
  }
}

function fileResultOf(module: TestModule, unhandledErrors: readonly SerializedError[]): FileResult {
  const { collectDuration, duration } = module.diagnostic();
  return {
    path: module.relativeModuleId,
    hasFailed: unhandledErrors.length > 0 || module.state() === 'failed',
    durationMs: collectDuration + duration,
    tests: [...module.children.allTests()].map(testResultOf),
    failures: failuresOf(module, unhandledErrors),
  };
}

function failuresOf(module: TestModule, unhandledErrors: readonly SerializedError[]): Failure[] {
  const sources = [
    { name: 'unhandled error', errors: unhandledErrors },
    { name: 'outside of a test', errors: module.errors() },
    ...[...module.children.allSuites()].map((suite) => ({ name: suite.fullName, errors: suite.errors() })),
    ...[...module.children.allTests()].map((test) => ({ name: test.fullName, errors: test.result().errors ?? [] })),
  ];
  return sources.flatMap(({ name, errors }) =>
    errors.slice(0, 1).map(({ message, stacks }) => ({
      name,
      message,
      line: stacks?.find(({ file }) => file === module.moduleId)?.line ?? null,
    })),
  );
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
