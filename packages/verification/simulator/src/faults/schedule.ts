import { randomFloat, type SeededRandom } from '@skerry/base';
import { streamOf } from '../framework/streams.ts';
import { calmLeftMs } from '../plan.ts';
import type { System } from '../system.ts';

interface Schedule<Kind> {
  readonly kinds: readonly Kind[];
  /** The mean time between two faults of any kinds. */
  readonly everyMs: number;
  readonly random: SeededRandom;
  readonly isStopped: () => boolean;
  readonly inject: (kind: Kind, random: SeededRandom) => void;
}

/** Injects each kind of fault as a Poisson process. A kind draws its times and its targets from its own stream. */
export function scheduleFaults<Kind extends string>(
  { queue, plan }: Pick<System, 'queue' | 'plan'>,
  schedule: Schedule<Kind>,
): void {
  const { kinds, everyMs, isStopped, inject } = schedule;
  const seed = schedule.random.uint32();
  const next = (kind: Kind, random: SeededRandom): void => {
    const waitMs = Math.ceil(-Math.log(1 - randomFloat(random)) * everyMs * kinds.length);
    queue.after(calmLeftMs(plan, queue.nowMs) + waitMs, () => {
      if (isStopped()) return;
      next(kind, random);
      // The number of draws that a fault makes depends on the state of the cluster.
      inject(kind, random.fork());
    });
  };
  for (const kind of kinds) next(kind, streamOf(seed, kind));
}
