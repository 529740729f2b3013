/*
 * Three regions race for names and for a lock, with default options. The region that decides most of the races first loses its
 * replication links, and later one is destroyed. No operator steps in.
 */
import { partitionOf } from '@skerry/api';
import type { Client } from '@skerry/client';
import { lock } from '@skerry/recipes';
import { expect, test } from 'vitest';
import { ballotHolderDuring } from '../../scenarios/lib/ballot-holder.ts';
import { withDatacenters, type Datacenters } from '../../scenarios/lib/datacenters.ts';
import { inParallel } from '../../scenarios/lib/in-parallel.ts';
import { differences, dumpsOf } from '../../scenarios/lib/judge.ts';
import type { LinkKind } from '../../support/harness/cluster.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import type { Region } from '../../support/harness/region.ts';
import { LockContest, type Contender } from './lock-contest.ts';

const partitions = 4;
const nameCount = 1_000;
/** Before each fault, some names show which region holds ballots. The last ones are claimed without the destroyed region. */
const [probeCount, faultCount, lastCount] = [150, 250, 200];
/** One claim of every such name uses the CLI. */
const cliEvery = 50;
const openNamesMax = 100;
/** Only ends a claim that hangs, so that the failure names it. */
const claimMsMax = 60_000;
/** The timeout of HTTP requests to a region without links. A slow machine must not make the other requests repeat. */
const cutOffMsMax = 500;

