import type { ByteReader, ByteWriter } from '@skerry/base';
import { compareDots, decodeDot, dotFromText, dotToText, encodeDot, type Dot } from '../../dot.ts';
import { readUnsigned, writeUnsigned } from '../../wide-integers.ts';

/** Rights handed over, all in all, by {@link dotToText} of the other account's name. */
type Transfers = ReadonlyMap<string, bigint>;

/**
 * What one region may take of a bounded counter without asking. The region's log alone writes it, whole each time. So it never
 * depends on another account what is in this one, and if one of them is deleted or lost, rights are gone, but none are there twice.
 */
export interface Account {
  /** The write that opened it: an account that is opened again is another one, and gets nothing of what the first was given. */
  readonly name: Dot;
  readonly region: string;
  readonly left: bigint;
  /** To other accounts, be it that they have it or that it is on its way. */
  readonly given: Transfers;
  /** From other accounts: as much of what they gave as is in `left`, or was. */
  readonly received: Transfers;
  /** So much was asked for here, was not there, and has not been taken since. */
  readonly wants: bigint;
  /** How often that was asked for. */
  readonly asked: number;
}

export function open(name: Dot, region: string): Account {
  return { name, region, left: 0n, given: new Map(), received: new Map(), wants: 0n, asked: 0 };
}

/** What others have given to the account, and it does not have yet. */
export function onItsWay({ name, received }: Account, others: readonly Account[]): bigint {
  const own = dotToText(name);
  let sum = 0n;
  for (const other of others) sum += (other.given.get(own) ?? 0n) - (received.get(dotToText(other.name)) ?? 0n);
  return sum;
}

/** What can be taken of all accounts together, in the end. */
export function totalOf(accounts: readonly Account[]): bigint {
  return accounts.reduce((sum, account) => sum + account.left + onItsWay(account, accounts), 0n);
}

/**
 * The account with all transfers to it. `added` is the amount that the same write adds afterwards.
 *
 * A sole survivor may have shown a transfer that was never committed, so a transfer can shrink. If the share cannot repay it, the
 * repayment waits. Release 0.3 cannot store that negative share, and computes the same result in every other case.
 */
export function collect(account: Account, others: readonly Account[], added = 0n): Account {
  const collected = withTransfers(account, others);
  if (collected.left + added >= 0n) return collected;
  const growing = others.filter((other) => onItsWay(account, [other]) > 0n);
  return withTransfers(account, growing);
}

function withTransfers(account: Account, others: readonly Account[]): Account {
  const own = dotToText(account.name);
  let { left } = account;
  const received = new Map(account.received);
  for (const { name, given } of others) {
    const all = given.get(own) ?? 0n;
    const before = received.get(dotToText(name)) ?? 0n;
    if (all === before) continue;
    left += all - before;
    received.set(dotToText(name), all);
  }
  return left === account.left ? account : { ...account, left, received };
}

/** Somebody wants `amount` here, and it is not there. More is wanted only where it exists. */
export function ask(account: Account, others: readonly Account[], amount: bigint): Account {
  if (totalOf([account, ...others]) < amount) return account;
  const wants = amount > account.wants ? amount : account.wants;
  // All have been asked by then, however many of them are out of reach.
  const asked = Math.min(account.asked + 1, others.length + 1);
  return wants === account.wants && asked === account.asked ? account : { ...account, wants, asked };
}

/** With `amount` less. What was wanted is kept here until it is taken. */
export function take(account: Account, amount: bigint): Account {
  const wants = account.wants > amount ? account.wants - amount : 0n;
  return { ...account, left: account.left - amount, wants, asked: 0 };
}

/** Wants nothing more that is nowhere. */
export function content(account: Account, others: readonly Account[]): Account {
  const { wants, left } = account;
  if (wants <= left || wants <= totalOf([account, ...others])) return account;
  return { ...account, wants: 0n, asked: 0 };
}

/** Gives what others ask for, and half of the difference to those that have next to nothing. */
export function handOver(account: Account, others: readonly Account[]): Account {
  let { left } = account;
  const given = new Map(account.given);
  for (const other of others) {
    const amount = amountFor(other, { ...account, left }, others);
    if (amount <= 0n) continue;
    const name = dotToText(other.name);
    left -= amount;
    given.set(name, (given.get(name) ?? 0n) + amount);
  }
  if (left === account.left) return account;
  // What was kept for a wish is given away: who still has that wish asks again.
  const kept = left < account.wants ? { wants: 0n, asked: 0 } : {};
  return { ...account, left, given, ...kept };
}

/** Below a quarter of what the richest has, a region runs short. */
const shortBelow = 4n;

function amountFor(other: Account, mine: Account, others: readonly Account[]): bigint {
  const { left } = mine;
  const has = other.left + onItsWay(other, [mine, ...others]);
  const richer = others.filter((one) => one !== other && isRicher(one, mine)).sort((a, b) => (isRicher(a, b) ? -1 : 1));
  let amount = 0n;
  if (other.wants > has) {
    // The richest give first. Those that were asked in vain may be out of reach.
    const theirs = richer.slice(Math.max(0, other.asked - 1)).reduce((sum, one) => sum + one.left, 0n);
    amount = least(other.wants - has - theirs, freeFor(other, mine, others));
  }
  if (richer.length === 0 && mine.wants === 0n && left >= shortBelow * (has + 1n)) {
    const half = (left - has) / 2n;
    if (half > amount) amount = half;
  }
  return least(amount, left);
}

function least(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

/**
 * What is kept here for a wish of this region is for smaller wishes only, as the larger one may be that of a user who has long given
 * up; and for those who have asked everybody in vain.
 */
function freeFor(other: Account, mine: Account, others: readonly Account[]): bigint {
  const isSmaller = other.wants === mine.wants ? compareDots(other.name, mine.name) < 0 : other.wants < mine.wants;
  if (isSmaller || other.asked > others.length) return mine.left;
  return mine.left > mine.wants ? mine.left - mine.wants : 0n;
}

function isRicher(a: Account, b: Account): boolean {
  return a.left === b.left ? compareDots(a.name, b.name) < 0 : a.left > b.left;
}

export function encodeAccount(w: ByteWriter, { name, region, left, given, received, wants, asked }: Account): void {
  encodeDot(w, name);
  w.text(region);
  writeUnsigned(w, left);
  for (const transfers of [given, received]) {
    w.varint(transfers.size);
    // One encoding for equal accounts.
    for (const text of [...transfers.keys()].sort()) {
      encodeDot(w, dotFromText(text) as Dot);
      writeUnsigned(w, transfers.get(text) as bigint);
    }
  }
  writeUnsigned(w, wants);
  w.varint(asked);
}

export function decodeAccount(r: ByteReader): Account {
  const name = decodeDot(r);
  const region = r.text();
  const left = readUnsigned(r);
  const [given, received] = [decodeTransfers(r), decodeTransfers(r)];
  return { name, region, left, given, received, wants: readUnsigned(r), asked: r.varint() };
}

function decodeTransfers(r: ByteReader): Transfers {
  const transfers = new Map<string, bigint>();
  for (let left = r.count(8); left > 0; left--) transfers.set(dotToText(decodeDot(r)), readUnsigned(r));
  return transfers;
}
