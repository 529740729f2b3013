/* Three regions race for names, while the region that decides most of the races is destroyed. No operator steps in. */
import { partitionOf } from '@skerry/api';
import type { Client } from '@skerry/client';
import { expect, test } from 'vitest';
import { ballotHolderDuring } from '../../scenarios/lib/ballot-holder.ts';
import { withDatacenters, type Datacenters } from '../../scenarios/lib/datacenters.ts';
import { inParallel } from '../../scenarios/lib/in-parallel.ts';
import { differences, dumpsOf } from '../../scenarios/lib/judge.ts';
import type { LinkKind } from '../../support/harness/cluster.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import type { Region } from '../../support/harness/region.ts';

const partitions = 4;
const nameCount = 1_000;
/** The first names show which region holds ballots, and the last ones are claimed without it. */
const [firstCount, lastCount] = [300, 300];
const openNamesMax = 100;
/** Only ends a claim that hangs, so that the failure names it. */
const claimMsMax = 60_000;

/** The result of one contender, whose value is the name of its home region. */
interface Claim {
  readonly home: string;
  readonly hasWon: boolean;
  /** The value that a loser was shown. A failed precondition of HTTP shows none. */
  readonly shown?: string | null;
}

/** The applications that have one region as their home. They run outside its datacenter, and outlive it. */
class Applications {
  readonly home: Region;
  /** The number of open claims. */
  readonly open = { client: 0, http: 0 };
  transactionCount = 0;
  readonly #db: Client;
  /** The HTTP addresses of all regions, beginning with the home region. */
  readonly #urls: readonly string[];
  #isTransacting = true;

  constructor({ cluster }: Datacenters, home: Region, db: Client) {
    this.home = home;
    this.#db = db;
    this.#urls = [home, ...cluster.others(home)].map(({ nodes }) => nodes[0]!.clientUrl.replace('ws:', 'http:'));
  }

  async claim(key: string, api: 'client' | 'http'): Promise<Claim> {
    this.open[api]++;
    const signal = AbortSignal.timeout(claimMsMax);
    try {
      return await (api === 'client' ? this.#swap(key, signal) : this.#create(key, signal));
    } catch (error) {
      throw new Error(`the ${api} claim of ${key} by ${this.home.name} failed: ${String(error)}`, { cause: error });
    } finally {
      this.open[api]--;
    }
  }

  /** Creates one key in each partition, in one transaction after another. */
  async transact(): Promise<void> {
    const db = this.#db.inRegion(this.home.name);
    while (this.#isTransacting) {
      const keys = transactionKeysOf(this.home, this.transactionCount);
      await db.txn({ then: keys.map((key) => ({ set: key, value: 'v' })) });
      this.transactionCount++;
    }
  }

  stopTransacting(): void {
    this.#isTransacting = false;
  }

  async #swap(key: string, signal: AbortSignal): Promise<Claim> {
    const home = this.home.name;
    const { outcome, value } = await this.#db.swap(key, home, null, { regions: 'global', signal });
    expect(outcome, key).toMatch(/^(?:applied|refused)$/);
    return outcome === 'applied' ? { home, hasWon: true } : { home, hasWon: false, shown: value };
  }

  /** Repeats the request in the next region only if there is no response at all. */
  async #create(key: string, signal: AbortSignal): Promise<Claim> {
    const home = this.home.name;
    const request = {
      method: 'PUT',
      body: home,
      headers: { 'if-none-match': '*', 'idempotency-key': `${home}/${key}` },
    };
    for (const url of this.#urls) {
      const response = await fetch(`${url}/v1/kv/${encodeURIComponent(key)}?regions=global`, { ...request, signal })
        .then(async (received) => ({ status: received.status, body: await received.text() }))
        .catch(() => null);
      if (response === null) continue;
      expect([200, 412], response.body).toContain(response.status);
      return { home, hasWon: response.status === 200 };
    }
    throw new Error(`no region responded to the claim of ${key}`);
  }
}

function transactionKeysOf({ name }: Region, number: number): string[] {
  const keys = Array.from({ length: 100 }, (_, at) => `txn/${name}/${number}/${at}`);
  return Array.from({ length: partitions }, (_, at) => keys.find((key) => partitionOf(key, partitions) === at)!);
}

