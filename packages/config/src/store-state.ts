import { compareText } from '@skerry/base';
import type { WatchBatch } from '@skerry/client';
import { rawOfView, type Raw } from './entries.ts';

interface Entry {
  readonly raw: Raw;
  readonly version: string;
}

/** What is bound, as it is to be judged. */
export interface Bound {
  readonly entries: ReadonlyMap<string, Raw>;
  /** Keys of which something newer was read before than the store shows now; that is what `entries` has. */
  readonly olderKeys: readonly string[];
  /** The node reports that it may lack data. */
  readonly isBehind: boolean;
  /** Who shows it. */
  readonly region: string;
}

/** The state of one watched key or prefix, with what an instance needs to compare it with a candidate. */
export interface LayerState extends Bound {
  /** `entries` with their versions. */
  readonly held: ReadonlyMap<string, Entry>;
  /** The versions of the latest deletes, by key. */
  readonly deleted: ReadonlyMap<string, string>;
  /** How often the watch has started over, each of which can hide changes. */
  readonly resets: number;
}

const deletedMax = 1_000;

/**
 * The entries that a watch has told of, none of which goes back. Region 1 is lost with a value that it had sent to nobody: region 2
 * shows the one before it, and the newer one stays until region 2 has it too, or something newer still.
 */
export class StoreState {
  #shown = new Map<string, Entry>();
  /** What was given out last. */
  #held = new Map<string, Entry>();
  readonly #deleted = new Map<string, string>();
  #states = 0;
  #isBehind = false;
  /** The last batch was marked `behind`, and was no part of a state. */
  #wasChangeBehind = false;

  /** null: there is more to come before it can be judged. */
  async take({ events, reset, resetBegins, behind, region }: WatchBatch<Uint8Array>): Promise<LayerState | null> {
    if (resetBegins === true) this.#shown = new Map();
    if (reset === 'last') this.#states++;
    const wasBehind = this.#isBehind;
    // A node of 0.2 marks only the state, so an unmarked change right after the state does not mean that it has caught up.
    if (reset !== undefined || behind === true || events.length === 0 || this.#wasChangeBehind)
      this.#isBehind = behind === true;
    this.#wasChangeBehind = reset === undefined && behind === true;
    const hasCaughtUp = wasBehind && !this.#isBehind;
    for (const { key, value, view, version } of events) {
      if (value !== null) this.#shown.set(key, { raw: { kind: 'register', bytes: value }, version });
      else if (view !== undefined) this.#shown.set(key, { raw: await rawOfView(view), version });
      else this.#delete(key, version);
    }
    // A state is good or bad as a whole.
    if (reset === 'more' || (events.length === 0 && reset === undefined && !hasCaughtUp)) return null;
    const olderKeys = [...this.#held].filter(([key, held]) => this.#isOlder(key, held)).map(([key]) => key);
    const newest = new Map(this.#shown);
    for (const key of olderKeys) newest.set(key, this.#held.get(key) as Entry);
    this.#held = newest;
    return {
      entries: new Map([...newest].map(([key, { raw }]) => [key, raw])),
      olderKeys,
      isBehind: this.#isBehind,
      region,
      held: newest,
      deleted: this.#deleted,
      resets: this.#states - 1,
    };
  }

  #delete(key: string, version: string): void {
    this.#shown.delete(key);
    this.#deleted.delete(key);
    this.#deleted.set(key, version);
    const [oldest = ''] = this.#deleted.keys();
    if (this.#deleted.size > deletedMax) this.#deleted.delete(oldest);
    const held = this.#held.get(key);
    if (held !== undefined && compareText(held.version, version) < 0) this.#held.delete(key);
  }

  /** A key that is missing was deleted, unless the state is known to be an older one. */
  #isOlder(key: string, held: Entry): boolean {
    const shown = this.#shown.get(key);
    return shown === undefined ? this.#isBehind : compareText(shown.version, held.version) < 0;
  }
}
