import type { SimulatorSeed } from '../../support/simulator-seeds.ts';
import type { Detector, PlantedBug, SeedDetector } from './bug.ts';
import { firstLine, realFailures, type Failure } from './result.ts';
import { failureOf, type TestFailure, type TestReport } from './test-report.ts';
import { titlePattern } from './test-titles.ts';
import { Worker } from './worker.ts';
import type { WorkingCopy } from './working-copy.ts';

export interface SeedRequest extends SimulatorSeed {
  /** The name of the mutation to switch on. */
  readonly mutation: string | null;
}

export interface TestRequest {
  /** Test files or directories. */
  readonly paths: readonly string[];
  /** A regular expression for the titles. */
  readonly pattern: string;
}

export interface SeedFailure extends Failure {
  readonly detector: SeedDetector;
}

/** A build in which these mutations can be switched on; see `switches.ts`. */
export interface SwitchedBuild {
  readonly folder: string;
  readonly names: ReadonlySet<string>;
}

type SeedWorker = Worker<SeedRequest, readonly { readonly invariant: string; readonly message: string }[]>;

/** Simulations make much short-lived garbage, and each worker has only one core. */
const simulatorFlags = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
  '--single-threaded-gc',
  '--max-inlined-bytecode-size-cumulative=300',
];

/**
 * Runs seeds and tests with a mutation, or with null for none, one at a time. Each method returns the first failure or null,
 * and throws if the run has no verdict.
 */
export class Runner {
  readonly copy: WorkingCopy;
  readonly #switched: SwitchedBuild;
  readonly #seeds: SeedWorker;
  readonly #tests: Worker<TestRequest, TestReport>;

  constructor(copy: WorkingCopy, switched: SwitchedBuild) {
    this.copy = copy;
    this.#switched = switched;
    this.#seeds = seedWorkerIn(switched.folder);
    const env = { ...process.env, SKERRY_TEST_BUILT: '1', NODE_ENV: 'test' };
    this.#tests = new Worker(new URL('./test-worker.mjs', import.meta.url), { cwd: copy.folder, env });
  }

  run(detector: Detector, mutation: PlantedBug | null): Promise<Failure | null> {
    if (detector.kind === 'seed') return this.runSeeds([detector], mutation);
    return this.runTests({ paths: [detector.file], pattern: `(?:^| )${titlePattern(detector.title)}$` }, mutation);
  }

  async runSeeds(seeds: readonly SeedDetector[], mutation: PlantedBug | null): Promise<SeedFailure | null> {
    if (mutation === null || this.#switched.names.has(mutation.name))
      return firstViolation(this.#seeds, seeds, mutation?.name ?? null);
    const worker = seedWorkerIn(this.copy.folder);
    return this.copy.with([mutation], () => firstViolation(worker, seeds, null)).finally(() => worker.stop());
  }

  async runTests(request: TestRequest, mutation: PlantedBug | null): Promise<TestFailure | null> {
    return failureOf(await this.copy.with(mutation === null ? [] : [mutation], () => this.#tests.request(request)));
  }

  stop(): void {
    this.#seeds.stop();
    this.#tests.stop();
  }
}

function seedWorkerIn(cwd: string): SeedWorker {
  return new Worker(new URL('./seed-worker.mjs', import.meta.url), { cwd, execArgv: simulatorFlags });
}

async function firstViolation(
  worker: SeedWorker,
  seeds: readonly SeedDetector[],
  mutation: string | null,
): Promise<SeedFailure | null> {
  for (const detector of seeds) {
    const found = await worker.request({ seed: detector.seed, flags: detector.flags, mutation });
    // An exception can leave a module's shared buffers half written, which must not fail the next run.
    if (found.some(({ invariant }) => invariant === 'crash')) worker.stop();
    const violations = realFailures(
      found.map(({ invariant, message }) => ({ by: invariant, message: firstLine(message) })),
    );
    const [first] = violations;
    if (first !== undefined)
      return { detector, by: [...new Set(violations.map(({ by }) => by))].join(', '), message: first.message };
  }
  return null;
}
