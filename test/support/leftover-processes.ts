import { existsSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

/**
 * Kills the processes whose working directory is in a test's own directory, and waits for their end. An agent's reload
 * outlives a killed agent by design, and would write into the directory while the test removes it. Does nothing without `/proc`.
 */
export async function endProcessesIn(directory: string): Promise<void> {
  if (!existsSync('/proc/self/cwd') || !existsSync(directory)) return;
  const prefix = `${realpathSync(directory)}/`;
  const isInside = (pid: string): boolean => {
    try {
      return `${readlinkSync(`/proc/${pid}/cwd`)}/`.startsWith(prefix);
    } catch {
      // The process has ended, or belongs to another user.
      return false;
    }
  };
  for (;;) {
    const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && isInside(name));
    if (pids.length === 0) return;
    for (const pid of pids) {
      try {
        process.kill(Number(pid), 'SIGKILL');
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
      }
    }
    await delay(5);
  }
}
