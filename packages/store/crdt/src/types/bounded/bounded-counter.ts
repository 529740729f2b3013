import { assertPresent } from '@skerry/base';
import { decodeDots, encodeDots, sortedEntries, writeDelta } from '../../dot-store.ts';
import type { DotEntry } from '../../dot-entries.ts';
import { dotToText, equalDots, type Dot } from '../../dot.ts';
import { lifetimeOfWrite } from '../../lifetime.ts';
import { observedRemove, observedDotsMethods, type DeletedStore, type StoreState } from '../../observed-remove.ts';
import { compareStamps, decodeStamp, encodeStamp, stampMax, stampZero, type Stamp } from '../../stamp.ts';
import type { TypeDescription, Writer } from '../../type-description.ts';
import {
  recordDemand,
  receiveTransfers,
  dropImpossibleDemand,
  decodeAccount,
  encodeAccount,
  transferToOthers,
  openAccount,
  take,
  totalOf,
  type Account,
} from './accounts.ts';
import { bequeathed, heirAmong, mergeVersions, ownBalance, withTally, type AccountVersion } from './forks.ts';

/** An account as its region last wrote it. */
interface AccountEntry {
  readonly account: Account;
  /** When a user last added or took. Automatic transfers do not update it, so they cannot revive a deleted counter. */
  readonly usedAt: Stamp;
}

/**
 * A counter from which no more can be taken than was added (Balegas et al. 2015, "Extending eventually consistent cloud
 * databases for enforcing numeric invariants"). Each region has an account with its share, from which it takes without
 * coordination. To transfer an amount, the sender records the total that it has given, and the receiver records the
 * total that it has received. No region can take an amount in transit, and each transfer is credited once.
 */
export type BoundedCounterState = StoreState<'boundedCounter', AccountEntry>;

export interface BoundedCounterOperation {
  readonly type: 'boundedCounter';
  readonly account: Account;
  /** Null means the operation's own timestamp. */
  readonly usedAt: Stamp | null;
  /**
   * The writes that this one replaces: the account's previous version, and the accounts of permanently lost regions.
   */
  readonly observed: readonly Dot[];
}

export type BoundedCounterRequest =
  /** `gather` requests transfers from other regions, so that this region has `amount`. */
  | { readonly type: 'boundedCounter'; readonly action: 'add' | 'take' | 'gather'; readonly amount: number }
  /**
   * A region runs `settle` automatically after another region's write, to credit incoming transfers and meet others'
   * demands.
   */
  | { readonly type: 'boundedCounter'; readonly action: 'settle' };

export interface BoundedCounterView {
  readonly type: 'boundedCounter';
  /** The amount that all regions together can still take, as a decimal string. */
  readonly total: string;
  /** The amount that each region can take without coordination. */
  readonly regions: readonly { readonly region: string; readonly left: string }[];
}

const codes = { add: 10, take: 11, gather: 12, settle: 13 };
const actions = ['add', 'take', 'gather'] as const;

export const boundedCounter: TypeDescription<
  BoundedCounterState,
  BoundedCounterOperation,
  BoundedCounterRequest,
  DeletedStore<'boundedCounter'>,
  BoundedCounterView
> = {
  ...observedRemove<'boundedCounter', AccountEntry>(
    'boundedCounter',
    {
      encode(w, { account, usedAt }) {
        encodeAccount(w, account);
        encodeStamp(w, usedAt);
      },
      decode: (r) => ({ account: decodeAccount(r), usedAt: decodeStamp(r) }),
    },
    (state) => liveEntries(state).length > 0,
  ),
  ...observedDotsMethods('boundedCounter'),
  reaction: { type: 'boundedCounter', action: 'settle' },

  prepare,
  /** Refuses a `take` that exceeds this region's share. */
  refuses(state, request, writer) {
    if (request.action !== 'take') return false;
    if (isWithheld(writer)) return true;
    const { mine, others, gone } = regionAccounts(state, writer);
    return receiveTransfers(mine, [...others, ...gone]).left < BigInt(request.amount);
  },
  delta: ({ account, usedAt, observed }, dot, stamp) => ({
    type: 'boundedCounter',
    ...lifetimeOfWrite(stamp),
    writes: writeDelta(dot, { account, usedAt: usedAt ?? stamp }, observed),
  }),
  encodeWrite(w, { account, usedAt, observed }) {
    encodeAccount(w, account);
    w.bool(usedAt !== null);
    if (usedAt !== null) encodeStamp(w, usedAt);
    encodeDots(w, observed);
  },
  decodeWrite(r) {
    const account = decodeAccount(r);
    const usedAt = r.bool() ? decodeStamp(r) : null;
    return { type: 'boundedCounter', account, usedAt, observed: decodeDots(r) };
  },

  requestCodes: Object.values(codes),
  encodeRequest(w, request) {
    w.u8(codes[request.action]);
    if (request.action !== 'settle') w.varint(request.amount);
  },
  decodeRequest(r, code) {
    const action = actions.find((one) => codes[one] === code);
    if (action === undefined) return { type: 'boundedCounter', action: 'settle' };
    return { type: 'boundedCounter', action, amount: r.varint() };
  },

  view(state) {
    const accounts = accountsIn(liveEntries(state));
    const regions = new Map<string, bigint>();
    for (const one of accounts) regions.set(one.region, (regions.get(one.region) ?? 0n) + ownBalance(one, accounts));
    return {
      type: 'boundedCounter',
      total: totalOf(accounts).toString(),
      regions: [...regions.keys()].sort().map((region) => ({ region, left: String(regions.get(region)) })),
    };
  },
};

