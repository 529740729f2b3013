// Reads the table that names the tests of each invariant, and compares it with the results of a run.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './process.mjs';

/**
 * @import { Report } from './report.mjs'
 * @typedef {object} InvariantTest
 * @property {readonly string[]} invariants
 * @property {string} file Relative to the repository.
 * @property {string} name A part of the test's full name.
 * @typedef {{ defined: readonly string[], tests: readonly InvariantTest[] }} Invariants
 */

const page = 'docs/internals/testing.md';

export function readInvariants() {
  return parseInvariants(readFileSync(join(root, page), 'utf8'));
}

/**
 * @param {string} markdown
 * @returns {Invariants}
 */
export function parseInvariants(markdown) {
  const defined = [...markdown.matchAll(/^- \*\*(I\d+)\.\*\*/gm)].map(([, invariant = '']) => invariant);
  const tests = [...markdown.matchAll(/^\| (I\d+(?:, I\d+)*) \|(.*)$/gm)].map(([row, list = '', cells = '']) => {
    const [, name, file] = /^ \[(.+)\]\(\.\.\/\.\.\/(\S+\.test\.ts)\) \|$/.exec(cells) ?? [];
    if (name === undefined || file === undefined)
      throw new Error(`${page}: the second cell of this row must be a test's name that links to its file: ${row}`);
    return { invariants: list.split(', '), file, name };
  });
  return { defined, tests };
}

/**
 * One line for each invariant without a test, and for each named test that did not pass in the run.
 * @param {Invariants} invariants
 * @param {Report} report
 */
export function invariantProblems({ defined, tests }, report) {
  if (defined.length === 0) return [`${page} lists no invariant.`];
  const untested = defined.filter((invariant) => !tests.some(({ invariants }) => invariants.includes(invariant)));
  const unproven = tests.filter(({ file, name }) => {
    const results = report.filter(({ path }) => path === file).flatMap((result) => result.tests);
    const named = results.filter((test) => test.name.includes(name));
    return named.length === 0 || named.some(({ status }) => status !== 'passed');
  });
  return [
    ...untested.map((invariant) => `${page} names no test for ${invariant}. Add a row to its table.`),
    ...unproven.map(
      ({ invariants, file, name }) =>
        `${page} names a test for ${invariants.join(', ')} that is missing, was skipped or failed: ${file} > ${name}`,
    ),
  ];
}
