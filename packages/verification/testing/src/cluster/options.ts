import { inspect } from 'node:util';
import { checkOptions, isName } from '@skerry/base';
import type { Release } from '@skerry/replica';
import type { MachineSettings } from '../machines/settings.ts';
import type { ClusterOptions } from './api.ts';

/** The further options that Skerry's own tests have. Their default for `latencyMs` is 0. */
export interface VirtualClusterOptions
  extends
    ClusterOptions,
    Pick<MachineSettings, 'timing' | 'limits' | 'clientLimits' | 'bootstrapToken' | 'replication'> {
  /** The cluster version until an upgrade is finalized. The default is the current release. */
  readonly release?: Release;
  /** What the wall clocks read once the cluster has started. The default is the real time. */
  readonly wallMs?: number;
  readonly seed?: number;
  /** If true, delays vary, and a client's own region is a little away too, so that every call takes time. */
  readonly hasJitter?: boolean;
  /** If true, as in the published clusters, the clients of a region start on different nodes, and traffic between those takes time. */
  readonly hasDistinctNodes?: boolean;
}

export const defaultRegions: Readonly<Record<string, number>> = { local: 1 };

export const latencyMsDefault = 20;

const countsMax = { regions: 8, nodes: 9, partitions: 64, replicas: 128 };
const latencyMsMax = 1_000;
const clusterNames = ['regions', 'partitions', 'history', 'latencyMs', 'name'] satisfies (keyof ClusterOptions)[];

export function nodeNamesOf(region: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${region}-${at + 1}`);
}

/** Throws if the options of an application, which may have no type checker, describe no cluster. `caller` also accepts `otherNames`. */
export function checkClusterOptions(options: ClusterOptions, caller: string, otherNames: readonly string[] = []): void {
  if (!isRecord(options)) throw new TypeError(`${caller} takes an object, such as { regions: { eu: 3, us: 1 } }`);
  checkOptions(`${caller}()`, options, [...clusterNames, ...otherNames]);
  const { regions = defaultRegions, partitions = 1, history = true, latencyMs = 0, name } = options;
  if (typeof latencyMs !== 'number' || !(latencyMs >= 0 && latencyMs <= latencyMsMax))
    throw new RangeError(`latencyMs must be a number from 0 to ${latencyMsMax}, not ${inspect(latencyMs)}`);
  if (name !== undefined && (typeof name !== 'string' || !isName(name)))
    throw new TypeError(`${inspect(name)} cannot name a cluster; use letters, digits and hyphens`);
  if (!isRecord(regions))
    throw new TypeError('regions must give the number of nodes by name, such as { eu: 3, us: 1 }');
  if (typeof history !== 'boolean') throw new TypeError(`history must be true or false, not ${inspect(history)}`);
  checkCount('partitions', partitions, countsMax.partitions);
  checkCount('the number of regions', Object.keys(regions).length, countsMax.regions);
  for (const [region, count] of Object.entries(regions)) {
    checkCount(`the number of nodes in "${region}"`, count, countsMax.nodes);
    const nodes = nodeNamesOf(region, count);
    if (![region, ...nodes].every(isName))
      throw new TypeError(
        `"${region}" cannot name a region; use up to 62 letters and digits, with dots, hyphens or underscores between them`,
      );
    const clash = nodes.find((node) => Object.hasOwn(regions, node));
    if (clash !== undefined)
      throw new TypeError(`"${clash}" names both a region and a node of "${region}"; rename one region`);
  }
  // All replicas share one thread, which must keep up with real time.
  const nodeCount = Object.values(regions).reduce((sum, count) => sum + count);
  checkCount('the number of all nodes times the partitions', nodeCount * partitions, countsMax.replicas);
}

function isRecord(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function checkCount(what: string, count: number, max: number): void {
  if (!Number.isInteger(count) || count < 1 || count > max)
    throw new RangeError(`${what} must be an integer from 1 to ${max}, not ${inspect(count)}`);
}
