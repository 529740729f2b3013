// The commands that CI runs. `test-files.mjs` selects their files.
import { relative, resolve } from 'node:path';
import { compileTestProgram } from './build.mjs';
import { noTests } from './counts.mjs';
import { invariantProblems, readInvariants } from './invariants.mjs';
import { CommandError, root, run, runTool } from './process.mjs';
import { asOneTest, runSteps } from './steps.mjs';
import { extendPath, missingPrograms, printMissing, programsOfTier } from './system-programs.mjs';
import { coreFiles, filesOfKind, remainingFiles } from './test-files.mjs';
import { checkTypes } from './type-check.mjs';
import { runTypeAwareLint } from './typescript.mjs';
import { vitestReport } from './vitest.mjs';

/**
 * @import { Counts } from './counts.mjs'
 * @import { Step } from './steps.mjs'
 */

const testUsage = `usage: npm test [-- --all | PATH… [VITEST OPTION…]]

Runs the core's unit tests, a test of each invariant, and the README's examples.

  --all    also run all other tests of CI, and skip those whose programs are missing
  PATH…    run the tests of CI whose paths contain one of these, such as packages/store/raft`;

/** Without these, vitest would run the timed files a second time, in the project `soak`. */
const ciProjects = ['--project=virtual', '--project=system*'];

/** @param {readonly string[]} args */
export async function testTier(args) {
  if (args.includes('--help') || args.includes('-h')) {
    console.log(testUsage);
    return 0;
  }
  if (args.length === 0) return runSteps([coreStep]);
  extendPath();
  if (args.join() === '--all') return runSteps([coreStep, virtualStep, ...systemSteps({ needsPrograms: false })]);
  const files = [...filesOfKind('virtual'), ...filesOfKind('system')];
  const [path = ''] = args;
  if (!path.startsWith('-') && !files.some((file) => file.toLowerCase().includes(filterOf(path))))
    throw new CommandError(`no test file of CI has ${path} in its path`);
  return runSteps([['tests', () => vitest([...ciProjects, ...args])]]);
}

/**
 * The text that vitest looks for in the paths of the files. An argument can be absolute, and can end with a line number.
 * @param {string} path
 */
function filterOf(path) {
  return relative(root, resolve(root, path.replace(/:\d+$/, ''))).toLowerCase();
}

export function checkTier() {
  return runSteps([
    ['types', () => asOneTest(checkTypes())],
    ['lint', () => asOneTest(runTypeAwareLint(['--deny-warnings']))],
    ['format', () => asOneTest(runTool('oxfmt/bin/oxfmt', ['--check', '.']))],
    ['generated pages', () => asOneTest(run(process.execPath, ['infra/generate/run.mjs', '--check']))],
    ['repository rules', () => vitest(['--project=check'])],
  ]);
}

/** The deterministic tests that `npm test` leaves to CI. */
export function virtualTier() {
  return runSteps([virtualStep]);
}

/** The system tests that `npm test` leaves to CI. A missing program or git history is a failure. */
export function systemTier() {
  extendPath();
  return runSteps(systemSteps({ needsPrograms: true }));
}

/** @type {Step} */
const coreStep = [
  'core tests',
  async () => {
    const { counts, report } = await vitestReport([...ciProjects, ...coreFiles()]);
    const problems = invariantProblems(readInvariants(), report ?? []);
    for (const problem of problems) console.log(problem);
    return { ...counts, failed: counts.failed + problems.length };
  },
];

/** @type {Step} */
const virtualStep = ['other deterministic tests', () => vitest([...ciProjects, ...remainingFiles('virtual')])];

/**
 * @param {{ needsPrograms: boolean }} options
 * @returns {Step[]}
 */
function systemSteps({ needsPrograms }) {
  const missing = missingPrograms(programsOfTier('system'));
  // The list comes first so that the user can stop and install, and last so that it is not lost in the output.
  printMissing(missing);
  /** @type {Step} */
  const missingStep = [
    'missing programs',
    async () => {
      printMissing(missing);
      return { ...noTests, failed: needsPrograms ? missing.length : 0 };
    },
  ];
  return [
    ['build of the previous release', () => buildPreviousRelease({ isRequired: needsPrograms })],
    ['system tests', () => vitest([...ciProjects, ...remainingFiles('system')])],
    ...(missing.length > 0 ? [missingStep] : []),
  ];
}

/**
 * Builds the previous release from the git history before the tests need it, so that no compiler runs beside a cluster.
 * @param {{ isRequired?: boolean }} [options] Whether a release that is not in the history is a failure.
 * @returns {Promise<Counts>}
 */
export async function buildPreviousRelease({ isRequired = false } = {}) {
  const program = await compileTestProgram('scenarios', 'build-previous');
  const code = await run(process.execPath, [program, ...(isRequired ? ['--required'] : [])]);
  return { ...noTests, failed: code === 0 ? 0 : 1 };
}

/** @param {readonly string[]} args */
async function vitest(args) {
  return (await vitestReport(args)).counts;
}
