import { hashText, randomFloat, SeededRandom } from '@skerry/base';
import type { EventQueue } from '../time/event-queue.ts';

interface Schedule<Kind> {
  readonly kinds: readonly Kind[];
  /** The mean time between two faults of any kinds. */
  readonly everyMs: number;
  readonly random: SeededRandom;
  /** How much longer the run stays free of faults. The default is 0. */
  readonly calmLeftMs?: (nowMs: number) => number;
  readonly isStopped: () => boolean;
  readonly inject: (kind: Kind, random: SeededRandom) => void;
}

/** Injects each kind of fault as a Poisson process. A kind draws its times and its targets from its own stream. */
export function scheduleFaults<Kind extends string>(queue: EventQueue, schedule: Schedule<Kind>): void {
  const { kinds, everyMs, calmLeftMs, isStopped, inject } = schedule;
  const seed = schedule.random.uint32();
  const next = (kind: Kind, random: SeededRandom): void => {
    const waitMs = Math.ceil(-Math.log(1 - randomFloat(random)) * everyMs * kinds.length);
    queue.after((calmLeftMs?.(queue.nowMs) ?? 0) + waitMs, () => {
      if (isStopped()) return;
      next(kind, random);
      // The number of draws that a fault makes depends on the state of the cluster.
      inject(kind, random.fork());
    });
  };
  for (const kind of kinds) next(kind, streamOf(seed, kind));
}

/** Returns the random stream that `name` owns in the run of `seed`. Draws from one stream never change another. */
export function streamOf(seed: number, name: string): SeededRandom {
  // A seed has 53 bits, and a hash only 32.
  return new SeededRandom((hashText(`${name} ${seed}`) >>> 11) * 2 ** 32 + (hashText(`${seed} ${name}`) >>> 0));
}
