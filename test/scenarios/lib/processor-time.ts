import { readFileSync } from 'node:fs';

/** Clock ticks of `/proc` in a second: fixed by the ABI of Linux, whatever the kernel's own rate. */
const ticksPerSecond = 100;

/** Returns the CPU time that all threads of a process have used, in milliseconds, or NaN if it is unavailable. */
export function processorMs(pid: number | null): number {
  try {
    // The second field is a name in brackets that may hold anything.
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
    return ((Number(fields[11]) + Number(fields[12])) * 1_000) / ticksPerSecond;
  } catch {
    return Number.NaN;
  }
}
