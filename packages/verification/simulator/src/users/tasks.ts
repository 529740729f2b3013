import { randomChance, randomInt, randomPick } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import { election, getLastLog, lock, type Hold } from '@skerry/recipes';
import { callInBurst } from './bursts.ts';
import type { UserTaskKind } from './plan.ts';
import type { User } from './user.ts';
import type { Evidence } from './evidence.ts';

const holdMsMax = 1_500;
const logEveryMs = 40;
/** Just below the product's limit of 512 KiB per value. */
const largeBytesMax = 500_000;

/** Runs one task of the given kind. All users with the same home region use the same keys and lock names. */
export async function carryOut(kind: UserTaskKind, user: User, evidence: Evidence): Promise<void> {
  const { home, random, process, db } = user;
  switch (kind) {
    case 'increment': {
      const key = `sum-${home}`;
      const read = await user.get(key);
      if (read === null) return;
      const sum = Number(read.value?.split(' ')[0] ?? 0) + 1;
      const swapped = await user.swap(key, `${sum} ${user.newValue()}`, read.value);
      if (swapped?.outcome === 'applied') evidence.added(user);
      else if (swapped?.outcome !== 'refused') evidence.addedPerhaps(user);
      return;
    }
    case 'create': {
      const key = `name-${home}-${Math.floor(process.nowMs() / 400) % 50}`;
      const created = await user.swap(key, user.newValue(), null);
      if (created?.outcome === 'applied') evidence.created(user, key);
      return;
    }
    case 'session': {
      const key = `k${randomInt(random, 1, 2)}`;
      const what = randomPick(random, ['get', 'localGet', 'set', 'swap'] as const);
      if (what === 'set') await user.set(key, user.newValue());
      else if (what === 'swap') await user.swap(key, user.newValue(), 'nobody wrote this');
      else await user.get(key, what === 'get');
      return;
    }
    case 'lock':
      return user.during(async () => {
        const hold = await tried(user, evidence, () => lock(db, `lock-${home}`));
        if (hold !== null) await holdFor(hold, { user, evidence, name: `lock-${home}` });
      });
    case 'election':
      return user.during(async () => {
        const hold = await tried(user, evidence, () => election(db, `election-${home}`, user.name).campaign());
        if (hold !== null) await holdFor(hold, { user, evidence, name: `election-${home}` });
      });
    case 'stock':
      return user.during(() => evidence.stock.trade(user));
    case 'order':
      return user.during(() => writeInOrder(user, evidence));
    case 'burst':
      return user.during(() => callInBurst(user, evidence));
    case 'large':
      // Write large values rarely, because each replicates to all nodes of all regions.
      if (!randomChance(random, 0.03)) return;
      return user.during(() => writeLarge(user, evidence));
    case 'lastLog':
      return user.during(async () => {
        const count = Math.floor(evidence.nowMs / logEveryMs);
        const records = Array.from({ length: count }, (_, i) => `record ${i}`);
        const fresh = await tried(user, evidence, () => getLastLog(db, `log-${home}`, records));
        if (fresh !== null) evidence.returned(user, fresh);
      });
  }
}

/**
 * Makes a consistent write, a quorum-less write and a consistent swap. Each must see the previous one, even if the
 * client sends it to another node.
 */
async function writeInOrder(user: User, evidence: Evidence): Promise<void> {
  const { db } = user;
  const key = `order-${user.newValue()}`;
  const node = db.connection?.node;
  const regions = new Set<string | null | undefined>();
  for (const write of [
    () => db.set(key, 'first'),
    () => db.set(key, 'second', { consistent: false }),
    () => db.swap(key, 'third', 'second'),
  ]) {
    const response = await tried(user, evidence, write);
    regions.add(response?.region);
    // The guarantee does not apply if the client has switched its main node or its region meanwhile.
    if (response === null || regions.size > 1 || db.connection?.node !== node) return;
    if (!response.valid) evidence.forgot(user, `${key}, where it had written 'second'`, response.value);
  }
}

/** Checks that a value that takes long to transfer over a slow link is written and read intact. */
async function writeLarge(user: User, evidence: Evidence): Promise<void> {
  const { db, home, random } = user;
  const key = `large-${home}`;
  const value = largeValue(user.newValue(), randomInt(random, 1, largeBytesMax));
  await tried(user, evidence, () => db.set(key, value));
  const read = await tried(user, evidence, () => db.get(key));
  if (read !== null && read.value !== null) evidence.readLarge(user, isWhole(read.value));
}

/** Builds a value whose first word states its length, so that a reader can verify it. */
function largeValue(name: string, bytes: number): string {
  return `${name}/${bytes} `.padEnd(bytes, '.');
}

function isWhole(value: string): boolean {
  const [name = '', bytes = ''] = value.slice(0, 40).split(' ', 1)[0]?.split('/') ?? [];
  return value === largeValue(name, Number(bytes));
}

async function holdFor(
  hold: Hold,
  { user, evidence, name }: { user: User; evidence: Evidence; name: string },
): Promise<void> {
  evidence.holds(user, name, hold);
  await user.process.sleep(randomInt(user.random, 1, holdMsMax));
  evidence.letsGo(name, hold);
  await tried(user, evidence, () => hold.release());
}

/** Runs a call, and returns null if it rejects. An error that is not a `SkerryError` is a violation. */
async function tried<T>(user: User, evidence: Evidence, run: () => Promise<T>): Promise<T | null> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof SkerryError)) evidence.rejected(user, error);
    return null;
  }
}
