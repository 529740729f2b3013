import { readFileSync } from 'node:fs';
import type { RegionNode } from '../../support/harness/node.ts';

export function memoryMiB(node: RegionNode): number {
  return anonymousMiB(node.pid);
}

/** Resident memory of a process that is of no file; the whole where the system does not tell them apart. */
export function anonymousMiB(pid: number | null): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number((/^RssAnon:\s+(\d+)/m.exec(status) ?? /^VmRSS:\s+(\d+)/m.exec(status))?.[1] ?? Number.NaN) / 1_024;
}

/** The highest resident memory of a node so far, including mapped files. */
export function peakMiB(node: RegionNode): number {
  return Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${node.pid}/status`, 'utf8'))?.[1] ?? Number.NaN) / 1_024;
}
