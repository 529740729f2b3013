import { firstLine, realFailures, type Failure } from './result.ts';

/** The outcome of one run of vitest. */
export interface TestReport {
  /** The errors outside tests, such as a file that does not load. */
  readonly errors: readonly string[];
  readonly tests: readonly {
    readonly file: string;
    readonly title: string;
    readonly state: 'passed' | 'failed' | 'skipped' | 'pending';
    readonly message: string;
  }[];
}

export interface TestFailure extends Failure {
  /** The absolute path of the test file. */
  readonly file: string;
}

/** Returns the first failed test, or null if all passed. Throws if the run proves neither. */
export function failureOf({ errors, tests }: TestReport): TestFailure | null {
  const failed = tests.filter(({ state }) => state === 'failed');
  const [failure] = realFailures(
    failed.map(({ file, title, message }) => ({ file, by: title, message: firstLine(message) })),
  );
  if (failure !== undefined) return failure;
  if (errors[0] !== undefined) throw new Error(`vitest failed outside the tests: ${errors[0]}`);
  if (!tests.some(({ state }) => state === 'passed')) throw new Error('vitest ran no test');
  return null;
}
