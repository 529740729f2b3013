import type { Client } from '@skerry/client';
import {
  abortRollout,
  followRolloutStatus,
  planUndo,
  promoteRollout,
  rolloutChanges,
  rolloutStatus,
  undoRollout,
  type ChangeStatus,
  type RolloutOutcome,
  type RolloutStatus,
  type StatusOptions,
  type UndoPlan,
  type UndoResult,
} from '@skerry/delivery';
import type { Caller } from '../model/fleet.ts';
import { withBypass } from './bypass.ts';
import type { Nodes } from './nodes.ts';
import { patience } from './write.ts';

/** The region whose records the page shows and changes. */
export interface RolloutSource {
  readonly nodes: Nodes;
  readonly database: () => Promise<Client>;
}

export type RolloutCommand =
  | { readonly kind: 'promote'; readonly hasSeenGaps: boolean }
  | { readonly kind: 'abort'; readonly reason: string };

interface RolloutName {
  readonly prefix: string;
  readonly id: string;
}

/**
 * Yields the status whenever it changes. If the token lacks the `watch` right, it yields only once, because the watch
 * would deliver nothing.
 */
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

/** Reads a rollout's changes. Returns null if they are no longer stored. */
export async function readChanges(
  { database }: RolloutSource,
  { prefix, id }: RolloutName,
  { showSecrets = false }: Pick<StatusOptions, 'showSecrets'> = {},
): Promise<readonly ChangeStatus[] | null> {
  return rolloutChanges(await database(), prefix, { ...patience, id, showSecrets });
}

export async function readUndoPlan(
  { database }: RolloutSource,
  { prefix, id }: RolloutName,
  { showSecrets = false }: Pick<StatusOptions, 'showSecrets'> = {},
): Promise<UndoPlan> {
  return planUndo(await database(), prefix, { ...patience, id, showSecrets });
}

export async function sendUndo(
  { nodes, database }: RolloutSource,
  { prefix, id }: RolloutName,
  message: string,
): Promise<UndoResult> {
  const [db, caller] = await Promise.all([database(), readCaller(nodes)]);
  return withBypass((bypass) =>
    undoRollout(db, prefix, {
      ...patience,
      ...bypass,
      id,
      author: caller?.author ?? null,
      ...(message !== '' && { message }),
    }),
  );
}

/** Promotes or aborts a rollout. Rejects if the rollout with this ID is no longer open. */
export async function sendCommand(
  { nodes, database }: RolloutSource,
  { prefix, id }: RolloutName,
  command: RolloutCommand,
): Promise<RolloutOutcome> {
  const [db, caller] = await Promise.all([database(), readCaller(nodes)]);
  const options = { ...patience, id, author: caller?.author ?? null };
  if (command.kind === 'promote') {
    // A browser tab must not act as the controller for a whole bake time. It also must not promote untested keys that
    // appeared after the user confirmed.
    return withBypass((bypass) =>
      promoteRollout(db, prefix, {
        ...options,
        ...bypass,
        replace: false,
        ...(!command.hasSeenGaps && { untested: 'refuse' }),
      }),
    );
  }
  return abortRollout(db, prefix, { ...options, ...(command.reason !== '' && { reason: command.reason }) });
}

/**
 * Reads the caller's identity and rights. Returns null if the node does not respond, because that must not prevent an
 * abort.
 */
export function readCaller(nodes: Nodes): Promise<Caller | null> {
  return nodes.readClientApi<Caller>('v1/access/self').catch(() => null);
}
