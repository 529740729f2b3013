import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { StorageCorruptError, StorageEvents } from '@skerry/replica';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';

/** An empty directory that is removed after the test, together with the directories that the storage sets aside next to it. */
export function temporaryFolder(): string {
  const parent = createTestDirectory('storage');
  onTestFinished(() => removeTestDirectory(parent));
  const folder = join(parent, 'node');
  mkdirSync(folder, { mode: 0o700 });
  return folder;
}

/** Records the storage events for a test to inspect. */
export class RecordedEvents implements StorageEvents {
  readonly full: boolean[] = [];
  readonly corrupt: StorageCorruptError[] = [];
  onFull(full: boolean): void {
    this.full.push(full);
  }
  onCorrupt(problem: StorageCorruptError): void {
    this.corrupt.push(problem);
  }
}