/** The live accounts. After a delete, these are only the accounts whose `usedAt` is later than the delete. */
function liveEntries({ writes, deletedAt }: BoundedCounterState): readonly DotEntry<AccountEntry>[] {
  const entries = sortedEntries(writes);
  return deletedAt === null ? entries : entries.filter(({ payload }) => compareStamps(payload.usedAt, deletedAt) > 0);
}

/** An account has several entries only after its region has started from older disks (`forks.ts`). */
function accountsIn(entries: readonly DotEntry<AccountEntry>[]): Account[] {
  const byName: Map<string, [AccountVersion, ...AccountVersion[]]> = new Map();
  for (const { dot, payload } of entries) {
    const name = dotToText(payload.account.name);
    byName.set(name, [...(byName.get(name) ?? []), { account: payload.account, writer: dot.replica }]);
  }
  return Array.from(byName.values(), mergeVersions);
}

function isWithheld({ home, isDecided }: Writer): boolean {
  return isDecided !== true && home?.withholdsShares?.() === true;
}

/** The accounts of a counter, from the point of view of the writing region. */
interface RegionAccounts {
  readonly mine: Account;
  readonly isNew: boolean;
  /** The accounts of the other active regions. */
  readonly others: readonly Account[];
  /** The accounts of ended logs and evicted regions, and any further ones of this region. Their earlier transfers can still be credited. */
  readonly gone: readonly Account[];
  /** This region's further accounts, which other regions count like any other. */
  readonly siblings: readonly Account[];
  /** When a user last added or took. */
  readonly usedAt: Stamp;
  /** The writes that the next write replaces. */
  readonly observed: readonly Dot[];
}

function regionAccounts(state: BoundedCounterState | null, { dot, home }: Writer): RegionAccounts {
  const writerRegion = assertPresent(home, 'a bounded counter requires a consistent write');
  const living = state === null ? [] : liveEntries(state);
  const isOwn = ({ dot: { replica } }: DotEntry<AccountEntry>): boolean =>
    replica === dot.replica || writerRegion.isOwn?.(replica) === true;
  const own = accountsIn(living.filter(isOwn));
  const mine = heirAmong(own) ?? openAccount(dot, writerRegion.region);
  const foreign = living.filter((entry) => !isOwn(entry));
  const others = foreign.filter((entry) => !writerRegion.isGone(entry.dot.replica));
  const kept = living.filter((entry) =>
    isOwn(entry)
      ? !equalDots(entry.payload.account.name, mine.name)
      : others.includes(entry) || writerRegion.mayReturn?.(entry.dot.replica) === true,
  );
  const all = state === null ? [] : sortedEntries(state.writes);
  const siblings = own.filter((account) => account !== mine);
  const inherited = siblings.length === 0 ? [] : bequeathed(siblings, mine, accountsIn(living));
  return {
    mine,
    isNew: own.length === 0,
    siblings,
    others: accountsIn(others),
    gone: [...accountsIn(foreign.filter((entry) => !others.includes(entry))), ...inherited],
    usedAt: living.map(({ payload }) => payload.usedAt).reduce(stampMax, stampZero),
    observed: all.filter((entry) => !kept.includes(entry)).map((entry) => entry.dot),
  };
}

/**
 * A decided take finds less than it reserved if another region has deleted the counter since. The missing amount went with the
 * delete, so the take removes only what is left, and null means that nothing is.
 */
function amountOf(
  { action, amount }: Extract<BoundedCounterRequest, { readonly amount: number }>,
  left: bigint,
  { isDecided }: Writer,
): bigint | null {
  if (action !== 'take' || isDecided !== true || left >= amount) return BigInt(amount);
  return left > 0n ? left : null;
}

/** Returns null if the account does not change. The share of a permanently lost region is dropped. */
function prepare(
  state: BoundedCounterState | null,
  request: BoundedCounterRequest,
  writer: Writer,
): BoundedCounterOperation | null {
  if (request.action !== 'add' && isWithheld(writer)) return null;
  const { mine, isNew, others, siblings, gone, usedAt, observed } = regionAccounts(state, writer);
  const credited = receiveTransfers(mine, [...others, ...gone], request.action === 'add' ? BigInt(request.amount) : 0n);
  const { left } = credited;
  let next = credited;
  let isUserChange = false;
  let hasAsked = false;
  if (request.action !== 'settle') {
    const amount = amountOf(request, left, writer);
    if (amount === null) return null;
    isUserChange = request.action === 'add' || (request.action === 'take' && left >= amount);
    hasAsked = !isUserChange && left < amount;
    if (request.action === 'add') next = { ...credited, left: left + amount };
    else if (isUserChange) next = take(credited, amount);
    else if (hasAsked) next = recordDemand(credited, [...others, ...siblings], amount);
    next = withTally(next, writer.dot.replica, next.left - left);
  }
  next = dropImpossibleDemand(next, others);
  if (writer.holdsShare !== true && !isWithheld(writer)) next = transferToOthers(next, others);
  // Write even an empty new account, because other regions can transfer only to an account that exists.
  const mustOpen = isNew && others.length > 0;
  // Other regions give only when a write arrives, and they have ignored the demand if this region was evicted at that time.
  const mustRepeat = hasAsked && next.demand > next.left && writer.home?.repeatsDemand?.() === true;
  if (next === mine && !isUserChange && !mustOpen && !mustRepeat) return null;
  return { type: 'boundedCounter', account: next, usedAt: isUserChange ? null : usedAt, observed };
}
