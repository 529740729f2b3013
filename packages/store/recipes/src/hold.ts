import { SkerryError, type Client, type Lease } from '@skerry/client';
import type { Waiting } from './waiting.ts';

/** The client methods that locks and elections use. A test double for regional locks needs only the first four. */
export type HoldDb = Pick<Client, 'get' | 'swap' | 'watch' | 'lease'> &
  Partial<Pick<Client, 'home' | 'scope' | 'regions' | 'voters' | 'resolve' | 'runtime'>>;

/**
 * Which clients a lock or an election excludes.
 *
 * - `'global'`, the default: clients in all regions. It needs a majority of the voting regions, so it stays available while a minority is down.
 * - `'region'`: only clients with the same home region. It works while that region is cut off, and is unavailable while it is down.
 *   Clients with different home regions can each acquire it; when the regions merge, one holder wins and the other's `lost` aborts.
 */
export type Scope = 'region' | 'global';

/** The key of a lock or an election, and the format of its value. */
export interface Claim {
  readonly key: string;
  /** Without one, the client decides. */
  readonly scope: Scope | undefined;
  /** Makes the key's value from an ID that no other holder has, not even in this process. */
  readonly valueOf: (id: string) => string;
  /** Returns the name of the holder that wrote the value. */
  readonly holderIn: (value: string) => string | null;
  readonly wait: boolean;
}

/** A held lock or leadership. It has one holder within its {@link Scope}, until it is released or expires. */
export interface Hold {
  /**
   * The fencing token. Each later holder's token is greater, compared as strings. Send it to the protected resource,
   * and have the resource reject any token lower than the highest it has seen. Only this check protects against a
   * holder that was paused past its lease. A regional lock's token can be lower after its region was evicted or recovered.
   */
  readonly token: string;
  /**
   * A signal that aborts as soon as the hold may be lost, because the lease may have expired or another holder has the
   * key. It does not abort after `release()`.
   */
  readonly lost: AbortSignal;
  /** True until the hold is released or may have been lost. */
  readonly held: boolean;
  /**
   * How long the hold is certain to last if the region stops responding, in milliseconds. 0 means that it may be lost.
   * The lease is renewed after about a third of `ttlMs`, so less than half of `ttlMs` indicates failing renewals.
   */
  readonly remainingMs: number;
  /**
   * Releases the hold, and resolves with true if it was still held. It never releases another holder's key. If the
   * region is unreachable, it waits no longer than the lease lasts.
   */
  readonly release: () => Promise<boolean>;
}

/** Options for acquiring a lock or a leadership. */
export interface HoldOptions {
  /**
   * How long a crashed holder blocks others, in milliseconds. The default is 10000. Choose at least ten round trips between the regions.
   */
  readonly ttlMs?: number | undefined;
  /** Aborts the wait, which then rejects with `ABORTED`. */
  readonly signal?: AbortSignal | undefined;
  /** Called when the lock cannot be acquired immediately, and again whenever the reason changes. */
  readonly onWait?: ((waiting: Waiting) => void) | undefined;
}

export const holdOptionNames: readonly string[] = ['ttlMs', 'signal', 'onWait'];

export const ttlMsDefault = 10_000;

/**
 * Builds a hold whose members do not depend on `this`, because callers destructure it (`const { release } = …`) and
 * copy it.
 */
export function holdOf(token: string, its: Pick<Required<Hold>, 'lost' | 'remainingMs' | 'release'>): Hold {
  return {
    token,
    lost: its.lost,
    get held() {
      return its.remainingMs > 0;
    },
    get remainingMs() {
      return its.remainingMs;
    },
    release: () => its.release(),
  };
}

/** Revokes a lease. If that fails, the lease expires. */
export async function endLease(lease: Lease): Promise<void> {
  lease.stop();
  try {
    await lease.revoke();
  } catch (error) {
    if (!(error instanceof SkerryError)) throw error;
  }
}

/** Validates the scope, so that a misspelled or misplaced one is not ignored. */
export function checkScope({
  scope,
  regions,
}: {
  readonly scope?: Scope | undefined;
  readonly regions?: unknown;
}): Scope | undefined {
  if (regions === 'global')
    throw new TypeError("regions: 'global' does not apply to a lock or an election; use scope: 'global'");
  if (scope == null || scope === 'region' || scope === 'global') return scope ?? undefined;
  throw new TypeError(`scope: expected 'region' or 'global', got ${JSON.stringify(scope)}`);
}

/** The current leader of an election. */
export interface Leader {
  /** The candidate name that the leader passed to `election()`. */
  readonly candidate: string;
  /** The leader's fencing token. See {@link Hold.token}. */
  readonly token: string;
}
