import { checkOptions, interruptible } from '@skerry/base';
import { acquire } from './global/acquire.ts';
import { globalLock } from './global/global-lock.ts';
import { observeLeader, readLeader } from './global/observe.ts';
import {
  checkScope,
  holdOptionNames,
  type Hold,
  type HoldDb,
  type HoldOptions,
  type Leader,
  type Scope,
} from './hold.ts';
import { atHome, take, waitingAtHome } from './regional.ts';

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
  /** Among which clients there is one leader. The default is `'region'`. */
  readonly scope?: Scope | undefined;
}

/**
 * Returns a handle to the leader election `name`, in which this process runs as `candidate`. One candidate leads at a
 * time, until it resigns or its lease expires. Without `scope: 'global'`, this holds only among clients with the same
 * home region. The election's keys start with `skerry/election/NAME`.
 */
// oxlint-disable-next-line max-params -- The first three parameters are public API, so the options come fourth.
export function election(db: HoldDb, name: string, candidate: string, options: ElectionOptions = {}): Election {
  const electionOf = checkScope(options) === 'global' ? globalElection : regionalElection;
  checkOptions('election()', options, ['scope']);
  const { campaign, leader, observe } = electionOf(db, `skerry/election/${name}`, candidate);
  return {
    campaign: async (given) => {
      checkOptions('campaign()', given, holdOptionNames);
      return campaign(given);
    },
    leader: async (given) => {
      checkOptions('leader()', given, ['signal']);
      return leader(given);
    },
    observe: (given) => {
      checkOptions('observe()', given, ['signal']);
      return observe(given);
    },
  };
}

function globalElection(db: HoldDb, key: string, candidate: string): Election {
  return {
    campaign: async (options = {}) =>
      (await acquire(globalLock(db, key), { holder: candidate, wait: true }, options)) as Hold,
    leader: async ({ signal } = {}) => readLeader(globalLock(db, key), signal),
    observe: (options = {}) => {
      const lock = globalLock(db, key);
      return interruptible(options, ({ signal }) => observeLeader(lock, signal));
    },
  };
}

function regionalElection(db: HoldDb, key: string, candidate: string): Election {
  return {
    campaign: async (options = {}) =>
      (await take(
        db,
        { key, valueOf: (holder) => JSON.stringify({ candidate, holder }), holderIn: candidateIn, wait: true },
        options,
      )) as Hold,
    leader: async ({ signal } = {}) => {
      const { value, version } = await db.get(key, { ...waitingAtHome, ...(signal === undefined ? {} : { signal }) });
      return leaderOf(value, version);
    },
    observe: (options = {}) => interruptible(options, ({ signal }) => observeRegionalLeader(db, key, signal)),
  };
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
