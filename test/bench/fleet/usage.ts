import { threadCpuMs } from '../lib/cpu-time.ts';
import type { Period } from './profiles.ts';

export interface Processes {
  readonly servers: readonly number[];
  readonly clients: readonly number[];
}

/** The total CPU time of the servers and of the clients. It is NaN if one of them has ended. */
export interface Usage extends Period {
  readonly serverCpuMs: number;
  readonly clientCpuMs: number;
}

export async function usageOf<T>({ servers, clients }: Processes, work: () => Promise<T>): Promise<[T, Usage]> {
  const sample = (): [number, number, number] => [
    Number(process.hrtime.bigint()) / 1e6,
    threadCpuMs(servers),
    threadCpuMs(clients),
  ];
  const [startMs, serverBefore, clientBefore] = sample();
  const outcome = await work();
  const [endMs, serverAfter, clientAfter] = sample();
  return [
    outcome,
    { startMs, endMs, serverCpuMs: serverAfter - serverBefore, clientCpuMs: clientAfter - clientBefore },
  ];
}

export function cpuPercentsOf(usage: Usage): { readonly serverCpu: number; readonly generatorCpu: number } {
  const percent = (cpuMs: number): number => (100 * cpuMs) / (usage.endMs - usage.startMs);
  return { serverCpu: percent(usage.serverCpuMs), generatorCpu: percent(usage.clientCpuMs) };
}
