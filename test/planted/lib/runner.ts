import { PlanStore } from '../../support/stored-plans.ts';
import type { Detector, PlantedBug } from './bug.ts';
import type { Failure } from './result.ts';
import { violationOf, type Simulate } from './simulation.ts';
import { Simulator } from './simulator.ts';
import { failureOf, type TestFailure, type TestReport } from './test-report.ts';
import { titlePattern } from './test-titles.ts';
import { Worker } from './worker.ts';
import type { WorkingCopy } from './working-copy.ts';

export interface TestRequest {
  /** Test files or directories. */
  readonly paths: readonly string[];
  /** A regular expression for the titles. */
  readonly pattern: string;
}

/** A build in which these mutations can be switched on; see `switches.ts`. */
export interface SwitchedBuild {
  readonly folder: string;
  readonly names: ReadonlySet<string>;
}

/**
 * Runs plans and tests with a mutation, or with null for none, one at a time. A run returns the first failure or null,
 * and throws if it has no verdict.
 */
export class Runner {
  readonly copy: WorkingCopy;
  readonly #switched: SwitchedBuild;
  readonly #simulator: Simulator;
  readonly #tests: Worker<TestRequest, TestReport>;

  constructor(copy: WorkingCopy, switched: SwitchedBuild) {
    this.copy = copy;
    this.#switched = switched;
    this.#simulator = new Simulator(switched.folder);
    const env = { ...process.env, SKERRY_TEST_BUILT: '1', NODE_ENV: 'test' };
    this.#tests = new Worker(new URL('./test-worker.mjs', import.meta.url), { cwd: copy.folder, env });
  }

  /** Runs a plan without a mutation, also during {@link withMutation}. */
  readonly simulate: Simulate = (source) => this.#simulator.run(source);

  async run(detector: Detector, mutation: PlantedBug | null): Promise<Failure | null> {
    if (detector.kind === 'test')
      return this.runTests({ paths: [detector.file], pattern: `(?:^| )${titlePattern(detector.title)}$` }, mutation);
    const stored = new PlanStore(this.copy.folder).listInCi().find(({ name }) => name === detector.name);
    if (stored === undefined) throw new Error(`CI runs no plan named ${detector.name}. Use --find to store one.`);
    const run = async (simulate: Simulate): Promise<Failure | null> =>
      violationOf(await simulate({ plan: stored.plan }));
    return mutation === null ? run(this.simulate) : this.withMutation(mutation, run);
  }

  /** Lets `use` run any number of plans with the mutation. */
  withMutation<T>(mutation: PlantedBug, use: (simulate: Simulate) => Promise<T>): Promise<T> {
    if (this.#switched.names.has(mutation.name)) return use((source) => this.#simulator.run(source, mutation.name));
    const simulator = new Simulator(this.copy.folder);
    return this.copy.with([mutation], () => use((source) => simulator.run(source))).finally(() => simulator.stop());
  }

  async runTests(request: TestRequest, mutation: PlantedBug | null): Promise<TestFailure | null> {
    return failureOf(await this.copy.with(mutation === null ? [] : [mutation], () => this.#tests.request(request)));
  }

  stop(): void {
    this.#simulator.stop();
    this.#tests.stop();
  }
}