/** Runs the races and the transactions, and returns the claims by name. */
async function race(
  datacenters: Datacenters,
  all: readonly Applications[],
): Promise<{ claims: Map<string, Claim[]>; survivors: Applications[] }> {
  const claims = new Map<string, Claim[]>();
  let nextNumber = 0;
  const raceFor = (count: number, afterEach = (): void => {}): Promise<unknown> =>
    inParallel({ count, open: openNamesMax }, async () => {
      const number = nextNumber++;
      const key = `name/${number}`;
      // The bits of the number choose the APIs, so that every combination occurs.
      const racing = all.map((one, at) => one.claim(key, (number >> at) % 2 === 0 ? 'client' : 'http'));
      await Promise.race(racing).then(afterEach, () => {});
      claims.set(key, await Promise.all(racing));
    });
  // The last transaction of the lost region is not global, so nothing can tell its outcome.
  const failures = all.map((one) => one.transact().catch((error: unknown) => error));

  const holder = await ballotHolderDuring(datacenters.cluster, () => raceFor(firstCount));
  const { open } = all.find(({ home }) => home === holder)!;
  const survivors = all.filter(({ home }) => home !== holder);
  let destroyed: Promise<void> | undefined;
  await raceFor(nameCount - firstCount - lastCount, () => {
    if (destroyed !== undefined || claims.size < firstCount + openNamesMax || Math.min(open.client, open.http) < 5)
      return;
    // The cut loses the data in transit, and keeps the other regions from seeing their connections close.
    datacenters.isolate(holder);
    destroyed = datacenters.destroy(holder);
  });
  expect(destroyed, 'the destruction during open calls of both APIs').toBeDefined();
  await destroyed;

  const countsBefore = survivors.map(({ transactionCount }) => transactionCount);
  await raceFor(lastCount);
  for (const one of all) one.stopTransacting();
  for (const [at, one] of survivors.entries()) {
    expect(await failures[all.indexOf(one)]).toBeUndefined();
    expect(one.transactionCount).toBeGreaterThan(countsBefore[at]! + 1);
  }
  return { claims, survivors };
}

async function journey(datacenters: Datacenters): Promise<{ violations: string[] }> {
  const { cluster } = datacenters;
  const all: Applications[] = [];
  for (const region of cluster.regions) {
    await region.finalized();
    all.push(new Applications(datacenters, region, await region.client()));
  }
  const { claims, survivors } = await race(datacenters, all);
  expect(claims.size).toBe(nameCount);

  await cluster.level();
  const dumps = (await Promise.all(survivors.map(({ home }) => dumpsOf(home, '')))).flat();
  const valueOf = (key: string): string | null | undefined => dumps[0]!.entries.get(key)?.value;
  const violations = differences(dumps);
  for (const [key, ofName] of claims) {
    const winners = ofName.filter(({ hasWon }) => hasWon).map(({ home }) => home);
    const seen = [valueOf(key), ...ofName.flatMap(({ shown }) => (shown === undefined ? [] : [shown]))];
    if (winners.length !== 1 || seen.some((value) => value !== winners[0]))
      violations.push(`I37, ${key} is ${valueOf(key)} after ${JSON.stringify(ofName)}`);
  }
  for (const one of all) {
    for (let number = 0; number <= one.transactionCount; number++) {
      const found = transactionKeysOf(one.home, number).filter((key) => valueOf(key) !== undefined);
      const mayBeMissing = !survivors.includes(one) || number === one.transactionCount;
      if (found.length !== partitions && !(mayBeMissing && found.length === 0))
        violations.push(`transaction ${number} of ${one.home.name} has left only the keys [${found.join()}]`);
    }
    one.home.requireNoCrash();
  }
  for (const { home } of survivors) expect((await (await home.client()).conflicts('name/')).entries).toEqual([]);
  return { violations };
}

export function testRaceForNames(link: LinkKind): void {
  // NATS needs a real nats-server.
  test.skipIf(link === 'nats' && !hasNatsServer)(
    `I37: over the link ${link}, one of three regions wins each of 1,000 names, although the holder of ballots is destroyed (skipped without nats-server)`,
    async () => {
      const options = { link, sizes: [1, 1, 1], roundTripMs: 20, settings: { partitions } };
      const { violations } = await withDatacenters(options, journey);
      expect(violations.slice(0, 5)).toEqual([]);
    },
  );
}
