import { connect, type Client } from '@skerry/client';
import { lock } from '@skerry/recipes';
import type { Cluster } from '../../support/harness/cluster.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { loadConnect, previousRelease } from '../../support/harness/builds.ts';

/** With less rest, the callers saturate two cores, and every restart takes much longer. */
const restMs = 250;
/** Long enough for a lease to survive the election that follows a leader's restart on a busy machine. */
const ttlMs = 15_000;

export interface Author {
  readonly name: string;
  readonly accessToken: string;
}

/**
 * Callers in every region that use history, authors, majority reads and writes, leases, one global lock and the schema of
 * `setUpDelivery`, and tolerate no failure. The writers of the other regions use the client of the previous release.
 */
export class FeatureLoad {
  readonly problems: string[] = [];
  readonly #cluster: Cluster;
  readonly #author: Author;
  readonly #clients: Client[] = [];
  readonly #loops: Promise<void>[] = [];
  /** The completed rounds of each loop. */
  readonly #rounds: Map<string, number> = new Map();
  readonly #written: string[] = [];
  #holder: string | null = null;
  #fencingToken = '';
  #isStopped = false;

  constructor(cluster: Cluster, author: Author) {
    this.#cluster = cluster;
    this.#author = author;
  }

  get roundCount(): number {
    return [...this.#rounds.values()].reduce((sum, count) => sum + count, 0);
  }

  async start(): Promise<void> {
    for (const [index, region] of this.#cluster.regions.entries()) {
      const { name } = region;
      const db = await this.#connect(region, connect);
      const writer = index === 0 ? db : await this.#connect(region, await loadConnect(previousRelease));
      const lease = await db.lease(ttlMs, { key: `leased/${name}` });
      lease.lost.addEventListener('abort', () => this.#isStopped || this.problems.push(`${name} lost its lease`));
      this.#loop(`writer in ${name}`, (round) => this.#write(writer, `load/${name}/${round}`));
      this.#loop(`lease in ${name}`, (round) => db.set(`leased/${name}`, `${round}`, { lease: lease.id }));
      this.#loop(`lock in ${name}`, () => this.#holdLock(db, name));
      this.#loop(`schema in ${name}`, (round) => this.#checkSchema(region, round));
    }
  }

  /** Resolves once every loop has completed a round that began after this call. */
  async progress(): Promise<void> {
    const before = new Map(this.#rounds);
    const hasAdvanced = ([name, count]: [string, number]): boolean => count >= (before.get(name) ?? 0) + 2;
    await until(
      'every caller to advance',
      () => this.problems.length > 0 || [...this.#rounds].every(hasAdvanced),
      120_000,
    );
  }

  /** Stops the callers, and checks that every region has each write with its author and message. */
  async finish(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    for (const region of this.#cluster.regions) {
      const db = await this.#connect(region, connect);
      await db.list('load/', { regions: 'all', limit: 1 });
      for (const key of this.#written) {
        const found = (await db.history(key)).entries.map(({ value, author, message }) => [value, author, message]);
        if (found.join(';') !== [key, this.#author.name, `why ${key}`].join())
          this.problems.push(`the history of ${key} in ${region.name} is ${JSON.stringify(found)}`);
      }
    }
  }

  async close(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients.map((db) => db.close()));
  }

  async #connect({ nodes }: Region, open: typeof connect): Promise<Client> {
    const endpoints = nodes.map(({ clientUrl }) => clientUrl);
    const db = await open({ endpoints, accessToken: this.#author.accessToken });
    this.#clients.push(db);
    return db;
  }

  #loop(name: string, call: (round: number) => Promise<unknown>): void {
    this.#rounds.set(name, 0);
    const run = async (round = 1): Promise<void> => {
      await call(round).catch((error: unknown) => this.problems.push(`${name}: ${String(error)}`));
      this.#rounds.set(name, round);
      await pause(restMs);
      if (!this.#isStopped) return run(round + 1);
    };
    this.#loops.push(run());
  }

  async #write(db: Client, key: string): Promise<void> {
    const { valid } = await db.set(key, key, { regions: 'majority', message: `why ${key}` });
    this.#written.push(key);
    const { value } = await db.get(key, { regions: 'majority' });
    if (!valid || value !== key) throw new Error(`${key} was written with valid: ${valid}, and reads ${value}`);
  }

  /** Each round has a new connection to the next node, so every release verifies the token and enforces the schema. */
  async #checkSchema({ name, nodes }: Region, round: number): Promise<void> {
    const endpoints = nodes.map((_, at) => nodes[(round + at) % nodes.length]?.clientUrl ?? '');
    const db = await connect({ endpoints, accessToken: this.#author.accessToken });
    try {
      const key = `checked/${name}.json`;
      await db.set(key, JSON.stringify({ release: round }));
      const refusal = await db.set(key, '{"release":"none"}').catch((error: unknown) => error);
      if ((refusal as { code?: unknown }).code !== 'SCHEMA_VIOLATION')
        throw new Error(`a value that violates the schema ended as ${JSON.stringify(refusal)}`);
    } finally {
      await db.close();
    }
  }

  async #holdLock(db: Client, name: string): Promise<void> {
    const hold = await lock(db, 'job', { scope: 'global', ttlMs });
    if (this.#holder !== null) this.problems.push(`${name} and ${this.#holder} hold the lock`);
    if (hold.token <= this.#fencingToken)
      this.problems.push(`the fencing token ${hold.token} follows ${this.#fencingToken}`);
    [this.#holder, this.#fencingToken] = [name, hold.token];
    await pause(restMs);
    this.#holder = null;
    if (hold.lost.aborted) this.problems.push(`${name} lost the lock`);
    await hold.release();
    // The other regions get their turn.
    await pause(3 * restMs);
  }
}
