// The file `REPLAY` of the fixture `format-9-shared-fate`: a little-endian node has died twice in entry 300 of partition 1.
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { markerFileName } from '../../../packages/apps/server/src/watchdog/mark.ts';
import { ReplayMarkers } from '../../../packages/apps/server/src/watchdog/replay-markers.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { fixturePath } from './folders.ts';

test('this version writes the recorded file REPLAY, and halts at its entry', () => {
  const directory = createTestDirectory('replay');
  onTestFinished(() => removeTestDirectory(directory));
  const path = join(directory, markerFileName);
  const recorded = join(fixturePath('format-9-shared-fate'), 'REPLAY');
  const entersAfterStart = (): boolean => {
    const markers = new ReplayMarkers({
      path,
      conditions: 'build 1',
      onFailure: (error) => expect.unreachable(error.message),
    });
    const enters = markers.enter({ partition: 1, index: 300 });
    markers.close();
    return enters;
  };
  expect([entersAfterStart(), entersAfterStart()]).toEqual([true, true]);
  expect(readFileSync(path, 'hex')).toBe(readFileSync(recorded, 'hex'));

  copyFileSync(recorded, join(directory, 'REPLAY'));
  expect(entersAfterStart()).toBe(false);
});
