import type { NodeAnswer, RequestHandle, WatchPage } from '../node/core-api.ts';
import type { OpenRequest } from './open-request.ts';

interface LaggingWatch {
  readonly open: OpenRequest;
  /** How much of a state the watch has sent while it was behind. */
  state: 'none' | 'partial' | 'complete';
  /** The last page that was marked `behind`, without the mark. */
  lastPage: WatchPage | null;
  isCaughtUp: boolean;
  /** Identifies the current wait. */
  round: number;
}

export interface LaggingWatchesParts {
  /** Waits without a limit until the node has applied the request's `after`. */
  readonly wait: (open: OpenRequest, isOpen: () => boolean, done: () => void) => void;
  /** Starts the watch again, from the current state. */
  readonly restart: (open: OpenRequest) => void;
}

/**
 * Watches that started although their session wait timed out. Their pages are marked `behind`, and a watch that has
 * sent a state sends it again once the node has caught up.
 */
export class LaggingWatches {
  readonly #parts: LaggingWatchesParts;
  readonly #all: Map<RequestHandle, LaggingWatch> = new Map();

  constructor(parts: LaggingWatchesParts) {
    this.#parts = parts;
  }

  add(open: OpenRequest): void {
    const { operation } = open.request;
    const state = operation.kind === 'watch' && operation.cursor === '' ? 'partial' : 'none';
    const lagging: LaggingWatch = { open, state, lastPage: null, isCaughtUp: false, round: 0 };
    this.#all.set(open.handle, lagging);
    this.#wait(lagging);
  }

  delete(handle: RequestHandle): void {
    this.#all.delete(handle);
  }

  /** Partitions have moved or split, which drops the waits on them. */
  waitAgain(): void {
    for (const lagging of this.#all.values()) if (!lagging.isCaughtUp) this.#wait(lagging);
  }

  flush(): void {
    for (const [handle, { open, state, lastPage, isCaughtUp }] of this.#all) {
      // A client could not distinguish a second state from the remaining pages of the first.
      if (!isCaughtUp || state === 'partial' || (state === 'none' && lastPage !== null)) continue;
      this.#all.delete(handle);
      if (state === 'complete') this.#parts.restart(open);
    }
  }

  markBehind(answers: { readonly handle: RequestHandle; answer: NodeAnswer }[]): void {
    if (this.#all.size === 0) return;
    for (const one of answers) {
      const { handle, answer } = one;
      const lagging = this.#all.get(handle);
      if (lagging === undefined) continue;
      if (answer.kind !== 'watch') this.#all.delete(handle);
      else {
        if (answer.reset !== undefined) lagging.state = answer.reset === 'last' ? 'complete' : 'partial';
        const { whole: _, ...repeatable } = answer;
        lagging.lastPage = repeatable;
        one.answer = { ...answer, behind: true };
      }
    }
    for (const [handle, { state, lastPage, isCaughtUp }] of this.#all) {
      if (!isCaughtUp || state !== 'none' || lastPage === null) continue;
      // An empty page clears the flag, because no further change may follow.
      this.#all.delete(handle);
      answers.push({ handle, answer: { ...lastPage, events: [] } });
    }
  }

  #wait(lagging: LaggingWatch): void {
    const round = ++lagging.round;
    const isOpen = (): boolean => lagging.round === round && this.#all.get(lagging.open.handle) === lagging;
    this.#parts.wait(lagging.open, isOpen, () => {
      lagging.isCaughtUp = true;
    });
  }
}
