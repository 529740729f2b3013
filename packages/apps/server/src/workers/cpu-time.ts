import { readFileSync } from 'node:fs';

/** Linux reports CPU time in ticks of `USER_HZ`, which is 100 on all of its current architectures. */
const msPerTick = 10;

/** The CPU time that another process has used, or null where the system does not report it in `/proc`. */
export function cpuMsOf(pid: number | undefined): number | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The fields follow the program's name, which is in parentheses and may contain spaces.
    const [userTicks, systemTicks] = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11, 13);
    return (Number(userTicks) + Number(systemTicks)) * msPerTick;
  } catch {
    return null;
  }
}
