import { SkerryError, type Client } from '@skerry/client';
import {
  abortRollout,
  followRolloutStatus,
  promoteRollout,
  rolloutPrefixes,
  rolloutStatus,
  type RolloutOutcome,
  type RolloutStatus,
} from '@skerry/delivery';
import type { Caller } from '../model/fleet.ts';
import type { Nodes } from './nodes.ts';

/** The region whose records the page shows and changes. */
export interface RolloutSource {
  readonly nodes: Nodes;
  readonly database: () => Promise<Client>;
}

export interface PrefixList {
  readonly statuses: readonly RolloutStatus[];
  readonly total: number;
}

export type RolloutCommand = { readonly kind: 'promote' } | { readonly kind: 'abort'; readonly reason: string };

export const patience = { blocking: false, timeoutMs: 5_000 } as const;

export function needsFinalization(error: unknown): boolean {
  return error instanceof SkerryError && error.code === 'UPGRADE_FIRST';
}

/** Reads the status of the first `count` prefixes. Null below cluster version 0.4. */
export async function readPrefixes({ database }: RolloutSource, count: number): Promise<PrefixList | null> {
  const db = await database();
  try {
    const prefixes = await rolloutPrefixes(db, patience);
    const statuses = await Promise.all(prefixes.slice(0, count).map((prefix) => rolloutStatus(db, prefix, patience)));
    return { statuses, total: prefixes.length };
  } catch (error) {
    if (needsFinalization(error)) return null;
    throw error;
  }
}

/** Yields the status as it changes. For a token without `watch` it yields once, because that token's watch would be empty. */
export async function* followStatus(
  { nodes, database }: RolloutSource,
  prefix: string,
  signal: AbortSignal,
): AsyncGenerator<RolloutStatus, void, undefined> {
  const [db, caller] = await Promise.all([database(), readCaller(nodes)]);
  const rules = caller?.rules.filter((rule) => prefix.startsWith(rule.prefix)) ?? [];
  const mayWatch = caller?.isOn === false || rules.some(({ allow }) => allow.includes('watch'));
  if (mayWatch) yield* followRolloutStatus(db, prefix, { ...patience, signal });
  else yield await rolloutStatus(db, prefix, { ...patience, signal });
}

export async function readWithSecrets({ database }: RolloutSource, prefix: string): Promise<RolloutStatus> {
  return rolloutStatus(await database(), prefix, { ...patience, showSecrets: true });
}

/** Rejects if the rollout with this ID is no longer the open one. */
export async function sendCommand(
  { nodes, database }: RolloutSource,
  { prefix, id }: { readonly prefix: string; readonly id: string },
  command: RolloutCommand,
): Promise<RolloutOutcome> {
  const [db, caller] = await Promise.all([database(), readCaller(nodes)]);
  const options = { ...patience, id, author: caller?.author ?? null };
  if (command.kind === 'promote') return promoteRollout(db, prefix, options);
  return abortRollout(db, prefix, { ...options, ...(command.reason !== '' && { reason: command.reason }) });
}

/** Null if the node does not respond, which must not prevent an abort. */
export function readCaller(nodes: Nodes): Promise<Caller | null> {
  return nodes.readClientApi<Caller>('v1/access/self').catch(() => null);
}
