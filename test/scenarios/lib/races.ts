import type { Client } from '@skerry/client';
import { election, getLastLog, lock, type Hold } from '@skerry/recipes';
import { pause } from '../../support/harness/until.ts';

const server = 'shared';
const ttlMs = 3_000;
/** How long a lock or a leadership is held, at most. */
const holdMsMax = 30;
/** Between two calls of one racer, at most. */
const paceMsMax = 20;
const recordsPerGrowth = 3;

/** How often each race was run. */
export type RaceCounts = Readonly<Record<'increments' | 'names' | 'locks' | 'leaderships' | 'records', number>>;

/**
 * What programs build on calls that exclude each other, raced by several clients under keys with one prefix: increments by
 * compare-and-swap, names that one may create, locks, elections, and records of a log that each go to one.
 */
export class Races {
  readonly #clients: readonly Client[];
  readonly #prefix: string;
  readonly #home: string;
  readonly #problems: string[] = [];
  readonly #loops: Promise<void>;
  /** The clients that another region served. */
  readonly #strayed = new Set<string>();
  /** By name: who was told that it created it. */
  readonly #winners = new Map<string, string[]>();
  readonly #locks: Exclusion;
  readonly #leaderships: Exclusion;
  readonly #log: string[] = [];
  readonly #returned: string[] = [];
  #increments = 0;
  #ending = false;

  /** `home`: the region of all clients. */
  constructor(clients: readonly Client[], { prefix, home }: { readonly prefix: string; readonly home: string }) {
    this.#clients = clients;
    this.#prefix = `${prefix}race/`;
    this.#home = home;
    this.#locks = new Exclusion('the lock', this.#problems);
    this.#leaderships = new Exclusion('the election', this.#problems);
    const races = [this.#increment, this.#create, this.#lock, this.#lead, this.#takeRecords];
    this.#loops = Promise.all(
      clients.flatMap((client, index) => races.map((race) => this.#loop(`c${index}`, client, race))),
    ).then(() => {});
  }

  /** Lets everybody finish; resolves to what did not hold. */
  async end(): Promise<{ readonly problems: readonly string[]; readonly counts: RaceCounts }> {
    this.#ending = true;
    await this.#loops;
    const [client] = this.#clients as [Client];
    const { value } = await client.get(`${this.#prefix}sum`);
    if (Number(value ?? 0) !== this.#increments)
      this.#problems.push(`${this.#increments} increments were applied, and the sum is ${value}`);
    for (const [name, winners] of this.#winners)
      if (winners.length !== 1) this.#problems.push(`${name} was created by ${winners.join(' and ') || 'nobody'}`);
    this.#returned.push(...(await getLastLog(client, this.#server, this.#log)));
    this.#judgeRecords();
    const counts = {
      increments: this.#increments,
      names: this.#winners.size,
      locks: this.#locks.count,
      leaderships: this.#leaderships.count,
      records: this.#log.length,
    };
    return { problems: this.#problems.slice(0, 20), counts };
  }

  get #server(): string {
    return `${this.#prefix}${server}`;
  }

  async #loop(name: string, client: Client, race: (name: string, client: Client) => Promise<void>): Promise<void> {
    while (!this.#ending) {
      try {
        await race.call(this, name, client);
      } catch (error) {
        this.#problems.push(`${name}: ${String(error)}`);
      }
      await pause(paceMsMax * Math.random());
    }
  }

  async #increment(name: string, client: Client): Promise<void> {
    const key = `${this.#prefix}sum`;
    const { value, region } = await client.get(key);
    this.#atHome(name, region);
    const { outcome } = await client.swap(key, String(Number(value ?? 0) + 1), value);
    if (outcome === 'applied') this.#increments++;
  }

  /** All try the same few names, one after the other. */
  async #create(name: string, client: Client): Promise<void> {
    const next = `${this.#prefix}name/${Math.max(0, this.#winners.size - 1 + Math.round(Math.random()))}`;
    const winners = this.#winners.get(next) ?? [];
    this.#winners.set(next, winners);
    const { outcome, region } = await client.swap(next, `${name} ${this.#ending}`, null);
    this.#atHome(name, region);
    if (outcome === 'applied') winners.push(name);
  }

  async #lock(name: string, client: Client): Promise<void> {
    const hold = await lock(client, `${this.#prefix}lock`, { ttlMs });
    await this.#locks.hold(name, hold);
  }

  async #lead(name: string, client: Client): Promise<void> {
    const race = election(client, `${this.#prefix}election`, name);
    await this.#leaderships.hold(name, await race.campaign({ ttlMs }));
  }

  async #takeRecords(_: string, client: Client): Promise<void> {
    for (let i = 0; i < recordsPerGrowth; i++) this.#log.push(`record ${this.#log.length}\n`);
    this.#returned.push(...(await getLastLog(client, this.#server, [...this.#log])));
  }

  #judgeRecords(): void {
    const times = new Map<string, number>();
    for (const record of this.#returned) times.set(record, (times.get(record) ?? 0) + 1);
    const repeated = [...times.values()].filter((count) => count > 1).length;
    const lost = this.#log.filter((record) => !times.has(record)).length;
    if (repeated > 0 || lost > 0)
      this.#problems.push(`of ${this.#log.length} records ${repeated} were returned twice or more, ${lost} never`);
  }

  #atHome(name: string, region: string | null | undefined): void {
    if (region === this.#home || this.#strayed.has(name)) return;
    this.#strayed.add(name);
    this.#problems.push(`${name} was answered by ${region}, and lives in ${this.#home}`);
  }
}

/** Nobody holds while somebody else does, and the fencing tokens rise. */
class Exclusion {
  readonly #what: string;
  readonly #problems: string[];
  readonly #holds = new Map<Hold, string>();
  #lastToken = '';
  count = 0;

  constructor(what: string, problems: string[]) {
    this.#what = what;
    this.#problems = problems;
  }

  async hold(name: string, hold: Hold): Promise<void> {
    for (const [other, holder] of this.#holds)
      if (other.held && hold.held) this.#problems.push(`${name} and ${holder} have ${this.#what} at once`);
    // One that ended on the way may come late.
    if (hold.held && hold.token <= this.#lastToken) this.#problems.push(`${this.#what}'s token went back for ${name}`);
    if (hold.token > this.#lastToken) this.#lastToken = hold.token;
    this.#holds.set(hold, name);
    this.count++;
    await pause(holdMsMax * Math.random());
    this.#holds.delete(hold);
    await hold.release();
  }
}
