import { Poll } from '@skerry/base';
import { diskSpace } from './disk-space.ts';
import { pollClock } from './poll-clock.ts';

export interface SpaceWatchOptions {
  readonly folder: string;
  readonly pollMs: number;
  /** Called with the result of each poll. */
  readonly onFree: (freeBytes: number) => void;
}

/** Polls the free disk space asynchronously, without keeping the process alive. */
export class SpaceWatch {
  readonly #options: SpaceWatchOptions;
  readonly #poll: Poll;
  #looking = false;
  #closed = false;

  constructor(options: SpaceWatchOptions) {
    this.#options = options;
    this.#poll = new Poll(pollClock, options.pollMs, () => void this.#look());
  }

  wake(): void {
    this.#poll.wake();
  }

  close(): void {
    this.#closed = true;
    this.#poll.stop();
  }

  async #look(): Promise<void> {
    if (this.#looking) return; // A hung disk may never respond, so allow only one query at a time.
    this.#looking = true;
    // If the file system does not report its free space, a full disk is detected when a commit fails.
    const space = await diskSpace(this.#options.folder);
    this.#looking = false;
    if (space !== null && !this.#closed) this.#options.onFree(space.freeBytes);
  }
}
