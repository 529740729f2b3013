import { readdirSync, readFileSync } from 'node:fs';
import { sum } from './statistics.ts';

/**
 * The CPU time that the live threads of these processes have used, in milliseconds; NaN without Linux's scheduler
 * statistics. They count nanoseconds, whereas the 10 ms ticks of `processorMs` are too coarse for an idle server.
 */
export function threadCpuMs(processIds: readonly number[]): number {
  try {
    const threads = processIds.flatMap((pid) =>
      readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`),
    );
    return sum(threads.map((thread) => Number.parseInt(readFileSync(`${thread}/schedstat`, 'utf8'), 10))) / 1e6;
  } catch {
    return Number.NaN;
  }
}
