import type { LineState, PacketLine } from '../../lib/packet-line.ts';

export interface Disturbances {
  /** The line stalls for 3 s of every 20. */
  readonly stalls?: boolean;
  /** The line is up for 20 s of every 60. */
  readonly breaks?: boolean;
}

const secondMs = 1_000;

/** The state of a line at a time after its schedule began. Each stall falls in the middle of 20 s in which the line is up. */
export function stateAt(elapsedMs: number, { stalls = false, breaks = false }: Disturbances): LineState {
  const second = Math.floor(elapsedMs / secondMs);
  if (breaks && second % 60 >= 20) return 'down';
  return stalls && second % 20 >= 8 && second % 20 < 11 ? 'stalled' : 'up';
}

/** Disturbs the line while `work` runs. `work` gets a clock that starts with the schedule. */
export async function whileDisturbed<T>(
  line: PacketLine,
  disturbances: Disturbances,
  work: (elapsedMs: () => number) => Promise<T>,
): Promise<T> {
  const startMs = performance.now();
  const elapsedMs = (): number => performance.now() - startMs;
  let timer: NodeJS.Timeout | undefined;
  const step = (): void => {
    line.set(stateAt(elapsedMs(), disturbances));
    timer = setTimeout(step, secondMs + 1 - (elapsedMs() % secondMs));
  };
  step();
  try {
    return await work(elapsedMs);
  } finally {
    clearTimeout(timer);
    line.set('up');
  }
}