type Api = 'client' | 'http' | 'cli';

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
  readonly open = { client: 0, http: 0, cli: 0 };
  transactionCount = 0;
  readonly #db: Client;
  /** The client addresses of all regions, beginning with the home region. */
  readonly #urls: readonly string[];
  /** Aborted while the home region has no replication links. */
  #linked = new AbortController();
  #isTransacting = true;

  constructor({ cluster }: Datacenters, home: Region, db: Client) {
    this.home = home;
    this.#db = db;
    this.#urls = [home, ...cluster.others(home)].map(({ nodes }) => nodes[0]!.clientUrl);
  }

  async claim(key: string, api: Api): Promise<Claim> {
    this.open[api]++;
    const signal = AbortSignal.timeout(claimMsMax);
    try {
      if (api === 'cli') return await this.#run(key, signal);
      return await (api === 'client' ? this.#swap(key, signal) : this.#create(key, signal));
    } catch (error) {
      throw new Error(`the ${api} claim of ${key} by ${this.home.name} failed: ${String(error)}`, { cause: error });
    } finally {
      this.open[api]--;
    }
  }

  /** A global read lasts as long as a fault delays the races, so the lock is held through it. */
  get contender(): Contender {
    const read = (): Promise<unknown> => this.#db.get('work', { regions: 'global', timeoutMs: claimMsMax });
    const acquire: Contender['acquire'] = (signal) => lock(this.#db, 'job', { signal });
    return { name: this.home.name, acquire, work: read, rest: read };
  }

  /** Abandons the HTTP requests that are open in the home region. Later ones still try it first. */
  noteCut(): void {
    this.#linked.abort();
  }

  noteHeal(): void {
    this.#linked = new AbortController();
  }

  /** Creates one key in each partition, in one transaction after another, and no faster than the other regions apply them. */
  async transact(): Promise<void> {
    const db = this.#db.inRegion(this.home.name);
    const paced = { regions: 'reachable', timeoutMs: claimMsMax } as const;
    while (this.#isTransacting) {
      const keys = transactionKeysOf(this.home, this.transactionCount);
      await db.txn({ then: keys.map((key) => ({ set: key, value: 'v' })) }, paced);
      this.transactionCount++;
    }
  }

  /** A graceful close would wait for the open transaction of a lost region. */
  close(): Promise<void> {
    return this.#db.close({ force: true });
  }

  stopTransacting(): void {
    this.#isTransacting = false;
  }

  async #swap(key: string, signal: AbortSignal): Promise<Claim> {
    const home = this.home.name;
    const { outcome, value } = await this.#db.swap(key, home, null, { timeoutMs: claimMsMax, signal });
    expect(outcome, key).toMatch(/^(?:applied|refused)$/);
    return outcome === 'applied' ? { home, hasWon: true } : { home, hasWon: false, shown: value };
  }

  async #run(key: string, signal: AbortSignal): Promise<Claim> {
    const home = this.home.name;
    const line = `kv swap ${key} ${home} --absent --home ${home} --timeout ${claimMsMax} --show-secrets -o json`;
    const { code, out, err } = await skerry(this.#urls.join(), line.split(' '));
    // A command gives up connecting after five seconds, and has sent nothing then.
    if (err.includes('NO_ENDPOINT') && !signal.aborted) return this.#run(key, signal);
    expect([0, 2], out + err).toContain(code);
    return code === 0
      ? { home, hasWon: true }
      : { home, hasWon: false, shown: (JSON.parse(out) as { value: string }).value };
  }

  /** Repeats the request in the next region if it times out, or if there is no response at all. */
  async #create(key: string, signal: AbortSignal): Promise<Claim> {
    const home = this.home.name;
    const request = {
      method: 'PUT',
      body: home,
      headers: { 'if-none-match': '*', 'idempotency-key': `${home}/${key}` },
    };
    for (const [at, url] of this.#urls.entries()) {
      const isCutOff = at === 0 && this.#linked.signal.aborted;
      const path = `/v1/kv/${encodeURIComponent(key)}?timeout=${isCutOff ? cutOffMsMax : claimMsMax}`;
      const ends = at === 0 && !isCutOff ? AbortSignal.any([signal, this.#linked.signal]) : signal;
      const response = await fetch(url.replace('ws:', 'http:') + path, { ...request, signal: ends })
        .then(async (received) => ({ status: received.status, body: await received.text() }))
        .catch(() => null);
      if (response === null || (isCutOff && response.status === 504)) continue;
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

/** The bits of the name's number choose between the client and HTTP, so that every combination occurs. */
function apiOf(number: number, region: number): Api {
  if (number % cliEvery === 0 && number % 3 === region) return 'cli';
  return (number >> region) % 2 === 0 ? 'client' : 'http';
}

/** Runs the races and the transactions, and returns the claims by name. */
async function race(
  datacenters: Datacenters,
  all: readonly Applications[],
  contest: LockContest,
): Promise<{ claims: Map<string, Claim[]>; survivors: Applications[] }> {
  const { cluster } = datacenters;
  const claims = new Map<string, Claim[]>();
  let nextNumber = 0;
  const raceFor = (count: number, afterEach = (): void => {}): Promise<unknown> =>
    inParallel({ count, open: openNamesMax }, async () => {
      const number = nextNumber++;
      const key = `name/${number}`;
      const racing = all.map((one, at) => one.claim(key, apiOf(number, at)));
      await Promise.race(racing).then(afterEach, () => {});
      claims.set(key, await Promise.all(racing));
    });
  /** Returns the holder of ballots, which gets the fault while its applications have open calls. */
  const raceThrough = async (inject: (region: Region) => Promise<void>): Promise<Region> => {
    const holder = await ballotHolderDuring(cluster, () => raceFor(probeCount));
    const { open } = all.find(({ home }) => home === holder)!;
    const from = claims.size;
    let injected: Promise<void> | undefined;
    await raceFor(faultCount, () => {
      if (claims.size >= from + openNamesMax / 2 && Math.min(open.client, open.http) >= 5) injected ??= inject(holder);
    });
    expect(injected, 'the fault during open calls of both APIs').toBeDefined();
    await injected;
    await contest.progress();
    return holder;
  };

  // Clients still reach this region, and it still commits their regional writes.
  await raceThrough(async (region) => {
    await cluster.isolate(region);
    all.find(({ home }) => home === region)!.noteCut();
  });
  await cluster.heal();
  await cluster.joined();
  for (const one of all) one.noteHeal();

  // The last transaction of the lost region is not global, so nothing can tell its outcome.
  const failures = all.map((one) => one.transact().catch((error: unknown) => error));
  const lost = await raceThrough((region) => {
    // The cut loses the data in transit, and keeps the other regions from seeing their connections close.
    datacenters.isolate(region);
    return datacenters.destroy(region);
  });
  const survivors = all.filter(({ home }) => home !== lost);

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
  const contest = new LockContest(all.map(({ contender }) => contender));
  const { claims, survivors } = await race(datacenters, all, contest).finally(() => contest.stop());
  await Promise.all(all.map((one) => one.close()));
  expect(new Set(contest.holders).size).toBeGreaterThan(1);
  expect(claims.size).toBe(nameCount);

  await cluster.level();
  const dumps = (await Promise.all(survivors.map(({ home }) => dumpsOf(home, '')))).flat();
  const valueOf = (key: string): string | null | undefined => dumps[0]!.entries.get(key)?.value;
  const violations = [...contest.violations, ...differences(dumps)];
  for (const [key, ofName] of claims) {
    const winners = ofName.filter(({ hasWon }) => hasWon).map(({ home }) => home);
    const seen = [valueOf(key), ...ofName.flatMap(({ shown }) => (shown === undefined ? [] : [shown]))];
    if (winners.length !== 1 || seen.some((value) => value !== winners[0]))
      violations.push(`I38, ${key} is ${valueOf(key)} after ${JSON.stringify(ofName)}`);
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
    `I20, I37, I38: over the link ${link}, each of 1,000 names has one winner and a lock one holder, while a region is cut off or destroyed (skipped without nats-server)`,
    async () => {
      const options = { link, sizes: [1, 1, 1], roundTripMs: 20, settings: { partitions } };
      const { violations } = await withDatacenters(options, journey);
      expect(violations.slice(0, 5)).toEqual([]);
    },
  );
}
