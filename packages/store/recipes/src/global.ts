import { randomHex } from '@skerry/base';
import { SkerryError, type Client } from '@skerry/client';
import { GlobalHold, releaseGlobalLock, type GlobalClaim } from './global-hold.ts';
import { holdOf, ttlMsDefault, type Claim, type Hold, type HoldDb, type HoldOptions } from './hold.ts';
import { takeInRegion, withAnySignal } from './regional.ts';
import { reportingSilence, WaitReporter, type Waiting } from './waiting.ts';

/** If this many holds in a row have expired before they began, the TTL is reported as too short. */
const expiriesToReport = 3;
const statusMsMax = 1_000;
/** A waiter tries again after this long at the latest, because a lock can end without a change of its key. */
const retryMsMax = 3_000;

export function isGlobal(db: HoldDb, scope: Claim['scope']): boolean {
  return (scope ?? db.scope) === 'global';
}

export function wholeClient(db: HoldDb): Client {
  if (db.runtime === undefined) throw new TypeError('a global lock or election requires a whole client');
  return db as Client;
}

/** Acquires a key in the claim's scope. Without `wait`, it returns null if another client has the key. */
export async function take(db: HoldDb, claim: Claim, options: HoldOptions): Promise<Hold | null> {
  if (isGlobal(db, claim.scope)) return takeGlobally(wholeClient(db), claim, options);
  try {
    return await takeInRegion(db, claim, options);
  } catch (error) {
    // A second region has joined meanwhile.
    if (!(error instanceof SkerryError) || error.code !== 'SCOPE_REQUIRED') throw error;
    return takeGlobally(wholeClient(db), claim, options);
  }
}

async function takeGlobally(
  db: Client,
  { key, scope, valueOf, holderIn, wait }: Claim,
  { ttlMs = ttlMsDefault, signal, onWait }: HoldOptions,
): Promise<Hold | null> {
  if (!Number.isSafeInteger(ttlMs) || ttlMs < 1)
    throw new SkerryError({ code: 'BAD_REQUEST', detail: `ttlMs must be a positive integer, not ${ttlMs}` });
  const reporter = new WaitReporter(onWait);
  const onSilence = async (isPending: () => boolean): Promise<void> => {
    const waiting = onWait === undefined ? null : await whyUnavailable(db);
    if (waiting !== null && isPending()) reporter.report(waiting);
  };
  const options = { scope, regions: 1, lockTtlMs: ttlMs };
  let [expiryCount, lastHolder] = [0, ''];
  for (;;) {
    const claim = { key, value: valueOf(randomHex(db.runtime.random, 12)), options };
    const attempt = await acquireReporting(db, claim, { signal, onSilence });
    if (attempt.kind === 'held') return attempt.hold;
    expiryCount = attempt.kind === 'expired' ? expiryCount + 1 : 0;
    if (expiryCount >= expiriesToReport) reporter.report({ reason: 'ttlTooShort', ttlMs });
    if (attempt.kind === 'expired') continue;
    reporter.report({ reason: 'held', holder: holderIn(attempt.value) });
    if (!wait) return null;
    // The watched region can disagree with the decision for long, for example while it is cut off.
    const value = attempt.value === lastHolder ? undefined : attempt.value;
    lastHolder = attempt.value;
    await untilChanged(db, key, { value, waitMs: Math.min(ttlMs / 3, retryMsMax), signal });
  }
}

type Attempt =
  | { readonly kind: 'held'; readonly hold: Hold }
  | { readonly kind: 'refused'; readonly value: string }
  | { readonly kind: 'expired' };

