import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SeededRandom } from '@skerry/base';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { markerFileName, type EntryId } from './mark.ts';
import { ReplayMarkers } from './replay-markers.ts';

let path: string;
beforeEach(() => {
  const directory = createTestDirectory('markers');
  onTestFinished(() => removeTestDirectory(directory));
  path = join(directory, markerFileName);
});

const entry = (index: number, partition = 0): EntryId => ({ partition, index });
const start = (conditions = 'build 1'): ReplayMarkers =>
  new ReplayMarkers({ path, conditions, onFailure: (error) => expect.unreachable(error.message) });

/** One process, which applies entries 1 to 5 of two partitions, and dies in the first of `fatal` that it enters. */
function run(fatal: readonly EntryId[], conditions?: string): string {
  const markers = start(conditions);
  onTestFinished(() => markers.close());
  const halted = [];
  for (const partition of [0, 1])
    for (let index = 1; index <= 5; index++) {
      if (!markers.enter(entry(index, partition))) {
        halted.push(`${partition}:${index}`);
        break;
      }
      if (fatal.some((one) => one.partition === partition && one.index === index)) return 'died';
      markers.leave(entry(index, partition));
    }
  markers.endReplay();
  return halted.length === 0 ? 'replayed' : `halted ${halted.join(' ')}`;
}

const runs = (count: number, fatal: readonly EntryId[]): string[] => Array.from({ length: count }, () => run(fatal));

it('a node halts before an entry in which it has died twice, and a restart tries once more', () => {
  expect(runs(5, [entry(3)])).toEqual(['died', 'died', 'halted 0:3', 'died', 'halted 0:3']);
  expect(run([])).toBe('replayed');
  expect(existsSync(path)).toBe(false);
});

it('a corrected build tries the entry, even if it starts right after the second death', () => {
  runs(2, [entry(3)]);
  expect(run([], 'build 2')).toBe('replayed');
});

it('fatal entries in two partitions halt both', () => {
  expect(runs(5, [entry(3), entry(2, 1)]).at(-1)).toBe('halted 0:3 1:2');
});

it('deaths in different entries, or in an entry that has finished in between, halt nothing', () => {
  for (const index of [4, 2, 5, 4]) expect(run([entry(index)])).toBe('died');
  expect(run([])).toBe('replayed');
});

it('a death between two entries counts against neither', () => {
  for (let deaths = 0; deaths < 3; deaths++) {
    const markers = start();
    expect(markers.suspects).toEqual([]);
    markers.enter(entry(1));
    markers.leave(entry(1));
    markers.close();
  }
});

it('no marker is written once the replay has ended', () => {
  const markers = start();
  markers.endReplay();
  markers.enter(entry(1));
  expect(existsSync(path)).toBe(false);
});

it('a damaged file neither stops nor halts a node', () => {
  start().close();
  const sound = readFileSync(path);
  const random = new SeededRandom(1);
  for (let round = 0; round < 100; round++) {
    const damaged = Buffer.from(sound.subarray(0, random.uint32() % (2 * sound.length)));
    for (let i = 0; i < 4; i++) damaged[random.uint32() % sound.length] = random.uint32();
    writeFileSync(path, damaged);
    expect(run([])).toBe('replayed');
  }
});

it('a node that cannot write markers goes on without them', () => {
  const failures: Error[] = [];
  const markers = new ReplayMarkers({
    path: join(path, 'file'),
    conditions: '',
    onFailure: (error) => failures.push(error),
  });
  expect(markers.enter(entry(1))).toBe(true);
  markers.leave(entry(1));
  expect(failures).toMatchObject([{ code: 'ENOENT' }]);
});
