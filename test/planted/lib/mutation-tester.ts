import { detectorText, type Detector, type PlantedBug } from './bug.ts';
import type { Failure, Result } from './result.ts';
import type { Runner } from './runner.ts';

/** Tests mutations. Its callers may run concurrently, each with its own runner. */
export class MutationTester {
  /** The run of each detector without a mutation, by its text. Many mutations share a detector. */
  readonly #controls = new Map<string, Promise<Failure | null>>();

  /** A mutation is caught only if its detector fails with it and passes without it. */
  async test(mutation: PlantedBug, runner: Runner): Promise<Result> {
    try {
      const failure = await runner.run(mutation.caughtBy, mutation);
      if (failure === null) return { kind: 'survived' };
      await this.#requireControlPasses(mutation.caughtBy, runner);
      return { kind: 'caught', by: failure.by, message: failure.message };
    } catch (error) {
      return { kind: 'error', message: (error as Error).message };
    }
  }

  /** The control runs in the copy too, so a test that needs a file missing from the copy cannot pass for a catch. */
  async #requireControlPasses(detector: Detector, runner: Runner): Promise<void> {
    const text = detectorText(detector);
    if (!this.#controls.has(text)) this.#controls.set(text, runner.run(detector, null));
    const failure = await this.#controls.get(text);
    if (failure != null) throw new Error(`${text} also fails without the mutation: ${failure.message}`);
  }
}
