import type { ReplicaId } from '@skerry/base';
import { dotToText } from '../../dot.ts';
import { amountInTransit, type Account } from './accounts.ts';

/*
 * A region that starts from older disks continues an outdated version of its account under a new writer ID, while other regions
 * hold a later version. The two versions must merge without losing or repeating an amount.
 *
 * Every writer ID except the one that opened the account therefore has a *tally*: its adds count as received from a name that no
 * account has, and its takes as given to that name. Tallies and transfers only grow, so the larger of two is the later one.
 */

/** A version of an account, with the writer ID that wrote it. */
export interface AccountVersion {
  readonly account: Account;
  readonly writer: ReplicaId;
}

/** No log reaches this sequence number, so no account has a tally's name. */
const tallySequence = 2 ** 52;

/** Records an add, or with a negative amount a take, that `writer` has already applied to the balance. */
export function withTally(account: Account, writer: ReplicaId, amount: bigint): Account {
  if (writer === account.name.replica || amount === 0n) return account;
  const name = dotToText({ replica: writer, sequence: tallySequence });
  const side = amount > 0n ? 'received' : 'given';
  const total = (account[side].get(name) ?? 0n) + (amount > 0n ? amount : -amount);
  return { ...account, [side]: new Map(account[side]).set(name, total) };
}

/**
 * Merges the versions of one account, which are sorted by their dots. If they have taken more than the account had, the
 * balance is 0.
 */
export function mergeVersions(versions: readonly [AccountVersion, ...AccountVersion[]]): Account {
  const [{ account: first }] = versions;
  if (versions.length === 1) return first;
  const accounts = versions.map(({ account }) => account);
  const given = largestOf(accounts.map((account) => account.given));
  const received = largestOf(accounts.map((account) => account.received));
  // Without a version by the opening writer, it is unknown which has more of that writer's changes, so the lowest balance counts.
  const opener = versions.findLast(({ writer }) => writer === first.name.replica)?.account;
  const untallied = (opener === undefined ? accounts : [opener])
    .map((account) => account.left - sumOf(account.received) + sumOf(account.given))
    .reduce((a, b) => (a < b ? a : b));
  const left = untallied + sumOf(received) - sumOf(given);
  return { ...first, left: left > 0n ? left : 0n, given, received };
}

/**
 * Chooses the account that a region continues. It has several if it opened one on each side of a fork. The others stay, because
 * transfers to them may be on their way, and the heir receives whatever they hold.
 */
export function heirAmong(own: readonly Account[]): Account | undefined {
  return own.findLast(({ name }) => !own.some(({ received }) => received.has(dotToText(name)))) ?? own.at(-1);
}

/** The heir's sibling accounts, as if the first one had given it all that they hold together. */
export function bequeathed(siblings: readonly Account[], heir: Account, all: readonly Account[]): Account[] {
  const name = dotToText(heir.name);
  const pool = siblings.reduce(
    (sum, one) => sum + one.left + amountInTransit(one, all) + (one.given.get(name) ?? 0n),
    0n,
  );
  return siblings.map((one, at) => ({ ...one, given: new Map([[name, at === 0 && pool > 0n ? pool : 0n]]) }));
}

/** The balance of an account, without what it has inherited from the siblings that still show that amount. */
export function ownBalance(account: Account, all: readonly Account[]): bigint {
  const inTransit = amountInTransit(
    account,
    all.filter(({ region }) => region === account.region),
  );
  return account.left + (inTransit < 0n ? inTransit : 0n);
}

function largestOf(all: readonly Account['given'][]): Account['given'] {
  const largest: Map<string, bigint> = new Map();
  for (const [name, amount] of all.flatMap((transfers) => [...transfers]))
    if (amount > (largest.get(name) ?? 0n)) largest.set(name, amount);
  return largest;
}

function sumOf(transfers: Account['given']): bigint {
  return [...transfers.values()].reduce((sum, amount) => sum + amount, 0n);
}
