import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { root } from '../../infra/lib/process.mjs';
import { createTestDirectory, removeTestDirectory } from '../support/directories.mjs';

const lib = `const lib = (name) => import(${JSON.stringify(join(root, 'infra', 'lib'))} + '/' + name);`;

/** Runs the statements as a module, in which `lib` imports a file of `infra/lib`. */
function runModule(text: string): { status: number | null; lines: string[] } {
  // The results of the nested run do not belong in those of this run.
  const { SKERRY_TEST_RESULTS: _, ...env } = process.env;
  const { status, stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', lib + text], {
    encoding: 'utf8',
    env,
  });
  return { status, lines: stdout.trimEnd().split('\n') };
}

const passes = `echo '1 passed, 0 failed'`;

function ci({ first = passes, foreground = `${passes} # system`, background = [`${passes} # virtual`], install = '' }) {
  const plan = `{ ...${JSON.stringify({ first, foreground, background })}, install: async () => {${install}} }`;
  return runModule(`process.exitCode = await (await lib('ci.mjs')).runCi(${plan});`);
}

test('CI adds up its commands, and runs only those of the background at a low priority', () => {
  const priority = (name: string): string => `echo ${name} $(nice); ${passes}`;
  const { status, lines } = ci({
    foreground: priority('system'),
    background: [priority('check'), priority('virtual')],
  });
  expect([status, lines.at(-1)]).toEqual([0, '4 passed, 0 failed']);
  const low = Math.min(19, getPriority() + 10);
  expect(lines).toEqual(expect.arrayContaining([`system ${getPriority()}`, `check ${low}`, `virtual ${low}`]));
});

test.each([
  ['reports a failure', `echo '1 passed, 1 failed'`, 1],
  ['exits with an error', `${passes}; exit 3`, 1],
  ['prints no summary', 'true', 0],
])('CI fails if any of its commands %s, and stops if that is the first', (_, command, passed) => {
  const results = [{ first: command }, { foreground: command }, { background: [command] }].map(ci);
  expect(results.map(({ status, lines }) => [status, lines.at(-1)])).toEqual([
    [1, `${passed} passed, 1 failed`],
    [1, `${passed + 2} passed, 1 failed`],
    [1, `${passed + 2} passed, 1 failed`],
  ]);
});

test('CI fails, without running the system tests, if the installation fails', () => {
  const { status, lines } = ci({ foreground: 'echo later', install: `throw new Error('no package');` });
  expect([status, lines.at(-1)]).toEqual([1, '2 passed, 1 failed']);
  expect(lines).toContain('echo later: not run');
});

test('an expected failure counts as skipped, skipped tests are listed with their reasons, an unhandled error fails its file, and CI ends by naming the failures', () => {
  const directory = createTestDirectory('report');
  onTestFinished(() => removeTestDirectory(directory));
  writeFileSync(
    join(directory, 'vitest.config.mjs'),
    `import { ReportWriter } from ${JSON.stringify(join(root, 'test', 'support', 'vitest', 'report-writer.ts'))};
    export ${'default'} { test: { globals: true, reporters: [new ReportWriter(process.env.SKERRY_TEST_REPORT)] } };`,
  );
  const tests = [
    "test('works', () => {});",
    "test.fails('is broken', () => expect(1).toBe(2));",
    "test.fails('was fixed', () => {});",
    "test('mounts', (context) => context.skip('needs root'));",
  ];
  writeFileSync(join(directory, 'a.test.mjs'), tests.join('\n'));
  const leak = "test('leaks', () => { Promise.reject(new Error('unhandled')); return new Promise(setImmediate); });";
  writeFileSync(join(directory, 'b.test.mjs'), leak);
  const script = join(directory, 'run.mjs');
  writeFileSync(
    script,
    `${lib}
    const { counts } = await (await lib('vitest.mjs')).vitestReport(['--root', ${JSON.stringify(directory)}]);
    console.log((await lib('counts.mjs')).summaryLine(counts));`,
  );
  const { lines } = ci({ background: [`'${process.execPath}' '${script}'`] });
  expect(lines.filter((line) => line.startsWith('Skipped'))).toEqual([
    'Skipped: a.test.mjs > is broken [expected failure]',
    'Skipped: a.test.mjs > mounts [needs root]',
  ]);
  expect(lines.at(-1)).toBe('4 passed, 2 failed');
  const end = lines.slice(lines.indexOf('Slowest test files:')).join('\n');
  expect(end).toContain('Failed: a.test.mjs > was fixed\n  Expect test to fail');
  expect(end).toContain('Failed: b.test.mjs > unhandled error\n  unhandled');
});
