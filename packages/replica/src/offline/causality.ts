import type { Asking } from '../turn/asking.ts';
import type { OfflineCore } from './core.ts';
import type { Causality } from '@skerry/api';
import { partIn } from '../state/seen-in.ts';

interface Waiting {
  /** What is to be read. */
  readonly key: string;
  readonly after: Causality;
  readonly run: (behind: boolean) => void;
  readonly asking: Asking;
}

/** Reads of sessions that have seen more elsewhere: each waits until its node has applied that, or for its deadline (I13). */
export class CausalityWaits {
  readonly #partition: OfflineCore;
  #waiting: Waiting[] = [];

  constructor(partition: OfflineCore) {
    this.#partition = partition;
  }

  get count(): number {
    return this.#waiting.length;
  }

  /** Runs `run` as soon as `after` is applied here; with `behind` once `timeoutMs` is over. */
  wait(after: Causality, timeoutMs: number | null, { key, asking, run }: Omit<Waiting, 'after'>): void {
    if (this.#covers(after, key)) return run(false);
    const waiting = { after, key, run, asking };
    this.#waiting.push(waiting);
    if (timeoutMs === null) return;
    const { turn } = this.#partition;
    turn.at(turn.now.monoMs + timeoutMs, () => {
      const at = this.#waiting.indexOf(waiting);
      if (at < 0) return;
      this.#waiting.splice(at, 1);
      if (asking.isOpen()) run(true);
    });
  }

  /** More is known here: entries were applied, or pending writes came. */
  applied(): void {
    if (this.#waiting.length === 0) return;
    const ready = this.#waiting.filter(({ after, key }) => this.#covers(after, key));
    if (ready.length === 0) return;
    this.#waiting = this.#waiting.filter((one) => !ready.includes(one));
    for (const { asking, run } of ready) if (asking.isOpen()) run(false);
  }

  prune(): void {
    this.#waiting = this.#waiting.filter(({ asking }) => asking.isOpen());
  }

  #covers(after: Causality, key: string): boolean {
    const { state, pending, slice, turn } = this.#partition;
    const own = partIn(after, slice, turn.slices.roots);
    if (own === null) return false;
    const { positions, dots } = own;
    return (
      !state.regions.isReplacing() &&
      positions.every(({ origin, sequence }) => state.regions.taken(origin) >= sequence) &&
      !state.regions.arrivals.keepsBack(key, positions) &&
      dots.every((dot) => state.header.context.has(dot) || pending.find(dot)?.durable === true)
    );
  }
}
