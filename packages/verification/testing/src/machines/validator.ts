import { assert } from '@skerry/base';
import { jobValueOf, schemaTextsOf, type Validator } from '@skerry/node/delivery';
import { JobRunner } from '@skerry/schemas';

const limits = { compileMs: Infinity, parseMs: Infinity, workMs: Infinity };
/** All nodes of the process share the compiled schemas, because compiling takes longer than most tests. */
const runner = new JobRunner({ cachedCharactersMax: 4_000_000, runWithin: (_, work) => work(), nowMs: () => 0 });

/** Runs the code of a server's validation workers in this process, without their limits. `wait` delays each verdict. */
export function inProcessValidator(wait: () => Promise<void>): Validator {
  return {
    validate: async (candidates) => {
      await wait();
      const violations = candidates.flatMap((candidate) => {
        const texts = schemaTextsOf(candidate.schemas);
        const result = runner.validate({ kind: 'validate', values: [jobValueOf(candidate)], texts, limits });
        assert(result.interruption === null, 'a validation without limits was interrupted');
        return result.violations;
      });
      return { kind: 'done', violations };
    },
    compile: async (text) => {
      await wait();
      const result = runner.compile({ kind: 'compile', text, limitMs: limits.compileMs });
      assert(result.kind === 'done', 'a compilation without limits was interrupted');
      return result;
    },
    stop: () => {},
  };
}
