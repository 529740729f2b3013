import { setImmediate as nextTurn } from 'node:timers/promises';
import { Fifo, SeededRandom } from '@skerry/base';
import { expect, it } from 'vitest';
import { collectGarbage } from '../../../../../test/support/garbage.ts';
import { defaultGroupCommitLimits } from '../group-commit.ts';
import { MemoryDisk } from '../testing/memory-disk.ts';
import { MemoryTree } from '../testing/memory-tree.ts';
import { encodeJournalBatch } from './batch.ts';
import { JournalStorage } from './journal-storage.ts';
import { Journal, makeJournal } from './journal.ts';

async function isGone(memory: WeakRef<object>): Promise<boolean> {
  // A WeakRef keeps its target alive until the end of the current job, so wait before collecting.
  await nextTurn();
  collectGarbage();
  return memory.deref() === undefined;
}

it('the journal files that were read at startup can be garbage-collected', async () => {
  const disk = new MemoryDisk(new SeededRandom(1));
  const options = { disk, state: { journal: 1, first: 1 }, fileBytes: 32 * 1_024 };
  await makeJournal(options);
  await (
    await Journal.open(options)
  ).journal.append([encodeJournalBatch([{ key: 'a', value: Uint8Array.of(1) }]).content]);
  const open = async () => {
    const opened = await Journal.open(options);
    const parts = {
      tree: new MemoryTree(new SeededRandom(1)),
      limits: defaultGroupCommitLimits,
      onFull: () => {},
      onFailed: () => {},
    };
    return {
      storage: new JournalStorage({ ...opened, ...parts }),
      file: new WeakRef(opened.found[0]!.batches[0]!.buffer),
    };
  };
  const { storage, file } = await open();
  expect([await isGone(file), storage.get('a')]).toEqual([true, Uint8Array.of(1)]);
});

it('an item that was shifted from a Fifo can be garbage-collected', async () => {
  const queue: Fifo<object> = new Fifo();
  queue.push({});
  queue.push({});
  const first = new WeakRef(queue.peek() as object);
  queue.shift();
  expect([await isGone(first), queue.size]).toEqual([true, 1]);
});
