import { waitOf } from '../store.ts';
import { SkerryError, type CallOptions, type Client } from '@skerry/client';
import type { RolloutCallOptions } from '../rollout/records/store.ts';

/** The calls of a client that the list of changes uses. */
export type ChangesClient = Pick<
  Client,
  'get' | 'list' | 'entries' | 'history' | 'historyStatus' | 'regions' | 'homeIdentity' | 'runtime'
> &
  Partial<Pick<Client, 'conflicts'>>;

/** The changes under one prefix, as the home region has them. */
export interface Source {
  readonly db: ChangesClient;
  readonly prefix: string;
  readonly call: CallOptions;
}

export function sourceOf(db: ChangesClient, prefix: string, options: RolloutCallOptions): Source {
  const { signal } = options;
  // Each region has its own history, so the records of rollouts must come from the same one.
  const call = { ...waitOf(options), regions: 1, failover: false };
  return { db, prefix, call: { ...call, ...(signal && { signal }) } };
}

export function timedOut(what: string): SkerryError {
  return new SkerryError({ code: 'TIMEOUT', detail: `while reading ${what}`, definite: true });
}
