// Decides which command runs a test file. CONTRIBUTING.md states the rule.
import { readInvariants } from './invariants.mjs';
import { findTestFiles } from './test-selection.mjs';

/** @typedef {'virtual' | 'system' | 'check' | 'release' | 'soak' | 'compat'} Kind */

/** The core is the packages without I/O. The `scenes` of `replica` simulate whole clusters, and are not unit tests. */
const coreUnits = /^packages\/\w+\/(?:base|api|delivery-records|protocol|raft|crdt|replica)\/src\/(?!scenes\/)/;

/** The reference for the codec of `protocol`. */
const recordedFrames = 'test/integration/versions/frames.test.ts';

export const readmeExamples = 'test/integration/readme.system.test.ts';

/**
 * @param {string} file
 * @returns {Kind}
 */
export function kindOf(file) {
  const suffix = /\.(system|check|release|soak|compat)\.test\.ts$/.exec(file)?.[1];
  return /** @type {Kind} */ (suffix ?? 'virtual');
}

/** @param {Kind} kind */
export function filesOfKind(kind) {
  return ['packages', 'test', 'infra']
    .flatMap((directory) => findTestFiles(directory, /\.test\.ts$/))
    .filter((file) => kindOf(file) === kind);
}

/** The files of `npm test`. */
export function coreFiles() {
  const units = filesOfKind('virtual').filter((file) => coreUnits.test(file));
  return [...new Set([readmeExamples, recordedFrames, ...readInvariants().tests.map(({ file }) => file), ...units])];
}

/**
 * The files that CI runs in addition to `npm test`.
 * @param {'virtual' | 'system'} kind
 */
export function remainingFiles(kind) {
  const core = new Set(coreFiles());
  return filesOfKind(kind).filter((file) => !core.has(file));
}
