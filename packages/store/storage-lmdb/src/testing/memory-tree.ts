import { utf8Decode, utf8Encode, type Random } from '@skerry/base';
import {
  MemoryStorage,
  type StorageRange,
  type StorageRecord,
  type StorageView,
  type StorageWrite,
} from '@skerry/replica';
import type { Tree } from '../journal/journal-storage.ts';
import type { JournalState } from '../journal/state.ts';
import { someTurns } from './memory-disk.ts';

/** A key that sorts after every range that the tests scan. */
const stateKey = '\u{10ffff}journal';
const everything = { from: '', to: '\u{10ffff}~' };

/** An in-memory tree for journal tests. It runs one transaction at a time, and can simulate a crash at each step. */
export class MemoryTree implements Tree {
  readonly identity: Tree['identity'] = { replica: 1 as never, incarnation: 'test', createdMs: 0, formatVersion: 9 };
  readonly folder = '';
  readonly #storage: MemoryStorage = new MemoryStorage();
  readonly #random: Random;
  #doing: readonly StorageWrite[] = [];
  #last: Promise<void> = Promise.resolve();
  onStep: () => void = () => {};

  constructor(random: Random, content: readonly StorageWrite[] = []) {
    this.#random = random;
    this.#storage.enqueue(content);
    this.#storage.flushOne();
  }

  /** Returns the state after a crash, in which the running transaction was applied either completely or not at all. */
  afterCut(): MemoryTree {
    const left = this.copy();
    if (this.#random.uint32() % 2 === 0) return left;
    left.#storage.enqueue(this.#doing);
    left.#storage.flushOne();
    return left;
  }

  copy(): MemoryTree {
    return new MemoryTree(this.#random, [...this.#storage.scan(everything)]);
  }

  get journalState(): JournalState {
    return JSON.parse(utf8Decode(this.#storage.get(stateKey) as Uint8Array) as string) as JournalState;
  }

  writeJournalState(state: JournalState): Promise<void> {
    return this.submit([{ key: stateKey, value: utf8Encode(JSON.stringify(state)) }]);
  }

  submit(given: readonly StorageWrite[]): Promise<void> {
    const batch = given.map(({ key, value }) => ({ key, value: value?.slice() ?? null }));
    this.#last = this.#last.then(async () => {
      this.#doing = batch;
      this.onStep();
      await someTurns(this.#random);
      this.#doing = [];
      this.#storage.enqueue(batch);
      this.#storage.flushOne();
      this.onStep();
    });
    return this.#last;
  }

  get(key: string): Uint8Array | undefined {
    return this.#storage.get(key);
  }

  scan(range: StorageRange): Iterable<StorageRecord> {
    return this.#storage.scan(range);
  }

  view(): StorageView {
    return this.#storage.view();
  }

  close(): Promise<void> {
    return this.#last;
  }

  pendingForMs(): never {
    throw new Error('not here');
  }

  stats(): never {
    throw new Error('not here');
  }

  scrub(): never {
    throw new Error('not here');
  }
}
