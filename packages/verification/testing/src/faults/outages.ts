import type { RegionId } from '@skerry/base';
import type { Machine } from '../machines/machine.ts';
import type { Links } from '../network/links.ts';
import type { Region } from '../network/region.ts';
import type { EventQueue } from '../time/event-queue.ts';

/** The regions at the start and at the end of one direction of a link. */
export type LinkEnds = readonly [from: RegionId, to: RegionId];

/** Injects faults that end by themselves after a time. The simulator and `simulate` differ only in how they choose them. */
export class Outages {
  readonly #queue: EventQueue;
  #isStopped = false;

  constructor(queue: EventQueue) {
    this.#queue = queue;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Cancels all that is scheduled. The caller must then heal the faults that have not ended. */
  stop(): void {
    this.#isStopped = true;
  }

  later(afterMs: number, run: () => void): void {
    this.#queue.after(afterMs, () => {
      if (!this.#isStopped) run();
    });
  }

  cut(links: Links, directions: readonly LinkEnds[], forMs: number): void {
    for (const [from, to] of directions) links.cut(from, to);
    this.later(forMs, () => {
      for (const [from, to] of directions) links.heal(from, to);
    });
  }

  /** Holds frames back, and delivers them all at the end. */
  stall(links: Links, directions: readonly LinkEnds[], forMs: number): void {
    for (const [from, to] of directions) links.stall(from, to);
    this.later(forMs, () => {
      for (const [from, to] of directions) links.goOn(from, to);
    });
  }

  /** See {@link Region.crash} for `reset`. The node restarts after `forMs`, unless something else has restarted it. */
  crash(region: Region, machine: Machine, { reset, forMs }: { readonly reset: boolean; readonly forMs: number }): void {
    region.crash(machine, reset);
    const { life } = machine;
    this.later(forMs, () => {
      if (machine.life === life) restartIfDown(region, machine);
    });
  }
}

export function restartIfDown(region: Region, machine: Machine): void {
  if (!machine.isUp && !region.isGone) region.start(machine);
}
