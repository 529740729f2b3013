import type { Writer } from './names.ts';

/** A timestamp and its writer, encoded as one number so that timestamps are totally ordered. 0 precedes all of them. */
export type Stamp = number;

const stampsPerTick = 1_000;

/** How far a quorum-less write's timestamp may be ahead of the region's clock. */
export const ticksAheadMax = 10;

/** Returns the writer's first timestamp that is after `floor` and no earlier than the tick `now`. */
export function stampAfter(floor: Stamp, now: number, writer: Writer): Stamp {
  return Math.max(Math.floor(floor / stampsPerTick) + 1, now) * stampsPerTick + writer;
}

/** Returns the latest timestamp that does not count as being in the future at the tick `now`. */
export function latestAt(now: number): Stamp {
  return (now + ticksAheadMax) * stampsPerTick;
}
