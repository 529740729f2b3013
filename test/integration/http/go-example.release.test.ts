import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { hasCommand } from '../storage/processes.ts';
import { examplePath, expectExampleToFailOver } from './example-scenario.ts';

// The example needs the Go toolchain.
test.skipIf(!hasCommand('go'))(
  'the Go example counts once despite a lost response, and resumes its watch at another node (skipped without go)',
  { timeout: 300_000 },
  async () => {
    const directory = createTestDirectory('go-example');
    onTestFinished(() => removeTestDirectory(directory));
    const program = join(directory, 'example');
    // `go run` would leave its child running. The flags are those of the other Go builds, so that all share the compiled standard library.
    await promisify(execFile)('go', ['build', '-gcflags=all=-dwarf=false', '-o', program, examplePath('go/main.go')], {
      env: { ...process.env, CGO_ENABLED: '0' },
      cwd: directory,
    });
    await expectExampleToFailOver(program, []);
  },
);
