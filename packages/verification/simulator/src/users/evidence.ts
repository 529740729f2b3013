import type { Hold } from '@skerry/recipes';
import type { RunViolation } from '../violation.ts';
import { Stock } from './stock.ts';
import type { Reach } from './reach.ts';
import type { AwayCall, User } from './user.ts';

interface Held {
  readonly user: User;
  readonly hold: Hold;
}

/**
 * Checks the guarantees among users with the same home region. No two of them may hold the same lock, create the same
 * key or receive the same log record.
 */
export class Evidence {
  readonly stock: Stock = new Stock();
  readonly violations: RunViolation[] = [];
  readonly #reach: Reach;
  readonly #clock: () => number;
  readonly #holds: Map<string, Held[]> = new Map();
  readonly #creators: Map<string, User> = new Map();
  readonly #records: Map<string, User> = new Map();
  /** For each home region, the number of acknowledged increments, and of increments with an unknown outcome. */
  readonly #sums: Map<number, { applied: number; perhaps: number }> = new Map();
  /** The violations already reported for each user, so that one cause does not fill the report. */
  readonly #said: Set<string> = new Set();

  constructor(reach: Reach, clock: () => number) {
    this.#reach = reach;
    this.#clock = clock;
  }

  get nowMs(): number {
    return this.#clock();
  }

  /** Records that a region other than the client's home region served a consistent call. */
  away(user: User, { what, region, sinceMs }: AwayCall): void {
    if (!this.#reach.wasGone(user.name, user.home) && !this.#reach.wasUnsynchronized(user.home, sinceMs))
      this.#say(
        'home',
        user,
        `had a consistent ${what} served by ${region}, although its home region was always reachable`,
      );
  }

  added(user: User): void {
    this.#sum(user).applied++;
  }

  addedPerhaps(user: User): void {
    this.#sum(user).perhaps++;
  }

  created(user: User, key: string): void {
    const first = this.#creators.get(key);
    if (first === undefined) this.#creators.set(key, user);
    else if (!this.#mayHaveLeft(first, user))
      this.#say('exclusion', user, `created ${key}, which ${first.name} had already created`);
  }

  /**
   * Records that a user holds a lock, and checks that no other user does. Locks never fail over, so the only exception
   * is the eviction of a live region, which frees its locks before their holders learn of it.
   */
  holds(user: User, name: string, hold: Hold): void {
    const others = (this.#holds.get(name) ?? []).filter((other) => other.hold.held);
    const [other] = others;
    if (hold.held && other !== undefined && !this.#reach.wasEvicted(user.home))
      this.#say(
        'exclusion',
        user,
        `holds ${name} with token ${hold.token}, while ${other.user.name} holds it with token ${other.hold.token}`,
      );
    this.#holds.set(name, [...others, { user, hold }]);
  }

  letsGo(name: string, hold: Hold): void {
    this.#holds.set(
      name,
      (this.#holds.get(name) ?? []).filter((held) => held.hold !== hold),
    );
  }

  returned(user: User, records: readonly string[]): void {
    for (const record of records) {
      const name = `${user.home} ${record}`;
      const first = this.#records.get(name);
      if (first !== undefined)
        this.#say('last log', user, `received ${record}, which ${first.name} had already received`);
      this.#records.set(name, user);
    }
  }

  readLarge(user: User, isWhole: boolean): void {
    if (!isWhole) this.#say('value', user, 'read a large value that no client wrote');
  }

  /** Reports that a write did not see the same client's previous write. */
  forgot(user: User, what: string, met: string | null): void {
    this.#say('order', user, `found ${met ?? 'nothing'} at ${what}`);
  }

  brokeDefaults(user: User, what: string): void {
    this.#say('I39', user, what);
  }

  /**
   * Reports an error that is not a `SkerryError`. Applications must see only those, because they state the call's
   * outcome.
   */
  rejected(user: User, error: unknown): void {
    this.#say('error', user, `got an error that is not a SkerryError: ${String(error)}`);
  }

  /** Checks the final counter values, which `sums` gives by home region, against the recorded increments. */
  finish(users: readonly User[], sums: ReadonlyMap<number, number>): void {
    for (const [home, { applied, perhaps }] of this.#sums) {
      const sum = sums.get(home);
      const own = users.filter((user) => user.home === home);
      const [first] = own;
      if (sum === undefined || first === undefined || own.some((user) => this.#mayHaveLeft(user))) continue;
      if (sum < applied || sum > applied + perhaps)
        this.#say(
          'exclusion',
          first,
          `and the other clients of that region made ${applied} increments (and ${perhaps} with an unknown outcome), but the counter is ${sum}`,
        );
    }
  }

  #mayHaveLeft(...users: readonly User[]): boolean {
    return users.some(({ name, home }) => this.#reach.wasGone(name, home));
  }

  #sum({ home }: User): { applied: number; perhaps: number } {
    const sum = this.#sums.get(home) ?? { applied: 0, perhaps: 0 };
    this.#sums.set(home, sum);
    return sum;
  }

  #say(invariant: string, user: User, what: string): void {
    if (this.#said.has(`${invariant} ${user.name}`)) return;
    this.#said.add(`${invariant} ${user.name}`);
    this.violations.push({
      invariant,
      message: `at ${this.nowMs.toFixed(0)} ms ${user.name} of region ${user.home + 1} ${what}`,
    });
  }
}
