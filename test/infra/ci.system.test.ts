import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { root } from '../../infra/lib/process.mjs';
import { createTestDirectory, removeTestDirectory } from '../lib/directories.mjs';

/** Runs the statements as a module, in which `lib` imports a file of `infra/lib`. */
function runModule(text: string): { status: number | null; lines: string[] } {
  const lib = `const lib = (name) => import(${JSON.stringify(join(root, 'infra', 'lib'))} + '/' + name);`;
  // The times of the nested run do not belong in those of this run.
  const { SKERRY_TEST_TIMES: _, ...env } = process.env;
  const { status, stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', lib + text], {
    encoding: 'utf8',
    env,
  });
  return { status, lines: stdout.trimEnd().split('\n') };
}

function ci(commands: string[], install = '') {
  return runModule(
    `process.exitCode = await (await lib('ci.mjs')).runCi(${JSON.stringify(commands)}, async () => {${install}});`,
  );
}

test('CI adds up its tiers, and lists the ten slowest files of all of them', () => {
  const tier = (seconds: string): string =>
    `printf '{"path":"f%s","durationMs":%s000}\\n' ${seconds.replaceAll(/\d+/g, '$& $&')} >> "$SKERRY_TEST_TIMES"; echo '2 passed, 0 failed, 1 skipped'`;
  const { status, lines } = ci([tier('1 3 5 7 9 11'), tier('2 4 6 8 10 12')]);
  expect([status, lines.at(-1)]).toEqual([0, '4 passed, 0 failed']);
  expect(lines.flatMap((line) => /^ +\d+ s {2}f(\d+)$/.exec(line)?.[1] ?? []).join(' ')).toBe('12 11 10 9 8 7 6 5 4 3');
});

test.each([
  ['reports a failure', `echo '1 passed, 1 failed'`, '1 passed, 1 failed'],
  ['exits with an error', `echo '1 passed, 0 failed'; exit 3`, '1 passed, 1 failed'],
  ['prints no summary', 'true', '0 passed, 1 failed'],
])('CI stops at a tier that %s', (_, command, summary) => {
  const { status, lines } = ci([command, 'echo later']);
  expect([status, lines.at(-1)]).toEqual([1, summary]);
  expect(lines).toContain('echo later: not run');
  expect(lines).not.toContain('later');
});

test('CI fails, without running its last tier, if the installation fails', () => {
  const { status, lines } = ci([`echo '1 passed, 0 failed'`, 'echo later'], `throw new Error('no package');`);
  expect([status, lines.at(-1)]).toEqual([1, '1 passed, 1 failed']);
  expect(lines).toContain('echo later: not run');
});

test('an expected failure counts as skipped, and skipped tests are listed with their reasons', () => {
  const directory = createTestDirectory('report');
  onTestFinished(() => removeTestDirectory(directory));
  writeFileSync(
    join(directory, 'vitest.config.mjs'),
    `import { ReportWriter } from ${JSON.stringify(join(root, 'test', 'setup', 'report-writer.ts'))};
    export ${'default'} { test: { globals: true, reporters: [new ReportWriter(process.env.SKERRY_TEST_REPORT)] } };`,
  );
  const tests = [
    "test('works', () => {});",
    "test.fails('is broken', () => expect(1).toBe(2));",
    "test.fails('was fixed', () => {});",
    "test('mounts', (context) => context.skip('needs root'));",
  ];
  writeFileSync(join(directory, 'a.test.mjs'), tests.join('\n'));
  const { lines } = runModule(`
    const { counts } = await (await lib('tiers.mjs')).vitestReport(['--root', ${JSON.stringify(directory)}]);
    console.log(JSON.stringify(counts));`);
  expect(lines.filter((line) => line.startsWith('Skipped'))).toEqual([
    'Skipped: a.test.mjs > is broken [expected failure]',
    'Skipped: a.test.mjs > mounts [needs root]',
  ]);
  expect(JSON.parse(lines.at(-1)!)).toEqual({ passed: 1, failed: 1, skipped: 2 });
});
