import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { exitCode } from '@skerry/processes';
import { createTestDirectory, removeTestDirectory } from '../../../../../../test/support/directories.mjs';
import type { CliContext } from '../../shared/invocation/command.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { benchCommand } from './bench.ts';

let folder: string;
let context: CliContext;

beforeEach(() => {
  folder = createTestDirectory('bench-command');
  const connect: CliContext['connect'] = () => Promise.reject(new Error('nobody is to be asked'));
  context = { terminal: testTerminal(), connect, exit: exitCode.valid };
});

afterEach(() => {
  removeTestDirectory(folder);
});

test.each([
  { typed: ['--quick', '-o', 'json', '--only', 'skerry'], told: ['--quick', '-o', 'json', '--only', 'skerry'] },
  { typed: ['--', '--help'], told: ['--help'] },
])('skerry bench passes $typed to the benchmark runner, and exits with its code', async ({ typed, told }) => {
  const program = join(folder, 'run.mjs');
  const said = join(folder, 'said.json');
  const writeArguments = `writeFileSync(${JSON.stringify(said)}, JSON.stringify(process.argv.slice(2)))`;
  writeFileSync(program, `import { writeFileSync } from 'node:fs';\n${writeArguments};\nprocess.exit(3);\n`);
  await benchCommand(context, program).parseAsync(typed, { from: 'user' });
  expect(JSON.parse(readFileSync(said, 'utf8'))).toEqual(['bench', ...told]);
  expect(context.exit).toBe(3);
});

test('skerry bench explains that it needs a clone of the repository if the runner is missing', async () => {
  const command = benchCommand(context, join(folder, 'nothing.mjs'));
  await expect(command.parseAsync(['--quick'], { from: 'user' })).rejects.toThrow(/in a clone of the repository/);
});
