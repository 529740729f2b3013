import { test } from 'vitest';
import { hasCommand } from '../storage/processes.ts';
import { examplePath, expectExampleToFailOver } from './example-scenario.ts';

// The example needs a Python interpreter.
test.skipIf(!hasCommand('python3'))(
  'the Python example counts once despite a lost response, and resumes its watch at another node (skipped without python3)',
  { timeout: 300_000 },
  () => expectExampleToFailOver('python3', [examplePath('python/example.py')]),
);
