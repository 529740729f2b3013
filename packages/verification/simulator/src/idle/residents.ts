import type { SeededRandom } from '@skerry/base';
import type { Run } from '../framework/option.ts';
import { until } from '../framework/time.ts';
import { Fleet } from '../load/fleet.ts';
import { LeaseChecker } from '../load/lease-checker.ts';
import type { System } from '../system.ts';
import { Callers, ignoreRejected } from '../voters/callers.ts';
import type { World } from '../world.ts';
import { longTtlMs, shortTtlMs } from './plan.ts';

/** The lock may first have to expire, after a restart has stopped the cluster time. */
const recoveryMsMax = 3 * longTtlMs;

/** The real clients of the first region. Between bursts, they only renew their leases and locks, and watch keys. */
export class Residents {
  readonly world: World;
  readonly callers: Callers;
  readonly checker: LeaseChecker;
  /** It stays for the whole run, and its TTLs let the partitions be quiet. */
  readonly fleet: Fleet;
  readonly #system: System;
  readonly #random: SeededRandom;
  readonly #fleets: Fleet[] = [];
  /** Each function makes a holder release its lock. */
  readonly #releases: (() => void)[] = [];

  constructor({ system, random }: Run) {
    this.#system = system;
    this.#random = random.fork();
    this.world = system.worlds[0] as World;
    this.callers = new Callers(system);
    this.checker = new LeaseChecker(this.world, this.fail);
    this.fleet = this.#newFleet(3, [longTtlMs, longTtlMs, 15_000]);
  }

  get callCount(): number {
    return this.#fleets.flatMap(({ members }) => members).reduce((sum, { callCount }) => sum + callCount, 0);
  }

  readonly fail = (invariant: string, message: string): void => {
    this.callers.violations.push({ invariant, message: `at ${Math.round(this.#system.queue.nowMs)} ms, ${message}` });
  };

  /** Starts clients whose leases and lock keep their partitions awake. The caller stops them. */
  startShortFleet(): Fleet {
    const fleet = this.#newFleet(2, [shortTtlMs]);
    // The listeners have only one watcher.
    this.callers.doors.watcher = this.fleet.connections;
    fleet.start();
    return fleet;
  }

  passLocks(): void {
    for (const release of this.#releases.splice(0)) release();
  }

  announce(): void {
    this.callers.spawn(this.fleet.announce().catch(ignoreRejected));
  }

  /** Every member must hold its lease and key, one must hold the lock, and the watches must deliver a new write. */
  async expectRecovery(after: string): Promise<void> {
    const { fleet, callers } = this;
    callers.spawn(fleet.announce());
    if (await until(this.#system, () => fleet.missing.length === 0 && fleet.hold !== null, recoveryMsMax)) return;
    const names = fleet.missing.map(({ name }) => name).join(', ');
    const problem = names === '' ? 'nobody holds the lock' : `these clients lack a lease or the last write: ${names}`;
    this.fail('I29', `${recoveryMsMax} ms after ${after}, ${problem}`);
  }

  #newFleet(memberCount: number, ttlsMs: readonly number[]): Fleet {
    const { callers, checker, fail } = this;
    const name = `idle${this.#fleets.length}-`;
    const keep = ({ lost }: { readonly lost: AbortSignal }): Promise<void> =>
      new Promise((resolve) => {
        this.#releases.push(resolve);
        if (lost.aborted) resolve();
        lost.addEventListener('abort', () => resolve());
      });
    const lock = { name, ttlMs: Math.min(...ttlsMs), keep };
    const random = this.#random.fork();
    const fleet = new Fleet(this.#system, { callers, checker, fail, random, name, memberCount, ttlsMs, lock });
    this.#fleets.push(fleet);
    return fleet;
  }
}
