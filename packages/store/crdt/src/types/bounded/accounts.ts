import type { ByteReader, ByteWriter } from '@skerry/base';
import { compareDots, decodeDot, dotFromText, dotToText, encodeDot, type Dot } from '../../dot.ts';
import { readUnsigned, writeUnsigned } from '../document/wide-integers.ts';

/** The cumulative amount transferred, keyed by the other account's `name` (see {@link dotToText}). */
type Transfers = ReadonlyMap<string, bigint>;

/**
 * One region's share of a bounded counter, from which it can take without coordination. Only the region's own log
 * writes the account, and each write replaces it entirely. Its contents therefore never depend on another account:
 * deleting or losing an account can lose part of the total, but never duplicates any.
 */
export interface Account {
  /**
   * The dot of the write that opened the account. A reopened account has a new dot, and receives no transfers meant for
   * the old one.
   */
  readonly name: Dot;
  readonly region: string;
  /** The balance that the region can still take. */
  readonly left: bigint;
  /** The transfers to other accounts, whether received or still in transit. */
  readonly given: Transfers;
  /** The transfers from other accounts that have been credited to `left`. */
  readonly received: Transfers;
  /**
   * The unmet demand: an amount that a user requested, that exceeded the balance, and that has not been taken since.
   */
  readonly demand: bigint;
  /** How often that amount has been requested. */
  readonly attempts: number;
}

export function openAccount(name: Dot, region: string): Account {
  return { name, region, left: 0n, given: new Map(), received: new Map(), demand: 0n, attempts: 0 };
}

/** The amount that other accounts have transferred to this account, and that it has not credited yet. */
export function amountInTransit({ name, received }: Account, others: readonly Account[]): bigint {
  const ownName = dotToText(name);
  let sum = 0n;
  for (const other of others) sum += (other.given.get(ownName) ?? 0n) - (received.get(dotToText(other.name)) ?? 0n);
  return sum;
}

/** The total of all balances and all transfers in transit. */
export function totalOf(accounts: readonly Account[]): bigint {
  return accounts.reduce((sum, account) => sum + account.left + amountInTransit(account, accounts), 0n);
}

/**
 * Credits all incoming transfers to the account. `added` is the amount that the same write adds afterwards.
 * A sole survivor may have exposed a transfer that was never committed, so a transfer can shrink. If the balance cannot
 * repay the difference, the repayment is deferred. Version 0.3 cannot store the negative balance, and computes the same
 * result in every other case.
 */
export function receiveTransfers(account: Account, others: readonly Account[], added = 0n): Account {
  const credited = withTransfers(account, others);
  if (credited.left + added >= 0n) return credited;
  const senders = others.filter((other) => amountInTransit(account, [other]) > 0n);
  return withTransfers(account, senders);
}

function withTransfers(account: Account, others: readonly Account[]): Account {
  const ownName = dotToText(account.name);
  let { left } = account;
  const received = new Map(account.received);
  for (const { name, given } of others) {
    const all = given.get(ownName) ?? 0n;
    const before = received.get(dotToText(name)) ?? 0n;
    if (all === before) continue;
    left += all - before;
    received.set(dotToText(name), all);
  }
  return left === account.left ? account : { ...account, left, received };
}

/** Records a demand for `amount`, which exceeds the balance, unless it also exceeds the total of all accounts. */
export function recordDemand(account: Account, others: readonly Account[], amount: bigint): Account {
  if (totalOf([account, ...others]) < amount) return account;
  const demand = amount > account.demand ? amount : account.demand;
  // At this count every other region has had its chance to give, however many are unreachable.
  const attempts = Math.min(account.attempts + 1, others.length + 1);
  return demand === account.demand && attempts === account.attempts ? account : { ...account, demand, attempts };
}

/** Subtracts `amount` from the balance and from the demand. The remaining demand stays reserved until it is taken. */
export function take(account: Account, amount: bigint): Account {
  const demand = account.demand > amount ? account.demand - amount : 0n;
  return { ...account, left: account.left - amount, demand, attempts: 0 };
}

