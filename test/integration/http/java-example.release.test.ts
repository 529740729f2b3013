import { test } from 'vitest';
import { hasCommand } from '../storage/processes.ts';
import { examplePath, expectExampleToFailOver } from './example-scenario.ts';

// A Java runtime without the compiler cannot run a source file.
test.skipIf(!hasCommand('javac'))(
  'the Java example counts once despite a lost response, and resumes its watch at another node (skipped without javac)',
  { timeout: 300_000 },
  () => expectExampleToFailOver('java', ['-XX:TieredStopAtLevel=1', examplePath('java/Example.java')]),
);
