/* Runs the manual's code on a cluster in virtual time. */
import { compileFunction } from 'node:vm';
import { connectWith, SkerryError, type Client } from '@skerry/client';
import type { NodeCore } from '@skerry/replica';
import {
  startVirtualCluster,
  type Machine,
  type VirtualCluster,
  type VirtualClusterOptions,
} from '@skerry/testing/internal';
import { onTestFinished } from 'vitest';

export { blocksOf, sectionOf } from '../containers/manual.ts';

export const regions = { eu: 1, us: 1, ap: 1 } as const;
export const global = { regions: 'global' } as const;
export const majority = { regions: 'majority' } as const;

/** Runs code of the manual as the body of an async function. `scope` has its free names, and replaces its imports. */
export function run<Result>(code: string, scope: Readonly<Record<string, unknown>>): Promise<Result> {
  const body = `return (async () => {${code.replaceAll(/^import .*/gm, '')}\n})();`;
  return compileFunction(body, Object.keys(scope))(...Object.values(scope)) as Promise<Result>;
}

/** Returns the line of a code block that contains `text`. */
export function lineOf(code: string, text: string): string {
  const line = code.split('\n').find((candidate) => candidate.includes(text));
  if (line === undefined) throw new Error(`the code has no line with "${text}":\n${code}`);
  return `${line}\n`;
}

/** Resolves to the call's result, or to its error if it has timed out. */
export function orTimeout<Result>(call: Promise<Result>): Promise<Result | SkerryError> {
  return call.catch((error: unknown) => {
    if (error instanceof SkerryError && error.code === 'TIMEOUT') return error;
    throw error;
  });
}

export interface ThreeRegions extends Readonly<Record<keyof typeof regions, Client>> {
  readonly cluster: VirtualCluster;
}

/** Starts three regions that are 20 ms apart, and a client in each. */
export async function start(options: VirtualClusterOptions = {}, timeoutMs = 5_000): Promise<ThreeRegions> {
  const cluster = await startVirtualCluster({ regions, latencyMs: 20, ...options });
  onTestFinished(() => cluster.close());
  const connect = (region: string): Promise<Client> => cluster.connect(region, { timeoutMs });
  return { cluster, eu: await connect('eu'), us: await connect('us'), ap: await connect('ap') };
}

export function machineOf(cluster: VirtualCluster, node: string): Machine {
  return cluster.regions.flatMap(({ machines }) => [...machines.values()]).find(({ name }) => name === node)!;
}

export function coreOf(cluster: VirtualCluster, node: string): NodeCore {
  return machineOf(cluster, node).core!;
}

/** Connects a client that uses only this node. */
export function connectTo(cluster: VirtualCluster, node: string): Promise<Client> {
  const options = { endpoints: [`ws://${node}/client`], discover: false, timeoutMs: 5_000 };
  return cluster.finish(connectWith(cluster.host(machineOf(cluster, node).region), options));
}