/** Clears a demand that even the total of all accounts cannot meet. */
export function dropImpossibleDemand(account: Account, others: readonly Account[]): Account {
  const { demand, left } = account;
  if (demand <= left || demand <= totalOf([account, ...others])) return account;
  return { ...account, demand: 0n, attempts: 0 };
}

/**
 * Transfers part of the balance to accounts with unmet demand, and half of the difference to accounts that are nearly
 * empty.
 */
export function transferToOthers(account: Account, others: readonly Account[]): Account {
  let { left } = account;
  const given = new Map(account.given);
  for (const other of others) {
    const amount = transferAmount(other, { ...account, left }, others);
    if (amount <= 0n) continue;
    const name = dotToText(other.name);
    left -= amount;
    given.set(name, (given.get(name) ?? 0n) + amount);
  }
  if (left === account.left) return account;
  // The amount reserved for this region's demand was transferred, so clear the demand. A user that still needs it
  // retries.
  const clearedDemand = left < account.demand ? { demand: 0n, attempts: 0 } : {};
  return { ...account, left, given, ...clearedDemand };
}

/** A region is nearly empty if its balance is below a quarter of the largest balance. */
const rebalanceRatio = 4n;

/** The amount that `mine` should transfer to `other`. */
function transferAmount(other: Account, mine: Account, others: readonly Account[]): bigint {
  const { left } = mine;
  const otherBalance = other.left + amountInTransit(other, [mine, ...others]);
  const richer = others.filter((one) => one !== other && isRicher(one, mine)).sort((a, b) => (isRicher(a, b) ? -1 : 1));
  let amount = 0n;
  if (other.demand > otherBalance) {
    // The largest balances give first. Each repeated request skips one more of them, because it may be unreachable.
    const richerTotal = richer.slice(Math.max(0, other.attempts - 1)).reduce((sum, one) => sum + one.left, 0n);
    amount = minOf(other.demand - otherBalance - richerTotal, availableFor(other, mine, others));
  }
  if (richer.length === 0 && mine.demand === 0n && left >= rebalanceRatio * (otherBalance + 1n)) {
    const half = (left - otherBalance) / 2n;
    if (half > amount) amount = half;
  }
  return minOf(amount, left);
}

function minOf(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

/**
 * The part of the balance of `mine` that `other` may receive. The amount reserved for this region's own demand goes
 * only to a smaller demand, because a larger one may come from a user that gave up long ago, or to an account that has
 * already tried all others.
 */
function availableFor(other: Account, mine: Account, others: readonly Account[]): bigint {
  const isSmaller = other.demand === mine.demand ? compareDots(other.name, mine.name) < 0 : other.demand < mine.demand;
  if (isSmaller || other.attempts > others.length) return mine.left;
  return mine.left > mine.demand ? mine.left - mine.demand : 0n;
}

function isRicher(a: Account, b: Account): boolean {
  return a.left === b.left ? compareDots(a.name, b.name) < 0 : a.left > b.left;
}

export function encodeAccount(w: ByteWriter, { name, region, left, given, received, demand, attempts }: Account): void {
  encodeDot(w, name);
  w.text(region);
  writeUnsigned(w, left);
  for (const transfers of [given, received]) {
    w.varint(transfers.size);
    // Sort the keys, so that equal accounts have equal bytes.
    for (const text of [...transfers.keys()].sort()) {
      encodeDot(w, dotFromText(text) as Dot);
      writeUnsigned(w, transfers.get(text) as bigint);
    }
  }
  writeUnsigned(w, demand);
  w.varint(attempts);
}

export function decodeAccount(r: ByteReader): Account {
  const name = decodeDot(r);
  const region = r.text();
  const left = readUnsigned(r);
  const [given, received] = [decodeTransfers(r), decodeTransfers(r)];
  return { name, region, left, given, received, demand: readUnsigned(r), attempts: r.varint() };
}

function decodeTransfers(r: ByteReader): Transfers {
  const transfers = new Map<string, bigint>();
  for (let left = r.count(8); left > 0; left--) transfers.set(dotToText(decodeDot(r)), readUnsigned(r));
  return transfers;
}
