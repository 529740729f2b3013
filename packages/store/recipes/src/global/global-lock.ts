import { SkerryError, type Client, type RegionClient, type Voters } from '@skerry/client';
import type { HoldDb } from '../hold.ts';
import { Condition } from './condition.ts';
import { LockKeys } from './keys.ts';

/** The state that the monitor, ballots and votes of one call on a global lock share. */
export interface GlobalLock {
  readonly db: Pick<Client, 'home' | 'knownRegions' | 'inRegion' | 'runtime'>;
  readonly keys: LockKeys;
  /** Notified whenever the state of the monitor, a ballot or a vote changes. */
  readonly changes: Condition;
}

export function globalLock(db: HoldDb, key: string): GlobalLock {
  if (db.inRegion === undefined || db.runtime === undefined)
    throw new TypeError("scope 'global' requires a whole client, with inRegion and runtime");
  return { db: db as Client, keys: new LockKeys(key), changes: new Condition(db.runtime) };
}

/** The options of a call that waits until `signal` aborts, even if the client has a timeout. */
export function until(signal: AbortSignal): { readonly blocking: true; readonly signal: AbortSignal } {
  return { blocking: true, signal };
}

/** Reads the voters from the quorum of one region. Its errors say why a global lock needs that region. */
export async function readVoters(db: RegionClient, signal: AbortSignal): Promise<Voters> {
  const region = db.home;
  try {
    return await db.voters({ region, ...until(signal) });
  } catch (error) {
    if (!(error instanceof SkerryError) || error.code !== 'REGION_UNKNOWN') throw error;
    const detail = `a global lock needs a majority of the voting regions, but no node of ${region} is known; add one to the endpoints, or check skerry region ls`;
    throw new SkerryError({ code: 'REGION_UNKNOWN', detail });
  }
}
