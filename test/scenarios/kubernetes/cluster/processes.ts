import { readdirSync, readFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';

/*
 * In a real cluster, a pod that starts, or an operator's command, does not take the CPU from the pods that serve. Here all share one
 * machine, so the serving pods and the client get a higher priority.
 */
const servingPriority = -15;

export function prioritize(pid: number): void {
  try {
    for (const thread of readdirSync(`/proc/${pid}/task`)) setPriority(Number(thread), servingPriority);
  } catch {
    // The process has exited, or this user may not raise priorities. A gap that results is reported with its wait for a CPU.
  }
}

/** The arguments of `nice` that run a command without this process's priority. */
export function atNormalPriority(command: readonly string[]): string[] {
  return ['-n', String(-getPriority()), ...command];
}

/** Parents come before their children. */
export function descendantsOf(pid: number): number[] {
  const children = readProcFile(pid, `task/${pid}/children`).split(' ').filter(Boolean).map(Number);
  return children.flatMap((child) => [child, ...descendantsOf(child)]);
}

/** Empty if the process has exited. */
export function readProcFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    return '';
  }
}
