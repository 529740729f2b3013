import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { request } from '@skerry/sockets';
import type { Credentials } from '../../shared/cluster/credentials.ts';
import type { Fleet } from './fleet.ts';
import { adminUrl, type DevNode } from './layout.ts';
import { Scaler, type Bounds } from './scaler.ts';

/** Returns the load that a node reports, from 0 to 1, or null if it does not respond. */
export type LoadQuery = (node: DevNode, credentials: Credentials) => Promise<number | null>;

export interface AutoscalingOptions {
  readonly fleet: Fleet;
  readonly bounds: Bounds;
  readonly credentials: Credentials;
  readonly askLoad: LoadQuery;
  /** Runs `skerry chaos` with these arguments. Autoscaling uses only the commands that a user has. */
  readonly chaos: (args: readonly string[]) => Promise<unknown>;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
  readonly lookEveryMs?: number;
}

/** Adds nodes to busy regions, and removes added nodes when the load drops, until `signal` aborts. */
export async function autoscale(options: AutoscalingOptions): Promise<void> {
  const { fleet, bounds, credentials, askLoad, signal, lookEveryMs = 5_000 } = options;
  const scalers = new Map(fleet.regions.map(({ name }) => [name, new Scaler(bounds)]));
  while (!signal.aborted) {
    // An abort ends the loop.
    await delay(lookEveryMs, undefined, { signal }).catch(() => {});
    for (const { name, nodes } of fleet.regions) {
      if (signal.aborted) return;
      const loads = await Promise.all(nodes.map((node) => askLoad(node, credentials)));
      const decision = scalers.get(name)?.decide(loads) ?? null;
      if (decision !== null) await change(decision, { region: name, nodes, loads }, options);
    }
  }
}

async function change(
  decision: 'add' | 'remove',
  found: { readonly region: string; readonly nodes: readonly DevNode[]; readonly loads: readonly (number | null)[] },
  { chaos, say, signal }: AutoscalingOptions,
): Promise<void> {
  const { region, nodes, loads } = found;
  const last = nodes.findLast(({ isAdded }) => isAdded === true);
  if (decision === 'remove' && last === undefined) return;
  const percents = loads.map((load) => `${Math.round(100 * (load ?? 0))} %`).join(', ');
  say(`${region} load is ${percents}: ${decision === 'add' ? 'adding a node' : `removing ${last?.name}`}\n`);
  try {
    await chaos(decision === 'add' ? ['add-node', region] : ['remove-node', last?.name ?? '']);
  } catch (error) {
    if (!signal.aborted) say(`Scaling failed: ${(error as Error).message.trim()}\n`);
  }
}

export const fetchLoadFromMetrics: LoadQuery = async (node, credentials) => {
  try {
    const response = await request(`${adminUrl(node)}/metrics`, { ...credentials, signal: AbortSignal.timeout(2_000) });
    const [, load] = /^skerry_load(?:\{[^\n]*\})? (\S+)$/m.exec(await response.text()) ?? [];
    return load === undefined ? null : Number(load);
  } catch {
    return null;
  }
};

/** Returns a function that runs this program's `skerry chaos` on the cluster in `dataDir`. */
export function chaosOf(entry: string, dataDir: string, signal: AbortSignal): AutoscalingOptions['chaos'] {
  return (args) => promisify(execFile)(process.execPath, [entry, 'chaos', ...args, '--data', dataDir], { signal });
}
