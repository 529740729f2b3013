// Ties processes and directories to the current test. Fault scenarios and benchmarks run without vitest, and cannot import this.
import { onTestFinished } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../directories.mjs';
import { endProcessesIn } from '../leftover-processes.ts';
import type { Program } from './program.ts';
import type { Region } from './region.ts';

/** Kills the program when the test ends. */
export function killedAtEnd(program: Program): Program {
  onTestFinished(() => program.kill());
  return program;
}

/** Stops a region or cluster and removes its data when the test ends. */
export function cleanedUp<T extends Pick<Region, 'stop' | 'remove'>>(servers: T): T {
  onTestFinished(async () => {
    await servers.stop();
    servers.remove();
  });
  return servers;
}

/** Creates a directory that is removed when the test ends, together with the processes that run in it. */
export function temporaryDirectory(): string {
  const directory = createTestDirectory('test');
  onTestFinished(async () => {
    await endProcessesIn(directory);
    removeTestDirectory(directory);
  });
  return directory;
}
