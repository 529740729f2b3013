import { randomInt, type SeededRandom } from '@skerry/base';
import type { Client, Lease } from '@skerry/client';
import { lock, type Hold } from '@skerry/recipes';
import { ignoreRejected } from '../voters/callers.ts';
import type { RoamingProcess } from '../voters/roaming-process.ts';
import type { LeaseChecker } from './lease-checker.ts';

/** The key that every member watches. */
export const announcementKey = 'load/announcement';
const retryMs = 100;

/** The regional lock for which members compete. */
export interface LockUse {
  readonly name: string;
  readonly ttlMs: number;
  /** Resolves when the holder should release the lock. By default, that takes 0.5 to 4 s. */
  readonly keep?: (hold: Hold) => Promise<void>;
}

export interface MemberOptions {
  readonly name: string;
  readonly process: RoamingProcess;
  readonly random: SeededRandom;
  readonly checker: LeaseChecker;
  /** The member keeps one lease and one key for each of these TTLs. */
  readonly ttlsMs: readonly number[];
  readonly lock: LockUse;
}

/** A real client that keeps keys on leases, replaces lost leases, and watches a key. */
export class Member {
  readonly name: string;
  readonly process: RoamingProcess;
  /** The leases whose keys were written, by key. */
  readonly leases: Map<string, Lease> = new Map();
  /** The last value that the watch delivered. */
  announcement: string | null = null;
  callCount = 0;
  readonly #options: MemberOptions;
  #db: Client | null = null;
  #isStopped = false;

  constructor(options: MemberOptions) {
    this.#options = options;
    this.name = options.name;
    this.process = options.process;
  }

  /** The client, or null until it has connected. */
  get db(): Client | null {
    return this.#db;
  }

  get isRegistered(): boolean {
    return [...this.leases.values()].filter(({ held }) => held).length === this.#options.ttlsMs.length;
  }

  /** Runs until {@link stop}. With `onHold`, the member also competes for a regional lock. */
  async run(onHold: ((hold: Hold) => void) | null): Promise<void> {
    const { name, process, random, ttlsMs } = this.#options;
    const endpoints = [...process.home.machines.keys()].map((node) => `ws://${node}/client`);
    // Begin with any node, so that most members use a follower.
    endpoints.push(...endpoints.splice(0, randomInt(random, 0, endpoints.length - 1)));
    await process.sleep(randomInt(random, 1, 500));
    const db = (this.#db = await process.connect({ endpoints, failover: false }));
    if (this.#isStopped) return db.close({ force: true });
    const tasks = [this.#watch(db), ...ttlsMs.map((ttlMs, at) => this.#stayRegistered(`load/${name}/${at}`, ttlMs))];
    if (onHold !== null) tasks.push(this.#compete(db, onHold));
    await Promise.all(tasks).catch((error: unknown) => {
      if (!this.#isStopped) throw error;
      ignoreRejected(error);
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#db?.close({ force: true });
  }

  /** Takes a lease and attaches `key` to it. Returns null if the lease was lost first. */
  async register(key: string, ttlMs: number): Promise<Lease | null> {
    const lease = await this.#lease(ttlMs, { key });
    this.callCount++;
    const written = await this.#db?.set(key, lease.id, { lease: lease.id, signal: lease.lost }).catch(ignoreRejected);
    if (written?.outcome !== 'applied') {
      lease.stop();
      return null;
    }
    this.#options.checker.attached(lease);
    return lease;
  }

  readonly #lease: Client['lease'] = async (ttlMs, options) => {
    this.callCount++;
    const lease = await (this.#db as Client).lease(ttlMs, options);
    void this.#options.checker.follow(lease);
    return lease;
  };

  async #stayRegistered(prefix: string, ttlMs: number): Promise<void> {
    // Each lease gets a new key, because an abandoned write could still move the old key to the old lease.
    for (let number = 1; !this.#isStopped; number++) {
      const lease = await this.register(`${prefix}/${number}`, ttlMs);
      if (lease !== null) this.leases.set(prefix, lease);
      while ((await lease?.renewed()) === true) this.callCount++;
      await this.process.sleep(retryMs);
    }
  }

  async #watch(db: Client): Promise<void> {
    for await (const { events } of db.watch(announcementKey, { cursor: '' }))
      this.announcement = events.at(-1)?.value ?? this.announcement;
  }

  async #compete(db: Client, onHold: (hold: Hold) => void): Promise<void> {
    const { process, random } = this.#options;
    const { name, ttlMs, keep } = this.#options.lock;
    const watched = { get: db.get.bind(db), swap: db.swap.bind(db), watch: db.watch.bind(db), lease: this.#lease };
    while (!this.#isStopped) {
      const hold = await lock(watched, name, { ttlMs, scope: 'region' });
      onHold(hold);
      await (keep?.(hold) ?? process.sleep(randomInt(random, 500, 4_000)));
      await hold.release();
      await process.sleep(retryMs);
    }
  }
}
