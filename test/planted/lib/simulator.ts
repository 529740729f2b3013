import { OptionsError, type PlanSource, type Simulation } from './simulation.ts';
import { Worker } from './worker.ts';

export interface SimulatorRequest {
  readonly source: PlanSource;
  /** The name of the mutation to switch on. */
  readonly mutation: string | null;
}

/** Simulations make much short-lived garbage, and each worker has only one core. */
const execArgv = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
  '--single-threaded-gc',
  '--max-inlined-bytecode-size-cumulative=300',
  // Each run discards its nodes, and V8 would then compile their code again for the next.
  '--retain-maps-for-n-gc=1000000',
  '--no-flush-bytecode',
];

/** The simulator of a built repository, in a process that serves many runs. */
export class Simulator {
  readonly #worker: Worker<SimulatorRequest, Simulation | { readonly refusal: string }>;

  constructor(cwd: string) {
    this.#worker = new Worker(new URL('./plan-worker.mjs', import.meta.url), { cwd, execArgv });
  }

  async run(source: PlanSource, mutation: string | null = null): Promise<Simulation> {
    const response = await this.#worker.request({ source, mutation });
    if ('refusal' in response) throw new OptionsError(response.refusal);
    // An exception can leave a module's shared buffers half written, which must not fail the next run.
    if (response.violations.some(({ invariant }) => invariant === 'crash')) this.stop();
    return response;
  }

  stop(): void {
    this.#worker.stop();
  }
}
