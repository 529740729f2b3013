import type { WatchedChange } from '@skerry/client';
import { KeyCopy, noKnowledge, type CopyBatch, type Knowledge } from '@skerry/recipes/copy';

/** The state of one watched key or prefix, with what an instance needs to compare it with a candidate. */
export interface LayerState extends Knowledge {
  /** The keys for which the node shows something older than `held` or `deleted`. */
  readonly olderKeys: readonly string[];
  /** How often the watch has started over, each of which can hide changes. */
  readonly resets: number;
}

/** A {@link KeyCopy} with immutable states, because an instance keeps earlier versions and saves them later. */
export class StoreState {
  state: LayerState;
  /** Counts the changes of the knowledge. */
  revision = 0;
  readonly #copy: KeyCopy;
  #stateCount = 0;

  constructor(known: Knowledge = noKnowledge) {
    this.#copy = new KeyCopy(known, { hasDeadlines: false });
    this.state = { ...known, olderKeys: [], resets: 0 };
  }

  get isKnown(): boolean {
    return this.#copy.isKnown;
  }

  get isShownEmpty(): boolean {
    return this.#copy.isShownEmpty;
  }

  /** See {@link KeyCopy.take}. */
  async take(batch: CopyBatch, events?: readonly WatchedChange<Uint8Array>[]): Promise<void> {
    const changed = await this.#copy.take(batch, events);
    if (batch.isState) this.#stateCount++;
    this.#publish({ isChanged: changed.length > 0 });
  }

  /** See {@link KeyCopy.adopt}. */
  adopt(): void {
    this.#copy.adopt();
    this.#publish({ isChanged: true });
  }

  #publish({ isChanged }: { readonly isChanged: boolean }): void {
    const { held, deleted, forgotten, olderKeys } = this.#copy;
    if (isChanged) this.revision++;
    const known = isChanged ? { held: new Map(held), deleted: new Map(deleted), forgotten } : this.state;
    this.state = { ...known, olderKeys: [...olderKeys], resets: Math.max(0, this.#stateCount - 1) };
  }
}
