// Runs the TypeScript compiler, and the linter that contains it. Both are Go programs.
import { availableParallelism, totalmem } from 'node:os';
import { runTool } from './process.mjs';

const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);

/** A compiler frees little, so frequent garbage collections only cost time. They become frequent again at half of the memory. */
const env = { GOGC: '400', GOMEMLIMIT: `${Math.floor(memoryBytes / 2)}` };

/** Each checker resolves the shared types again, which pays only if it has a core of its own. The default is 4. */
const checkers = Math.max(1, Math.min(4, availableParallelism() - 1));

/** @param {readonly string[]} args */
export function runTsc(args) {
  return runTool('typescript/bin/tsc', [...args, '--checkers', `${checkers}`], { env });
}

/** @param {readonly string[]} args */
export function runTypeAwareLint(args) {
  return runTool('oxlint/bin/oxlint', ['--type-aware', ...args], { env });
}
