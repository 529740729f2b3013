import { checkOptions, interruptible } from '@skerry/base';
import { SkerryError, type Client } from '@skerry/client';
import {
  checkScope,
  holdOptionNames,
  type Hold,
  type HoldDb,
  type HoldOptions,
  type Leader,
  type Scope,
} from './hold.ts';
import { atHome, waitingAtHome } from './regional.ts';
import { isGlobal, take, untilChanged, wholeClient } from './global.ts';

/** A leader election, created by {@link election}. */
export interface Election {
  /** Waits until this candidate is the leader. Call `release()` on the result to resign. */
  readonly campaign: (options?: HoldOptions) => Promise<Hold>;
  /** Returns the current leader, or null if there is none. */
  readonly leader: (options?: { readonly signal?: AbortSignal | undefined }) => Promise<Leader | null>;
  /**
   * Yields the current leader, or null, and then each change. A very short-lived change may be skipped. In a global
   * election, it also yields null while this client cannot reach a majority of the regions.
   */
  readonly observe: (options?: {
    readonly signal?: AbortSignal | undefined;
  }) => AsyncGenerator<Leader | null, void, undefined>;
}

/** Options for {@link election}. */
export interface ElectionOptions {
  /** Among which clients there is one leader. The default is the `scope` of `connect()`, or else `'global'`. */
  readonly scope?: Scope | undefined;
}

/**
 * Returns a handle to the leader election `name`, in which this process runs as `candidate`. One candidate leads at a
 * time, until it resigns or its hold expires. With `scope: 'region'`, this holds only among clients with the same
 * home region. The election's key is `skerry/election/NAME`.
 */
// oxlint-disable-next-line max-params -- The first three parameters are public API, so the options come fourth.
export function election(db: HoldDb, name: string, candidate: string, options: ElectionOptions = {}): Election {
  const scope = checkScope(options);
  checkOptions('election()', options, ['scope']);
  const key = `skerry/election/${name}`;
  const claim = {
    key,
    scope,
    valueOf: (holder: string) => JSON.stringify({ candidate, holder }),
    holderIn: candidateIn,
    wait: true,
  };
  return {
    campaign: async (given = {}) => {
      checkOptions('campaign()', given, holdOptionNames);
      return (await take(db, claim, given)) as Hold;
    },
    leader: async (given = {}) => {
      checkOptions('leader()', given, ['signal']);
      const strength = isGlobal(db, scope) ? ({ regions: 'global', blocking: true } as const) : waitingAtHome;
      const { value, version } = await db.get(key, { ...strength, ...given });
      return leaderOf(value, version);
    },
    observe: (given = {}) => {
      checkOptions('observe()', given, ['signal']);
      return interruptible(given, ({ signal }) =>
        isGlobal(db, scope)
          ? observeGlobalLeader(wholeClient(db), key, signal)
          : observeRegionalLeader(db, key, signal),
      );
    },
  };
}

/** An observer reads the leader at this interval, because a watch does not notice that its region has lost the majority. */
const observeEveryMs = 1_000;
const silenceMs = 3_000;

async function* observeGlobalLeader(
  db: Client,
  key: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Leader | null, void, undefined> {
  for (let last: Leader | null | undefined, lastValue: string | null | undefined; ;) {
    const { value, version } = await db
      .get(key, { regions: 'global', timeoutMs: silenceMs, signal })
      .catch((error: unknown) => {
        if (!(error instanceof SkerryError) || (error.code !== 'TIMEOUT' && error.code !== 'UPGRADE_FIRST'))
          throw error;
        return { value: null, version: null };
      });
    const leader = leaderOf(value, version);
    if (last === undefined || last?.token !== leader?.token) yield (last = leader);
    await untilChanged(db, key, { value: value === lastValue ? undefined : value, waitMs: observeEveryMs, signal });
    lastValue = value;
  }
}

async function* observeRegionalLeader(
  db: HoldDb,
  key: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Leader | null, void, undefined> {
  let last: string | null | undefined;
  let current: Leader | null = null;
  for await (const { events, reset } of db.watch(key, {
    cursor: '',
    ...atHome,
    ...(signal === undefined ? {} : { signal }),
  })) {
    if (reset !== undefined) current = null;
    for (const event of events) current = leaderOf(event.value ?? null, event.version);
    if (reset === 'more' || last === (current?.token ?? null)) continue;
    last = current?.token ?? null;
    yield current;
  }
}

function leaderOf(value: string | null, version: string | null): Leader | null {
  if (value === null || version === null) return null;
  return { candidate: (JSON.parse(value) as { candidate: string }).candidate, token: version };
}

/** Returns null for a value that no candidate wrote, so that such a value does not fail a campaign. */
function candidateIn(value: string): string | null {
  try {
    return leaderOf(value, '')?.candidate ?? null;
  } catch {
    return null;
  }
}