/** If `onSilence` throws, the attempt is given up, so that it leaves no hold that nobody releases. */
async function acquireReporting(
  db: Client,
  claim: GlobalClaim,
  { signal, onSilence }: Pick<HoldOptions, 'signal'> & { readonly onSilence: (isPending: () => boolean) => unknown },
): Promise<Attempt> {
  const failed = new AbortController();
  const attempt = withAnySignal(signal === undefined ? [failed.signal] : [signal, failed.signal], (either) =>
    tryToAcquire(db, claim, either),
  );
  try {
    return await reportingSilence(db.runtime, attempt, onSilence);
  } catch (error) {
    failed.abort();
    const late = await attempt.catch(() => null);
    if (late?.kind === 'held') await late.hold.release();
    throw error;
  }
}

async function tryToAcquire(db: Client, claim: GlobalClaim, signal: AbortSignal | undefined): Promise<Attempt> {
  const { key, value, options } = claim;
  const call = { ...options, blocking: true, signal } as const;
  const isFresh = (sentMs: number): boolean => db.runtime.nowMs() - sentMs < options.lockTtlMs / 2;
  let isTaken = false;
  try {
    let sentMs = db.runtime.nowMs();
    const created = await db.swap(key, value, null, call);
    if (created.outcome === 'refused') return { kind: 'refused', value: created.value ?? '' };
    isTaken = true;
    if (!isFresh(sentMs)) {
      sentMs = db.runtime.nowMs();
      const renewed = await db.swap(key, value, value, call);
      if (renewed.outcome === 'refused') return { kind: 'expired' };
    }
    if (isFresh(sentMs)) return { kind: 'held', hold: holdOf(created.version, new GlobalHold(db, claim, sentMs)) };
    await releaseGlobalLock(db, claim);
    return { kind: 'expired' };
  } catch (error) {
    if (!(error instanceof SkerryError)) throw error;
    // A new cluster waits for its first voters.
    if (error.details.reason === 'no-voters') return await tryToAcquire(db, claim, signal);
    // A contender that gives up must not block the others for a whole TTL.
    if (error.ticket !== null) await db.resolve(error.ticket, { timeoutMs: statusMsMax }).catch(() => null);
    if (isTaken || error.ticket !== null) await releaseGlobalLock(db, claim);
    throw error;
  }
}

/** Returns null while the node has not yet noticed what is missing. */
async function whyUnavailable(db: Client): Promise<Waiting | null> {
  const call = { timeoutMs: statusMsMax };
  try {
    const [regions, { version, voters, pending }] = await Promise.all([db.regions(call), db.voters(call)]);
    const isVoter = (name: string): boolean => version === 0 || voters.some(({ region }) => region === name);
    const missing = regions.filter(({ region, state }) => state !== 'self' && state !== 'up' && isVoter(region));
    const detail = version === 0 && pending !== null ? { detail: pending } : {};
    if (missing.length === 0 && !('detail' in detail)) return null;
    return { reason: 'unavailable', regions: missing.map(({ region }) => region), ...detail };
  } catch {
    return { reason: 'unavailable', regions: [db.connection?.region ?? db.home] };
  }
}

interface ChangeWait {
  /** The value that the key has until the change. Without one, only a change after the start of the watch counts. */
  readonly value: string | null | undefined;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Returns when the key has changed in the client's region, after `waitMs`, or when the signal aborts or the client closes. */
export async function untilChanged(db: Client, key: string, { value, waitMs, signal }: ChangeWait): Promise<void> {
  const over = new AbortController();
  const cleanUps = [db.runtime.setTimer(waitMs, () => over.abort()), db.onClose(() => over.abort())];
  await withAnySignal(signal === undefined ? [over.signal] : [signal, over.signal], async (either) => {
    try {
      for await (const { events, reset } of db.watch(key, { cursor: '', signal: either })) {
        const isOther = value !== undefined && (events.at(-1)?.value ?? null) !== value;
        if (reset === undefined ? events.length > 0 : isOther) return;
      }
    } catch {
      // The client may open no more watches, so only the timer is left.
      if (!either.aborted) await new Promise((resolve) => either.addEventListener('abort', resolve));
    }
  });
  for (const cleanUp of cleanUps) cleanUp();
}
