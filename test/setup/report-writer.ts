import { writeFileSync } from 'node:fs';
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';
import type { FileResult, TestResult } from '../../infra/lib/report.mjs';

/** Writes the report that the tiers read. Vitest's JSON report lacks skip reasons and hook times, and passes expected failures. */
export class ReportWriter implements Reporter {
  readonly #file: string;
  #isFilteredByTags = false;

  constructor(file: string) {
    this.#file = file;
  }

  onInit({ config }: Vitest): void {
    this.#isFilteredByTags = (config.tagsFilter?.length ?? 0) > 0;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    // A test of another tier does not count as skipped.
    const isInTier = (test: TestCase): boolean =>
      !(this.#isFilteredByTags && test.tags.includes('slow') && test.result().state === 'skipped');
    writeFileSync(this.#file, JSON.stringify(modules.map((module) => fileResultOf(module, isInTier))));
  }
}

function fileResultOf(module: TestModule, isInTier: (test: TestCase) => boolean): FileResult {
  const { collectDuration, duration } = module.diagnostic();
  return {
    path: module.relativeModuleId,
    hasFailed: module.state() === 'failed',
    durationMs: collectDuration + duration,
    tests: [...module.children.allTests()].filter(isInTier).map(testResultOf),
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
