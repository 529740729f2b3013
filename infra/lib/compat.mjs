// `npm run compat`: runs the tests in `test/compat` and prints the table of clients.
import { join } from 'node:path';
import { buildCompatGoPrograms, installCondaPrograms, installPythonPrograms } from './compat-install.mjs';
import { compatPrograms } from './compat-programs.mjs';
import { compatTable, compatTests } from './compat-table.mjs';
import { CommandError, printError } from './process.mjs';
import { runSteps } from './steps.mjs';
import { findTestFiles, parseSelection } from './test-selection.mjs';
import { vitestReport } from './vitest.mjs';

/** @import { CompatProgram } from './compat-programs.mjs' */

const directory = join('test', 'compat');
const testSuffix = /\.(?:system|release|compat)\.test\.ts$/;

/** @param {readonly string[]} args */
export async function compat(args) {
  const { names, flags } = parseSelection(args, { usage: usage() });
  if (flags.has('help')) {
    console.log(usage());
    return 0;
  }
  const files = names.length === 0 ? testFiles() : names.flatMap(filesNamed);
  return runSteps([
    [
      'programs',
      async () => installCompatPrograms(names.length === 0 ? compatPrograms : await programsNeededBy(files)),
    ],
    ['tests', () => runTests(files)],
  ]);
}

function testFiles() {
  return findTestFiles(directory, testSuffix);
}

/**
 * A test file's name is its path below `test/compat`, without the suffix.
 * @param {string} file
 */
function nameOf(file) {
  return file.slice(directory.length + 1).replace(testSuffix, '');
}

/**
 * The test files with this name, base name or directory.
 * @param {string} name
 */
function filesNamed(name) {
  const files = testFiles().filter((file) => `/${nameOf(file)}/`.includes(`/${name}/`));
  if (files.length === 0)
    throw new CommandError(`--only ${name} matches no test; npm run compat -- --help lists the names`);
  return files;
}

function usage() {
  return `usage: npm run compat -- [--only NAME[,NAME…]]

Runs etcd and Consul clients against the real servers and against Skerry, and prints a table of the results.
Missing programs are installed into .cache/compat first, which needs go, micromamba and python3.

  --only NAME   run only these tests, and install only their programs. NAME is one of the following,
                or its part before or after the slash:

${[...new Set(testFiles().map(nameOf))].map((name) => `                ${name}`).join('\n')}`;
}

/**
 * The programs that the tests in these files declare. The name pattern matches no test, so vitest only loads the files.
 * @param {readonly string[]} files
 */
export async function programsNeededBy(files) {
  const { report } = await vitestReport(['--testNamePattern=^$', ...files], { quiet: true });
  const needs = new Set(compatTests(report).flatMap((test) => test.needs));
  return compatPrograms.filter(({ name }) => needs.has(name));
}

/**
 * A failed installation counts as a failed test. The tests that do not depend on it still run.
 * @param {readonly CompatProgram[]} programs
 */
export async function installCompatPrograms(programs) {
  const installers = [installCondaPrograms, installPythonPrograms, buildCompatGoPrograms];
  const results = await Promise.allSettled(installers.map((installer) => installer(programs)));
  const failures = results.filter((result) => result.status === 'rejected');
  for (const { reason } of failures) printError(reason);
  return { passed: 0, failed: failures.length, skipped: 0 };
}

/** @param {readonly string[]} files */
async function runTests(files) {
  const { counts, report } = await vitestReport(files, { env: { SKERRY_COMPAT_FULL: '1' } });
  console.log(`\n${compatTable(report)}`);
  return counts;
}
