import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory } from '../../support/directories.mjs';
import type { SystemUnderTest } from '../clusters/cluster.ts';
import type { ClosedRun } from '../generator.ts';
import { MeasuredSystem, type Measurement } from '../lib/measured-system.ts';
import { sum } from '../lib/statistics.ts';
import { textTable } from '../lib/table.ts';

/** The JavaScript heap that one call allocates. Buffer contents lie outside the heap and are not counted. */
export interface Allocation {
  readonly system: string;
  readonly workload: string;
  readonly calls: number;
  readonly clientBytes: number;
  /** Largest first. */
  readonly nodeBytes: readonly number[];
  /** Summed over all processes, largest first. */
  readonly functions: readonly { readonly name: string; readonly bytes: number }[];
}

/** A node of V8's sampling heap profile. */
export interface ProfileNode {
  readonly callFrame: { readonly functionName: string; readonly url: string; readonly lineNumber: number };
  readonly selfSize: number;
  readonly children: readonly ProfileNode[];
}

export interface AllocationOptions {
  readonly runs: readonly ClosedRun[];
  readonly nodes: number;
  readonly folder: string;
  /** The number of functions to list. */
  readonly top: number;
}

/** Each run's `warmUpMs` precedes the sampling, because unoptimized code allocates more. */
export async function measureAllocations(system: SystemUnderTest, options: AllocationOptions): Promise<Allocation[]> {
  const { runs, nodes, folder, top } = options;
  const directory = createTestDirectory('allocation', folder);
  const probe = new URL('allocation-probe.js', import.meta.url);
  probe.searchParams.set('directory', directory);
  const nodeArgs = [`--import=${probe.href}`];
  const measured = await MeasuredSystem.start(system, { nodes, folder: directory, nodeArgs });
  const toggle = (extension: string): Promise<unknown[]> =>
    Promise.all(measured.processIds().map((pid) => signal(pid, join(directory, `${pid}.${extension}`))));
  try {
    const allocations: Allocation[] = [];
    for (const run of runs) {
      await measured.fill(run.keys, run.valueBytes);
      await measured.measure({ ...run, measureMs: 500 });
      await toggle('started');
      const { completed } = (await measured.measure({ ...run, warmUpMs: 0 })) as Measurement;
      const profiles = (await toggle('heapprofile')) as { head: ProfileNode }[];
      // The calls that were in flight when the window closed were sampled too.
      const calls = completed + run.inFlight;
      const perCall = (byFunction: Map<string, number>): number => sum([...byFunction.values()]) / calls;
      const [clientBytes = 0, ...nodeBytes] = profiles.map(({ head }) => perCall(bytesByFunction([head])));
      const functions = [...bytesByFunction(profiles.map(({ head }) => head))]
        .map(([name, bytes]) => ({ name, bytes: bytes / calls }))
        .toSorted((a, b) => b.bytes - a.bytes);
      allocations.push({
        system: system.id,
        workload: run.workload,
        calls,
        clientBytes,
        nodeBytes: nodeBytes.toSorted((a, b) => b - a),
        functions: functions.slice(0, top),
      });
    }
    return allocations;
  } finally {
    await measured.stop();
  }
}

async function signal(pid: number, responseFile: string): Promise<unknown> {
  process.kill(pid, 'SIGUSR2');
  await until(`process ${pid} to write ${responseFile}`, () => existsSync(responseFile));
  const text = readFileSync(responseFile, 'utf8');
  rmSync(responseFile);
  return JSON.parse(text);
}

/** A built-in function such as `map` has no source location, so it is listed under its caller. */
export function bytesByFunction(heads: readonly ProfileNode[]): Map<string, number> {
  const bytes = new Map<string, number>();
  const visit = ({ callFrame, selfSize, children }: ProfileNode, caller: string): void => {
    const { functionName, url, lineNumber } = callFrame;
    const file = url.replace(/^.*\/(packages|node_modules|dist(?=\/bench))\//, '');
    const located = url === '' ? caller : `${functionName || '(anonymous)'} ${file}:${lineNumber + 1}`;
    const name = url === '' ? `${functionName} in ${caller}` : located;
    if (selfSize > 0) bytes.set(name, (bytes.get(name) ?? 0) + selfSize);
    for (const child of children) visit(child, located);
  };
  for (const head of heads) visit(head, 'the runtime');
  return bytes;
}

export function totalKB({ clientBytes, nodeBytes }: Allocation): number {
  return (clientBytes + sum(nodeBytes)) / 1_000;
}

export function allocationTables(allocations: readonly Allocation[]): string {
  const kilobytes = (bytes: number): string => (bytes / 1_000).toFixed(1);
  const summary = textTable(
    ['workload', 'system', 'KB per call', 'client + nodes', 'calls sampled'],
    allocations.map((one) => [
      one.workload,
      one.system,
      totalKB(one).toFixed(1),
      [one.clientBytes, ...one.nodeBytes].map(kilobytes).join(' + '),
      String(one.calls),
    ]),
  );
  const details = allocations
    .filter(({ functions }) => functions.length > 0)
    .map(({ system, workload, functions }) =>
      textTable(
        ['bytes per call', `function (${system}, ${workload})`],
        functions.map(({ name, bytes }) => [bytes.toFixed(0), name]),
      ),
    );
  return [summary, ...details].join('\n\n');
}
