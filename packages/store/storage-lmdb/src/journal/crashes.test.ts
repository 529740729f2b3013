import { expect, it } from 'vitest';
import { randomChance, randomInt, randomPick, SeededRandom, utf8Decode, utf8Encode } from '@skerry/base';
import type { StorageReader, StorageWrite } from '@skerry/replica';
import { defaultGroupCommitLimits } from '../group-commit.ts';
import { MemoryDisk } from '../testing/memory-disk.ts';
import { MemoryTree } from '../testing/memory-tree.ts';
import { OutOfSpaceError } from './disk.ts';
import { pageBytes } from './format.ts';
import { JournalStorage } from './journal-storage.ts';
import { Journal, makeJournal } from './journal.ts';

const fileBytes = 5 * pageBytes;
const livesOfEach = 3;
const batchesOfLife = 25;

/** The state after a crash, and the number of batches that had been acknowledged before it. */
interface Left {
  readonly disk: MemoryDisk;
  readonly tree: MemoryTree;
  readonly acknowledged: number;
}

/** Generates a batch deterministically from its number. Some batches are larger than a journal file. */
function batchOf(number: number): readonly StorageWrite[] {
  const random = new SeededRandom(number);
  const writes = Array.from({ length: randomInt(random, 1, 4) }, () => {
    const key = `k${randomInt(random, 0, 7)}`;
    if (randomChance(random, 0.2)) return { key, value: null };
    const length = randomChance(random, 0.05) ? 30_000 : randomInt(random, 1, 3_000);
    return { key, value: utf8Encode(`${number},`.repeat(length / 4 + 1)) };
  });
  return [...writes, { key: 'last', value: utf8Encode(`${number}`) }];
}

const contents: ReadonlyMap<string, string>[] = [new Map()];

function contentAfter(last: number): ReadonlyMap<string, string> {
  for (let number = contents.length; number <= last; number++) {
    const content = new Map(contents[number - 1]);
    for (const { key, value } of batchOf(number)) {
      if (value === null) content.delete(key);
      else content.set(key, utf8Decode(value) as string);
    }
    contents.push(content);
  }
  return contents[last] as ReadonlyMap<string, string>;
}

async function open(
  disk: MemoryDisk,
  tree: MemoryTree,
  onFailed: (failure: Error) => void = () => {},
): Promise<JournalStorage> {
  const opened = await Journal.open({ disk, state: tree.journalState, fileBytes });
  const limits = { ...defaultGroupCommitLimits, retryMsMin: 1 };
  return new JournalStorage({ ...opened, tree, limits, onFull: () => {}, onFailed });
}

/** Returns the number of the last stored batch, after asserting that it and all earlier batches are complete. */
function lastOf(storage: StorageReader, { acknowledged }: Pick<Left, 'acknowledged'>): number {
  const found = new Map(
    Array.from(storage.scan({ from: '', to: '~' }), ({ key, value }) => [key, utf8Decode(value) as string]),
  );
  const last = Number(found.get('last') ?? 0);
  expect(last).toBeGreaterThanOrEqual(acknowledged);
  expect(found).toEqual(contentAfter(last));
  return last;
}

/** Recovers from a crash and writes more batches. Returns the states that a crash at each step would have left. */
async function live(start: Left, random: SeededRandom): Promise<readonly Left[]> {
  const left: Left[] = [];
  let { acknowledged } = start;
  const { disk, tree } = start;
  const onStep = (): void => {
    left.push({ disk: disk.afterPowerCut(), tree: tree.afterCut(), acknowledged });
    left.push({ disk: disk.afterKill(), tree: tree.afterCut(), acknowledged });
  };
  disk.onStep = onStep;
  tree.onStep = onStep;
  const storage = await open(disk, tree);
  // A batch that is readable after recovery must be durable, so it counts as acknowledged.
  acknowledged = lastOf(storage, start);
  const from = acknowledged;
  const submits: Promise<void>[] = [];
  for (let number = from + 1; number <= from + batchesOfLife; number++) {
    submits.push(storage.submit(batchOf(number)).then(() => void (acknowledged = number)));
    if (randomChance(random, 0.7)) await submits.at(-1);
  }
  await Promise.all(submits);
  await storage.close();
  return left;
}

it.each([1, 2, 3])('no acknowledged batch is lost in a crash at any step (seed %i)', async (seed) => {
  const random = new SeededRandom(seed);
  let start: Left = { disk: new MemoryDisk(random), tree: new MemoryTree(random), acknowledged: 0 };
  const state = { journal: seed, first: 1 };
  await makeJournal({ disk: start.disk, state, fileBytes });
  await start.tree.writeJournalState(state);
  for (let life = 0; life < livesOfEach; life++) {
    const left = await live(start, random);
    const { disk, tree, acknowledged } = randomPick(random, left);
    start = { disk: disk.copy(), tree: tree.copy(), acknowledged };
    for (const one of left) {
      const storage = await open(one.disk, one.tree);
      lastOf(storage, one);
      await storage.close();
    }
  }
});

it('a failed checkpoint is reported immediately, and later submits are rejected', async () => {
  const random = new SeededRandom(4);
  const [disk, tree] = [new MemoryDisk(random), new MemoryTree(random)];
  const state = { journal: 4, first: 1 };
  await makeJournal({ disk, state, fileBytes });
  await tree.writeJournalState(state);
  tree.submit = () => Promise.reject(new Error('EIO'));
  const failures: string[] = [];
  let onReported = (): void => {};
  const reported = new Promise<void>((resolve) => (onReported = resolve));
  const storage = await open(disk, tree, ({ message }) => (failures.push(message), onReported()));
  // A file holds three batches, so the seventh batch closes the second file and triggers a checkpoint.
  for (let number = 1; number <= 7; number++) await storage.submit([{ key: `k${number}`, value: null }]);
  await reported;
  expect(failures).toEqual(['a checkpoint failed: EIO']);
  await expect(storage.submit(batchOf(1))).rejects.toMatchObject({ name: 'StorageFailedError' });
  await storage.close();
});

it('a record that needs a further file is refused while none may be added, and is written afterwards', async () => {
  const options = { disk: new MemoryDisk(new SeededRandom(1)), state: { journal: 1, first: 1 }, fileBytes };
  await makeJournal(options);
  const { journal } = await Journal.open(options);
  const record = [new Uint8Array(fileBytes)];
  await expect(journal.append(record, { mayAddFile: false })).rejects.toThrow(OutOfSpaceError);
  expect(await journal.append(record)).toBe(2);
});
